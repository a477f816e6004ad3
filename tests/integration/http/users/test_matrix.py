"""Tests every route with every kind of user. The expected results are written out from the table of permissions alone. A user
without the permission is denied; a user who has it only for another queue gets "not found" for hidden names and ids.
"""
import concurrent.futures
import http.client

from api import ADDRESS, HANG_S, LINES, Answer, ApiTest, document
from accounts import People, bearer, good

# A letter of a row for each: one right on the queue a, the same on another one, and on all.
USERS = {
    "none": [],
    "inspect": ["inspect:a"], "enqueue": ["enqueue:a"], "claim": ["claim:a"], "manage": ["manage:a"],
    "inspect-b": ["inspect:b"], "enqueue-b": ["enqueue:b"], "claim-b": ["claim:b"], "manage-b": ["manage:b"],
    "inspect-all": ["inspect:*"], "manage-all": ["manage:*"],
    "all": ["cluster"], "anonymous": None, "operate": ["operate:a"],
}

# . may   x may not (403)   ? there is no such thing, as for any other that there is not (404)   - has to sign in (401)
JOB, NEW, SESSION, BATCH = "%JOB%", "%NEW%", "%SESSION%", "%BATCH%"
ROWS = f"""
GET    /healthz                               ..............
GET    /readyz                                ..............
GET    /openapi.yaml                          ..............
GET    /metrics                               -xxxxxxxx...-x
GET    /v1                                    ..............
GET    /                                      ..............
GET    /ui/app.js                             ..............
GET    /v1/jobs?state=executing&queue=a       -.xx.?xx?...-.
GET    /v1/jobs?state=discarded               -.xx..xx....-.
GET    /v1/jobs/errors?state=discarded&queue=a -.xx.?xx?...-.
GET    /v1/jobs/search                        -.xx..xx....-.
GET    /v1/jobs/search?queue=a                -.xx.?xx?...-.
POST   /v1/jobs                               -x.xxxxxxxx.-x  {{"worker": "w", "queue": "a"}}
POST   /v1/jobs                               -x.xxxxxxxx.-x  LINES {{"worker": "w", "queue": "a"}}
POST   /v1/jobs/enqueue                       -x.xxxxxxxx.-x  {{"jobs": [{{"worker": "w", "queue": "a"}}]}}
POST   /v1/jobs/claim                         -xx.xxxxxxx.-x  {{"queues": ["a"]}}
GET    /v1/jobs/{JOB}                         -.x..?x??...-.
GET    /v1/jobs/{JOB}/before                  -.x..?x??...-.
GET    /v1/jobs/{JOB}/cause                   -.xx.?xx?...-.
GET    /v1/jobs/{JOB}/dependents              -.xx.?xx?...-.
PATCH  /v1/jobs/{JOB}                         -xxx.xxx?x..-x  {{"priority": 1}}
DELETE /v1/jobs/{JOB}                         -xxx.xxx?x..-x
POST   /v1/jobs/{JOB}/complete                -xx.xxx?xxx.-x  {{"token": "99999"}}
POST   /v1/jobs/{JOB}/fail                    -xx.xxx?xxx.-x  {{"token": "99999", "reason": "no"}}
POST   /v1/jobs/{JOB}/snooze                  -xx.xxx?xxx.-x  {{"token": "99999", "delay_ms": 1}}
POST   /v1/jobs/{JOB}/release                 -xx.xxx?xx..-x  {{"token": "99999"}}
POST   /v1/jobs/{JOB}/extend                  -xx.xxx?xxx.-x  {{"token": "99999"}}
POST   /v1/jobs/{JOB}/progress                -xx.xxx?xxx.-x  {{"token": "99999", "percent": 1}}
PUT    /v1/jobs/{JOB}/checkpoint              -xx.xxx?xxx.-x  {{"token": "99999", "number": 1}}
GET    /v1/jobs/{JOB}/checkpoint              -.x..?x??...-x
POST   /v1/jobs/{JOB}/cancel                  -xxx.xxx?x..-.  {{"request": true}}
POST   /v1/jobs/{JOB}/retry                   -xxx.xxx?x..-.
POST   /v1/jobs/{JOB}/rerun                   -xxx.xxx?x..-.
POST   /v1/jobs/complete                      -xx.xxx?xxx.-x  {{"jobs": [{{"id": "{JOB}", "token": "99999"}}]}}
POST   /v1/jobs/fail                          -xx.xxx?xxx.-x  {{"jobs": [{{"id": "{JOB}", "token": "99999", "reason": "no"}}]}}
POST   /v1/jobs/snooze                        -xx.xxx?xxx.-x  {{"jobs": [{{"id": "{JOB}", "token": "99999", "delay_ms": 1}}]}}
POST   /v1/jobs/release                       -xx.xxx?xx..-x  {{"jobs": [{{"id": "{JOB}", "token": "99999"}}]}}
POST   /v1/jobs/extend                        -xx.xxx?xxx.-x  {{"jobs": [{{"id": "{JOB}", "token": "99999"}}]}}
POST   /v1/jobs/progress                      -xx.xxx?xxx.-x  {{"jobs": [{{"id": "{JOB}", "token": "99999", "percent": 1}}]}}
POST   /v1/jobs/cancel                        -xxx.xxx?x..-.  {{"jobs": [{{"id": "{JOB}", "request": true}}]}}
POST   /v1/jobs/cancel                        -.xx.?xx?...-.  {{"where": {{"state": "executing", "queue": "a"}}, "dry": true}}
POST   /v1/jobs/retry                         -xxx.xxx?x..-.  {{"jobs": [{{"id": "{JOB}"}}]}}
POST   /v1/jobs/rerun                         -xxx.xxx?x..-.  {{"jobs": [{{"of": "{JOB}"}}]}}
POST   /v1/jobs/change                        -xxx.xxx?x..-x  {{"jobs": [{{"id": "{JOB}", "priority": 1}}]}}
POST   /v1/jobs/delete                        -xxx.xxx?x..-x  {{"jobs": [{{"id": "{JOB}"}}]}}
POST   /v1/jobs/redrive                       -.xx.?xx?...-.  {{"where": {{"state": "available", "queue": "a"}}, "dry": true}}
GET    /v1/queues                             -.xx..xx....-.
POST   /v1/queues?import=true                 -xxx.xxxxx..-x  LINES {{"name": "a"}}
POST   /v1/queues/pause                       -xxx.xxxxx..-.  {{"queues": ["a"]}}
POST   /v1/queues/resume                      -xxx.xxxxx..-.  {{"queues": ["a"]}}
GET    /v1/queues/a                           -.xx.?xx?...-.
GET    /v1/queues/a/groups                    -.xx.?xx?...-.
GET    /v1/queues/a/groups/largest            -.xx.?xx?...-.
POST   /v1/queues/a/groups/resume             -xxx.xxxxx..-.  {{"group": "g"}}
GET    /v1/causes                             -.xx..xx....-.
PATCH  /v1/queues/a                           -xxx.xxxxx..-x  {{"lease_ms": 30000}}
DELETE /v1/queues/a                           -xxx.xxxxx..-x
POST   /v1/queues/a/pause                     -xxx.xxxxx..-.
POST   /v1/queues/a/resume                    -xxx.xxxxx..-.
GET    /v1/sessions                           -xxxxxxxx...-x
GET    /v1/sessions/queues                    -xxxxxxxx...-x
PUT    /v1/sessions/{NEW}                     -xx.xxx.xxx.-x
POST   /v1/sessions/{NEW}/heartbeat           -xx.xxx.xxx.-x
POST   /v1/sessions/{SESSION}/quiet           -xxxxxxxxx..-x
POST   /v1/sessions/{SESSION}/stop            -xxxxxxxxx..-x
DELETE /v1/sessions/{NEW}                     -xx.xxx.xx..-x
GET    /v1/schedules                          -.xx..xx....-.
POST   /v1/schedules?import=true              -xxxxxxxxxx.-x  LINES {{"name": "a", "cron": "@daily", "job": {{"worker": "w", "queue": "b"}}}}
GET    /v1/schedules/a                        -.xx.?xx?...-.
PUT    /v1/schedules/a                        -xxxxxxxxxx.-x  {{"cron": "1 1 1 1 *", "job": {{"worker": "w", "queue": "b"}}}}
POST   /v1/schedules/a/pause                  -xxx.xxxxx..-.
POST   /v1/schedules/a/resume                 -xxx.xxxxx..-.
POST   /v1/schedules/a/run                    -xxx.xxxxx..-x
DELETE /v1/schedules/gone                     -xxxxxxxxx??-x
POST   /v1/declare                            -xxx.xxxxx..-x  {{"queues": {{"a": {{"lease_ms": 30000}}}}, "dry": true}}
GET    /v1/unique?key=k                       -...........-.
GET    /v1/batches                            -.xx..xx....-.
POST   /v1/batches                            -x.xxx.xxxx.-x
GET    /v1/batches/{BATCH}                    -..x.??x?...-.
GET    /v1/batches/{BATCH}/results            -.x..?x??...-x
POST   /v1/batches/{BATCH}/membership         -..x.??x?...-x  {{"jobs": ["{NEW}"]}}
POST   /v1/batches/{BATCH}/close              -x.xxx?xxxx.-x
POST   /v1/batches/{BATCH}/cancel             -xxx.xxx?x..-x
DELETE /v1/batches/{BATCH}                    -xxx.xxx?x..-x
GET    /v1/events                             -.xx..xx....-.
GET    /v1/events?queue=a                     -.xx..xx....-.
GET    /v1/users                              -...........-.
GET    /v1/users/all                          -??????????.-?
PUT    /v1/users/newcomer                     -xxxxxxxxxx.-x  {{"rights": ["inspect:c"]}}
POST   /v1/users/newcomer/tokens              -xxxxxxxxxx.-x  {{"hash": "{'12' * 32}"}}
DELETE /v1/users/newcomer/tokens/12121212     -xxxxxxxxxx.-x
DELETE /v1/users/newcomer                     -xxxxxxxxxx.-x
GET    /v1/whoami                             -...........-.
POST   /v1/login                              ..............  {{"token": "%TOKEN%"}}
DELETE /v1/login                              ..............
GET    /v1/cluster                            -xxxxxxxx...-x
GET    /v1/history                            -.xx..xx....-.
GET    /v1/tasks                              -.xx..xx....-.
GET    /v1/history?worker=w                   -xxxxxxxx...-x
GET    /v1/history?queue=a                    -.xx.xxxx...-.
GET    /v1/cluster/usage                      -xxxxxxxx...-x
GET    /v1/cluster/backup                     -xxxxxxxxxx.-x
POST   /v1/cluster/transfer                   -xxxxxxxxxx.-x  {{"node": 1}}
POST   /v1/cluster/snapshot                   -xxxxxxxxxx.-x
POST   /v1/cluster/upgrade                    -xxxxxxxxxx.-x
PUT    /v1/nodes/1                            -xxxxxxxxxx.-x  {{"address": "127.0.0.1:1"}}
PATCH  /v1/nodes/1                            -xxxxxxxxxx.-x  {{"role": "voter"}}
POST   /v1/nodes/9/replace                    -xxxxxxxxxx?-x
DELETE /v1/nodes/9                            -xxxxxxxxxx.-x
"""
LETTERS = {401: "-", 403: "x", 404: "?"}


