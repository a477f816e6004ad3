"""Sends every route and SQS action, and searches the raw responses. test_matrix.py has the decision for each route."""
import json
import re
import uuid

from accounts import bearer, good
from api import ADDRESS, LINES, send
from planted import MAILER, MARKER, MESSAGE, ONCALL, OWNER, QUEUE, ROOT, STATES, WRONG_GUESS, PlantedTest, admin, marked, people, sqs
from test_matrix import BATCH, JOB, ROWS

# Every row of the SQS table needs a decision.
SQS_ALLOWED = "GetQueueUrl GetQueueAttributes ListQueueTags ListQueues ListDeadLetterSourceQueues ListMessageMoveTasks GetCallerIdentity".split()
SQS_DENIED = """SendMessage SendMessageBatch ReceiveMessage DeleteMessage DeleteMessageBatch ChangeMessageVisibility ChangeMessageVisibilityBatch
    CreateQueue SetQueueAttributes TagQueue UntagQueue PurgeQueue DeleteQueue""".split()
SQS_FAILING = "AddPermission RemovePermission StartMessageMoveTask CancelMessageMoveTask unknown".split()


def ask(token, method, path, body=None, accepts_hidden=True, **headers):
    return send(method, path, body, {**bearer(token), **({"Kathikon-Accept-Hidden": "true"} if accepts_hidden else {}), **headers})


