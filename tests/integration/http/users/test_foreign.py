"""Tests every kind of object that a request can name, as users of other queues. Such a user must not be able to detect or change
the object, or lock out its owner. The expected results are written out explicitly.
"""
import concurrent.futures
import uuid

from api import LINES, ApiTest
from accounts import People, bearer, good

OWNER = "enqueue,claim,manage:fb*"
# A letter of a row for each, all on the queues fa*; the last has no rights.
USERS = {"enqueue": ["enqueue:fa*"], "inspect": ["inspect:fa*"], "claim": ["claim:fa*"], "manage": ["manage:fa*"], "none": []}
MARK = "of-the-owner"  # This marker appears in all of the owner's data.

# . done, or answered with rows of one's own   x may not (403)   ? there is no such thing (404)
# c there is no such session (409)   - has to sign in (401)
ROWS = """
POST   /v1/jobs                                ?xxx-  {"worker": "w", "queue": "fa", "batch": "%BATCH%"}
POST   /v1/jobs                                ?xxx-  {"worker": "w", "queue": "fa", "batch": "%PLAIN%"}
POST   /v1/jobs                                ?xxx-  {"worker": "w", "queue": "fa", "after": ["%JOB%"]}
POST   /v1/jobs                                .xxx-  {"worker": "w", "queue": "fa", "id": "%JOB%"}
POST   /v1/jobs                                .xxx-  {"worker": "w", "queue": "fa", "unique_key": "%KEY%"}
POST   /v1/jobs                                .xxx-  {"worker": "w", "queue": "fa", "unique_key": "%KEY%", "unique_replace": true}
POST   /v1/jobs                                .xxx-  KEY {"worker": "w", "queue": "fa"}
POST   /v1/jobs                                .xxx-  LINES {"worker": "w", "queue": "fa", "id": "%JOB%"}
PATCH  /v1/jobs/%MINE%                         xxxx-  {"queue": "fb"}
GET    /v1/jobs/%RUNNING%?wait_ms=1            ??x?-
GET    /v1/jobs/%RUNNING%/before               x???-
GET    /v1/jobs/%RUNNING%/cause                x?x?-
GET    /v1/jobs/%RUNNING%/dependents           x?x?-
POST   /v1/batches                             ?xxx-  {"outer": "%BATCH%"}
POST   /v1/batches                             ?xxx-  {"outer": "%PLAIN%"}
POST   /v1/batches                             xxxx-  {"job": {"worker": "w", "queue": "fb"}}
GET    /v1/batches/%PLAIN%                     ??x?-
GET    /v1/batches/%PLAIN%/results             x???-
POST   /v1/batches/%PLAIN%/membership          ??x?-  {"jobs": ["%JOB%"]}
GET    /v1/jobs?batch=%PLAIN%                  x?x?-
POST   /v1/batches/%PLAIN%/close               ?xxx-
POST   /v1/batches/%PLAIN%/cancel              xxx?-
DELETE /v1/batches/%PLAIN%                     xxx?-
POST   /v1/batches                             .xxx-  {"id": "%PLAIN%"}
POST   /v1/batches                             .xxx-  {"id": "%BATCH%"}
GET    /v1/events?job=%JOB%                    x.x.-
GET    /v1/jobs?state=available&text=%MARK%    x.x.-
GET    /v1/jobs?state=available&worker=%MARK%  x.x.-
GET    /v1/jobs/errors?state=available         x.x.-
POST   /v1/jobs/cancel                         x.x.-  {"where": {"state": "available", "worker": "%MARK%"}, "dry": true}
POST   /v1/jobs/claim                          xxcx-  {"queues": ["fa"], "session": "%SESSION%", "number": 1}
POST   /v1/sessions/%SESSION%/heartbeat        xxcx-
DELETE /v1/sessions/%SESSION%                  xxcx-
PUT    /v1/schedules/fa                        xxxx-  {"cron": "1 1 1 1 *", "job": {"worker": "w", "queue": "fb"}}
"""
LETTERS = {401: "-", 403: "x", 404: "?", 409: "c"}


class ForeignTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People()
        cls.tokens = {name: cls.people.make("foreign-" + name, *rights) for name, rights in {**USERS, "owner": [OWNER]}.items()}
        cls.people.close()

    @classmethod
    def tearDownClass(cls):
        cls.people.open()

    def ask(self, user, method, target, body=None, headers=None):
        return self.people.send(method, target, body, **{**(headers or {}), **bearer(self.tokens[user])})

    def own(self, **more):
        return good(self.ask("owner", "POST", "/v1/jobs", {"worker": MARK, "queue": "fb", "args": MARK, **more}))["id"]

    def things(self):
        session = uuid.uuid4().hex
        running = self.own(priority=9)
        claim = {"queues": ["fb"], "session": session, "number": 1}
        good(self.ask("owner", "PUT", f"/v1/sessions/{session}"))
        self.assertEqual(good(self.ask("owner", "POST", "/v1/jobs/claim", claim))["jobs"][0]["id"], running)
        plain = good(self.ask("owner", "POST", "/v1/batches", {"note": MARK}))["id"]
        batch = good(self.ask("owner", "POST", "/v1/batches", {"note": MARK, "job": {"worker": "end", "queue": "fb"}}))["id"]
        self.own(batch=plain)
        self.own(unique_key="foreign-key")
        good(self.ask("owner", "POST", "/v1/jobs", {"worker": MARK, "queue": "fb"}, {"Idempotency-Key": "foreign-key"}))
        mine = good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": "fa"}))["id"]
        return {"%JOB%": self.own(), "%RUNNING%": running, "%BATCH%": batch, "%PLAIN%": plain, "%SESSION%": session,
                "%KEY%": "foreign-key", "%MARK%": MARK, "%MINE%": mine}

    def state(self):
        """What the owner sees, but for what time alone changes."""
        jobs = [good(self.ask("owner", "GET", f"/v1/jobs?queue=fb&state={state}"))["jobs"] for state in ("available", "executing", "cancelled")]
        return [(job["id"], job["state"], job["priority"]) for row in jobs for job in row], good(self.ask("owner", "GET", "/v1/batches"))["batches"]

    def letter(self, user, row, things):
        method, target, _, *body = row.split(maxsplit=3)
        text, headers = body[0] if body else "", {}
        for name, thing in things.items():
            target, text = target.replace(name, thing), text.replace(name, thing)
        if text.startswith("KEY "):
            headers["Idempotency-Key"] = "foreign-key"
        if text.startswith("LINES "):
            headers["Content-Type"] = LINES
        answer = self.ask(user, method, target, text.removeprefix("KEY ").removeprefix("LINES ") or None, headers)
        told = answer.raw.decode()
        for thing in things.values():
            self.assertTrue(thing == things["%MINE%"] or thing in target + text or thing not in told, (user, row, told))
        status = answer.json["errors"][0]["status"] if answer.status == 207 and answer.json.get("errors") else answer.status
        return "." if status < 300 else LETTERS.get(status, str(status))

    def test_who_names_it_learns_and_changes_nothing(self):
        things = self.things()
        before = self.state()
        rows = ROWS.strip().splitlines()
        # Who enqueues comes last: what that one makes under a foreign id is for all who have these queues.
        columns = [[self.letter(user, row, things) for row in rows] for user in ("inspect", "claim", "manage", "enqueue")]
        columns.insert(0, columns.pop())
        with concurrent.futures.ThreadPoolExecutor(len(rows)) as pool:  # who is not let in is told so after half a second
            columns.append(list(pool.map(lambda row: self.letter("none", row, things), rows)))
        got = ["".join(letters) for letters in zip(*columns)]
        wrong = [f"{row}\n{'':47}{letters}" for row, letters in zip(rows, got) if row.split()[2] != letters]
        self.assertFalse(wrong, "\n" + "\n".join(wrong))
        self.assertEqual(before, self.state())

    def test_who_comes_first_keeps_nobody_out(self):
        """Neither by a key, nor by the id that follows from one; and who sends a request again makes no second job."""
        key = uuid.uuid4().hex
        first = {"worker": "w", "queue": "fa", "unique_key": key, "unique_until": 315360000000}
        good(self.ask("enqueue", "POST", "/v1/jobs", first, {"Idempotency-Key": key}))
        new = {"worker": MARK, "queue": "fb.late", "unique_key": key}
        told = [good(self.ask("owner", "POST", "/v1/jobs", new, {"Idempotency-Key": key})) for _ in range(3)]
        self.assertEqual({answer["id"] for answer in told}, {told[0]["id"]})
        jobs = good(self.ask("owner", "GET", "/v1/jobs?queue=fb.late&state=available"))["jobs"]
        self.assertEqual([job["worker"] for job in jobs], [MARK])
        self.assertEqual(good(self.ask("owner", "GET", f"/v1/jobs/{told[0]['id']}"))["worker"], MARK)
        good(self.ask("owner", "POST", f"/v1/jobs/{told[0]['id']}/cancel"))
        self.assertEqual(good(self.ask("owner", "GET", f"/v1/jobs/{told[0]['id']}?wait_ms=1"))["state"], "cancelled")
