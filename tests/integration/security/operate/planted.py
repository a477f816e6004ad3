"""Jobs, schedules and batches whose contents in the queues pay.* all have a marker, and two users who must never see it."""
import base64
import functools
import json
import subprocess
import unittest
import uuid
from pathlib import Path

from accounts import People, good
from api import ADDRESS

ROOT = Path(__file__).parents[4]
MARKER, WRONG_GUESS = "zqmarkerzq", "zqmissedzq"
FIELDS = ("args", "meta", "result", "checkpoint", "note", "schedule", "callback", "body", "attribute")
# Base64 has three forms, depending on the marker's offset.
FORMS = [MARKER.encode(), MARKER.encode().hex().encode(), *(base64.b64encode(MARKER[skip:skip + 6].encode()) for skip in range(3))]
QUEUE = "pay.eu"
STATES = ("scheduled", "available", "executing", "retryable", "completed", "cancelled", "discarded")

people = People()
ONCALL = people.make("oncall", "operate:pay.*")
MAILER = people.make("mailer", "operate:pay.*", "inspect,enqueue,claim:mail.*")
OWNER = people.make("owner", "manage,enqueue,claim:*")


def admin(method, path, body=None):
    return good(people.send(method, "/v1/" + path, body))


@functools.cache
def access_key(token):
    return subprocess.check_output(["env", "KATHIKON_TOKEN=" + token, "kathikon", "token", "--access-key"], text=True).strip()


def sqs(token, action, **members):
    """Returns the response to a signed request."""
    body = json.dumps({"QueueUrl": f"http://{ADDRESS}/000000000000/pay.fifo", **members})
    return subprocess.check_output(["curl", "-sS", "--aws-sigv4", "aws:amz:us-east-1:sqs", "--user", f"{access_key(token)}:{token}", "-d", body,
                                    "-H", "Content-Type: application/x-amz-json-1.0", "-H", "X-Amz-Target: AmazonSQS." + action, f"http://{ADDRESS}/"])


def marked(field="args", **options):
    return {"worker": "charge", "queue": QUEUE, "args": MARKER + field, "meta": MARKER + "meta", "tags": ["eu"], "group": "shop", **options}


def enqueue(job):
    return admin("POST", "jobs", job)["id"]


def run(action, outcome, **options):
    """Returns the id of a job that has saved a checkpoint, reported progress, and then sent `action`."""
    job = enqueue(marked(priority=9, lease_ms=86400000, **options))
    lease = {"token": admin("POST", "jobs/claim", {"queues": [QUEUE]})["jobs"][0]["token"]}
    admin("PUT", f"jobs/{job}/checkpoint", {**lease, "number": 1, "checkpoint": MARKER + "checkpoint"})
    admin("POST", f"jobs/{job}/progress", {**lease, "percent": 50, "note": MARKER + "note"})
    admin("POST", f"jobs/{job}/{action}", {**lease, **outcome})
    return job


def send_message():
    body = json.dumps({"uuid": MARKER, "displayName": "App\\Refund", "job": "Illuminate\\Queue\\CallQueuedHandler@call", "data": {"command": MARKER + "body"}})
    sqs(OWNER, "CreateQueue", QueueName="pay.fifo", Attributes={"FifoQueue": "true"})
    sent = sqs(OWNER, "SendMessage", MessageBody=body, MessageGroupId="shop", MessageDeduplicationId="1",
               MessageAttributes={"card": {"DataType": "String", "StringValue": MARKER + "attribute"}})
    return json.loads(sent)["MessageId"].replace("-", "")


MESSAGE = send_message()


class PlantedTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        admin("POST", f"queues/{QUEUE}/resume")
        admin("POST", "jobs/cancel", {"where": {"queue": QUEUE, "state": "available"}})
        mail = {"worker": "receipt", "queue": "mail.out", "args": "readable"}
        self.batches = [admin("POST", "batches", {"job": job})["id"] for job in (marked("callback"), mail)]
        self.done = run("complete", {"result": MARKER + "result"}, batch=self.batches[1])
        self.dead = run("fail", {"reason": "declined", "permanent": True}, batch=self.batches[0])
        self.running = run("extend", {})
        self.key = uuid.uuid4().hex
        self.waiting = enqueue(marked(unique_key=self.key, args=MARKER + "args" + "".join(uuid.uuid4().hex for _ in range(300))))
        self.dependent = enqueue({**mail, "after": [self.done, self.dead], "if_failed": "run"})
        callbacks = [admin("POST", f"batches/{batch}/close")["job_id"] for batch in self.batches]
        self.jobs = [self.done, self.dead, self.running, self.waiting, self.dependent, MESSAGE, *callbacks]
        for name, job in ((QUEUE, marked("schedule")), ("pay.receipts", mail)):
            admin("PUT", "schedules/" + name, {"cron": "0 0 1 1 *", "job": job})

    def assert_no_marker(self, response, request):
        for form in FORMS:
            self.assertNotIn(form, response, request)

    def assert_every_marker(self, responses):
        self.assertEqual([field for field in FIELDS if (MARKER + field).encode() not in responses], [])