class HttpTest(PlantedTest):
    def requests(self):
        """Yields each route for each planted object, starting with the reads."""
        lists = [*(f"jobs?state={state}" for state in STATES), *(f"jobs?batch={batch}" for batch in self.batches), "schedules?limit=9"]
        for path in (*lists, *(path + "&whole=true" for path in lists), f"unique?key={self.key}&queue={QUEUE}", f"jobs/{self.done}?wait_ms=1"):
            yield "GET", "/v1/" + path, ""
        for row in sorted(ROWS.strip().splitlines(), key=lambda row: not row.startswith("GET")):
            row = re.sub(r"\ba\b", QUEUE, row).replace("127.0.0.1:1", ADDRESS).replace("%TOKEN%", ONCALL)
            jobs = self.jobs if row.startswith("GET") else (self.dead, self.running)
            for target in jobs if JOB in row else self.batches if BATCH in row else [uuid.uuid4().hex]:
                method, path, _, *body = re.sub("%[A-Z]+%", target, row).split(maxsplit=3)
                yield method, path, "".join(body)

    def sweep(self, token):
        for method, path, body in self.requests():
            headers = {"Content-Type": LINES} if body.startswith("LINES ") else {}
            response = ask(token, method, path, body.removeprefix("LINES ") or None, **headers)
            self.assertLess(response.status, 500, path)
            self.assert_no_marker(response.raw, path)
            if method == "GET" and path.startswith("/v1/"):
                response = ask(token, method, path, accepts_hidden=False)
                self.assert_no_marker(response.raw, path)
                self.assertNotIn(b"contents_hidden", response.raw, path)

    def test_no_route_reveals_contents(self):
        paths = [*(f"jobs/{job}" for job in self.jobs), f"jobs/{self.running}/checkpoint", "schedules/" + QUEUE]
        self.assert_every_marker(b"".join(ask(OWNER, "GET", "/v1/" + path).raw for path in paths))
        self.sweep(ONCALL)

    def test_permissions_on_other_queues_reveal_nothing(self):
        self.sweep(MAILER)

    def test_each_row_is_hidden_according_to_its_own_queue(self):
        def get(path, **how):
            return good(ask(MAILER, "GET", "/v1/" + path, **how))
        templates = [row["job"] for name in ("schedules", "batches") for row in get(name)[name]]
        for jobs in (get("jobs/search")["jobs"], templates):
            self.assertEqual({(job["queue"][:3], "contents_hidden" in job) for job in jobs}, {("pay", True), ("mai", False)})
        self.assertEqual([job["contents_hidden"] for job in get(f"jobs/{self.dependent}/before")["jobs"]], [True, True])
        self.assertEqual(get(f"jobs/{self.dependent}/before", accepts_hidden=False)["gone"], 2)
        self.assertEqual(get("jobs/" + MESSAGE)["task"], "App\\Refund")
        self.assertEqual({job["queue"] for job in get("jobs/search?text=readable")["jobs"]}, {"mail.out"})
        self.assertEqual(ask(MAILER, "GET", "/v1/jobs/" + self.done, accepts_hidden=False).status, 403)
        self.assertEqual(ask(ONCALL, "GET", "/v1/schedules?whole=true").status, 403)

    def test_operate_takes_nothing_away_from_other_verbs(self):
        for verb, key in (("enqueue", "result"), ("claim", "args"), ("inspect", "args")):
            token = people.make(verb, f"operate,{verb}:pay.*")
            path = f"/v1/jobs/{self.done}?wait_ms={int(verb == 'enqueue')}"
            for accepts_hidden in (False, True):
                self.assertEqual(good(ask(token, "GET", path, accepts_hidden=accepts_hidden))[key], MARKER + key)

    def test_a_hidden_result_cannot_become_the_input_of_a_readable_job(self):
        def depend_on(job):
            return ask(MAILER, "POST", "/v1/jobs", {"worker": "receipt", "queue": "mail.out", "after": [job]})
        good(depend_on(self.dependent))
        self.assertEqual(depend_on(self.done).status, 404)

    def test_a_filter_selects_only_the_jobs_that_the_client_lists(self):
        retry = ("POST", "/v1/jobs/retry", {"where": {"state": "discarded", "tag": "eu"}})
        self.assertEqual(good(ask(MAILER, *retry, accepts_hidden=False))["done"], 0)
        self.assertEqual(ask(ONCALL, *retry, accepts_hidden=False).status, 403)
        good(ask(ONCALL, *retry))
        self.assertEqual(admin("GET", "jobs/" + self.dead)["state"], "available")

    def test_right_and_wrong_guesses_get_equal_responses(self):
        def guess(token, text):
            schedule = {"cron": "0 0 1 1 *", "job": marked(args=text + "schedule")}
            requests = [("GET", f"jobs{route}?state=discarded&{field}={text}{queue}") for route in ("", "/search", "/errors")
                        for field in ("text", "error", "task") for queue in ("", "&queue=" + QUEUE)]
            requests += [("POST", "jobs/retry", {"where": {"state": "discarded", "queue": QUEUE, "text": text}, "dry": True}),
                         ("POST", "declare", {"schedules": {QUEUE: schedule}, "dry": True}), ("PUT", "schedules/" + QUEUE, schedule),
                         ("POST", "batches", {"id": self.batches[0], "job": marked(args=text + "callback")}),
                         *(("POST", "jobs", marked(id=self.running, args=text + "args", priority=9, lease_ms=86400000, queue=queue))
                           for queue in (QUEUE, "mail.out"))]
            return [ask(token, method, "/v1/" + path, *body).raw for method, path, *body in requests]
        for token in (ONCALL, MAILER):
            self.assertEqual(guess(token, MARKER), guess(token, WRONG_GUESS))

    def test_no_sqs_action_reveals_contents(self):
        actions = re.findall(r'(?:ACTION|AGAIN)\("(\w+)"', (ROOT / "rpc/sqs/actions/table.h").read_text())
        self.assertCountEqual(SQS_ALLOWED + SQS_DENIED + SQS_FAILING, actions)
        [message] = json.loads(sqs(OWNER, "ReceiveMessage", VisibilityTimeout=0))["Messages"]
        entry = {"Id": "1", "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "1", "VisibilityTimeout": 1,
                 "ReceiptHandle": message["ReceiptHandle"]}
        arn = "arn:aws:sqs:us-east-1:000000000000:"
        for token, action in ((token, action) for token in (ONCALL, MAILER) for action in actions):
            creates = action == "CreateQueue"
            response = sqs(token, action, **entry, Entries=[entry], QueueName="pay-new" if creates else "pay.fifo", AttributeNames=["All"],
                           Attributes={"DelaySeconds": "1"}, Tags={"a": "b"}, TagKeys=["a"], SourceArn=arn + "pay.fifo",
                           DestinationArn=arn + "mail.fifo", TaskHandle="1")
            self.assert_no_marker(response, action)
            if token == ONCALL:
                with self.subTest(action):
                    self.assertEqual(b"__type" in response or b"SenderFault" in response, action not in SQS_ALLOWED, response)
                    self.assertTrue(action not in SQS_DENIED or b"AccessDenied" in response, response)
        self.assertIn(admin("GET", "jobs/" + MESSAGE)["state"], STATES[:4])