def letter(answer):
    """Of a request for many things that was taken the one thing counts."""
    status = answer.status
    if status == 207:
        rows = answer.json.get("errors") or answer.json.get("jobs") or answer.json.get("queues")
        status = rows[0]["status"]
    return LETTERS.get(status, ".")


class MatrixTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People()
        cls.tokens = {name: rights is not None and cls.people.make(name, *rights) for name, rights in USERS.items()}
        ask = cls.people.send
        for queue in "ab":
            good(ask("POST", "/v1/jobs", {"worker": "w", "queue": queue, "lease_ms": 86400000}))
        job = good(ask("POST", "/v1/jobs/claim", {"queues": ["a"]}))["jobs"][0]["id"]
        session = "5" * 32
        good(ask("PUT", f"/v1/sessions/{session}"))
        good(ask("PUT", "/v1/schedules/a", {"cron": "1 1 1 1 *", "job": {"worker": "w", "queue": "a"}}))
        cls.places = {JOB: job, SESSION: session, NEW: "6" * 32, "%TOKEN%": cls.people.admin}
        cls.people.close()

    @classmethod
    def tearDownClass(cls):
        cls.people.open()

    def ask(self, connection, user, row):
        method, target, _, *body = row.split(maxsplit=3)
        places = dict(self.places)
        if BATCH in target:  # a new one for each, since it may be closed and deleted
            batch = good(self.people.send("POST", "/v1/batches", {"job": {"worker": "w", "queue": "a"}}))["id"]
            if method == "DELETE":
                good(self.people.send("POST", f"/v1/batches/{batch}/close"))
            places[BATCH] = batch
        text = body[0] if body else ""
        headers = bearer(self.tokens[user])
        if user == "operate":
            headers["Kathikon-Accept-Hidden"] = "true"
        if text:
            headers["Content-Type"] = LINES if text.startswith("LINES ") else "application/json"
            text = text.removeprefix("LINES ")
        for name, place in places.items():
            target, text = target.replace(name, place), text.replace(name, place)
        connection.request(method, target, text or None, headers)
        answer = Answer(connection.getresponse())
        document.check(method, target.partition("?")[0], answer)
        return letter(answer)

    def several(self, user, rows):
        connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
        try:
            return [self.ask(connection, user, row) for row in rows]
        finally:
            connection.close()

    def column(self, user):
        """A failed authentication is delayed by half a second, so these requests are sent concurrently."""
        rows = ROWS.strip().splitlines()
        if USERS[user]:
            return self.several(user, rows)
        with concurrent.futures.ThreadPoolExecutor(len(rows)) as pool:
            return [letters[0] for letters in pool.map(lambda row: self.several(user, [row]), rows)]

    def test_each_route_asks_for_its_right(self):
        rows = ROWS.strip().splitlines()
        columns = [self.column(user) for user in USERS]
        got = ["".join(letters) for letters in zip(*columns)]
        wrong = [f"{row}\n{'':46}{letters}" for row, letters in zip(rows, got) if row.split()[2] != letters]
        self.assertFalse(wrong, "\n" + "\n".join(wrong))

    def test_monitor_allows_only_the_routes_without_jobs(self) -> None:
        self.tokens["monitor"] = self.people.make("monitor", "monitor:*")
        rows = [row for row in ROWS.strip().splitlines() if row.split()[2].startswith("-")]
        allowed = {" ".join(row.split()[:2]) for row, got in zip(rows, self.several("monitor", rows)) if got == "."}
        paths = ("queues", "queues/a", "causes", "sessions", "sessions/queues", "users", "whoami", "cluster", "cluster/usage", "tasks",
                 "history", "history?worker=w", "history?queue=a")
        self.assertEqual(allowed, {"GET /metrics", *("GET /v1/" + path for path in paths)})

    def test_a_forbidden_claim_names_its_first_forbidden_queue(self) -> None:
        worker = "Bearer " + self.people.make("narrow", "claim:a")
        problem = self.people.send("POST", "/v1/jobs/claim", {"queues": ["a", "ab=2", "b"]}, Authorization=worker).json
        self.assertEqual((problem["status"], problem["queue"]), (403, "ab"))
        self.assertIn("may not claim from queue 'ab'", problem["detail"])

    def test_a_worker_with_a_queue_prefix_reads_its_own_control_request(self) -> None:
        worker = "Bearer " + self.people.make("steered", "claim:a")
        session = "/v1/sessions/" + "5" * 32
        number = good(self.people.send("PUT", session, Authorization=worker))["number"]
        listed = next(row["id"] for row in good(self.people.send("GET", "/v1/sessions", Authorization="Bearer " + self.tokens["all"]))["sessions"]
                      if row["number"] == number)
        good(self.people.send("POST", f"/v1/sessions/{listed}/quiet", Authorization="Bearer " + self.tokens["all"]))
        self.assertEqual(good(self.people.send("POST", session + "/heartbeat", Authorization=worker))["wish"], "quiet")

    def test_lists_have_what_one_may_see(self):
        def names(user, place):
            answer = good(self.people.send("GET", "/v1/" + place, Authorization="Bearer " + self.tokens[user]))
            return {row["name"] for row in answer[place]}
        self.assertEqual([names(user, "queues") for user in ("inspect", "manage-b")], [{"a"}, {"b"}])
        self.assertLessEqual({"a", "b"}, names("inspect-all", "queues"))
        self.assertEqual([names(user, "users") for user in ("inspect", "manage-all")], [{"inspect"}, {"manage-all"}])
        self.assertLess(USERS.keys(), names("all", "users"))

    def test_each_route_stands_here(self):
        told = {(method, target.partition("?")[0]) for method, target, *_ in map(str.split, ROWS.strip().splitlines())}
        found = {(operation.method, operation.path) for operation in (document.find(*route) for route in told) if operation}
        served = {(route["method"], route["path"]) for route in good(self.people.send("GET", "/v1"))["routes"]}
        self.assertEqual(found, served)
