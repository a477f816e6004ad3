"""Tests how a queue's attributes and settings affect its messages."""
import json
import os
import pathlib
import re
import tempfile
import unittest
import urllib.request
import uuid

from raw_client import ENDPOINT, Client, SqsError, eventually, kathikon

sqs = Client("json")


def show(*words):
    return json.loads(kathikon("--json", *words))


def post(path, body, kind="json"):
    urllib.request.urlopen(urllib.request.Request(ENDPOINT + path, json.dumps(body).encode(), {"Content-Type": "application/" + kind})).close()


def metrics():
    with urllib.request.urlopen(ENDPOINT + "/metrics") as response:
        return response.read().decode()


def period_s(message):
    job = show("show", message)
    return job.get("expires_at_ms") and (job["expires_at_ms"] - job["inserted_at_ms"]) // 1000


def events(message):
    return [entry["event"] for entry in show("show", message)["history"]]


class Queue:
    def __init__(self, name=None, dead=None, **attributes):
        self.name = name or uuid.uuid4().hex
        self.arn = "arn:aws:sqs:r:0:" + self.name
        if dead:
            attributes["RedrivePolicy"] = json.dumps({"deadLetterTargetArn": dead.arn, "maxReceiveCount": 1})
        self.url = sqs.CreateQueue(QueueName=self.name, Attributes=attributes)["QueueUrl"]

    def set(self, **attributes):
        sqs.SetQueueAttributes(QueueUrl=self.url, Attributes=attributes)

    def send(self, body="x", **members):
        return sqs.SendMessage(QueueUrl=self.url, MessageBody=body, **members)["MessageId"]

    def receive(self, **members):
        """Returns the members that name the next message in a request."""
        [message] = eventually(lambda: sqs.ReceiveMessage(QueueUrl=self.url, **members).get("Messages"))
        return {"QueueUrl": self.url, "ReceiptHandle": message["ReceiptHandle"]}


class Delivery(unittest.TestCase):
    def test_a_redrive_moves_ordered_jobs(self):
        jobs = [kathikon("enqueue", "task", "--queue", "ordered", "--group", "g", "--group-ordered") for _ in range(3)]
        kathikon("queues", "redrive", "ordered", "--to", "redriven")
        self.assertEqual([job["id"] for job in show("jobs", "--queue", "redriven")["jobs"]], jobs)

    def test_a_new_period_applies_to_waiting_messages_and_dead_letters(self):
        dead = Queue(MessageRetentionPeriod="6000")
        queue = Queue(dead=dead, MessageRetentionPeriod="7000")
        letter, waiting = queue.send(), queue.send()
        sqs.ChangeMessageVisibility(**queue.receive(), VisibilityTimeout=0)
        dead.set(MessageRetentionPeriod="8000")
        queue.set(MessageRetentionPeriod="9000")
        queue.set(VisibilityTimeout="5")
        self.assertEqual((period_s(letter), period_s(waiting)), (8000, 9000))

    def test_a_dump_carries_the_current_period(self):
        queue = Queue()
        message = queue.send().replace("-", "")
        queue.set(MessageRetentionPeriod="9000")
        copy = uuid.uuid4().hex
        with tempfile.NamedTemporaryFile("w") as dump:
            print(kathikon("cluster", "dump").replace(queue.name, "copy").replace(message, copy), file=dump, flush=True)
            kathikon("cluster", "load", dump.name)
        self.assertEqual(period_s(copy), 9000)
        self.assertRegex(kathikon("cluster", "dump"), '"name":"copy".*"retention_s":9000')
        Queue("copy").set(MessageRetentionPeriod="8000")
        self.assertEqual(period_s(copy), 8000)

    def test_expired_messages_are_reported_until_they_are_retried(self):
        post("/v1/queues?import=true", {"name": "short", "sqs": {"retention_s": 1}}, "x-ndjson")
        queue = Queue("short")
        native = kathikon("enqueue", "task", "--queue", "short", "--expires-in", "1ms")
        message = queue.send()
        eventually(lambda: events(native)[-1] == events(message)[-1] == "expired")
        self.assertIn('kathikon_queue_expired_messages{queue="short"} 1\n', metrics())
        runbook = (pathlib.Path(__file__).parents[3] / "docs/runbooks/expired-messages.md").read_text()
        queue.set(**dict(re.findall(r"--attributes (\w+)=(\d+)", runbook)))
        [(body, path)] = re.findall(r"`({.*})` to `POST (.*?)`", runbook)
        post(path, json.loads(body.replace("NAME", "short")))
        self.assertGreaterEqual(period_s(message), 14 * 86400)
        self.assertNotIn("kathikon_queue_expired_messages{", metrics())
        self.assertRegex(metrics(), r"\nkathikon_messages_expired_total [1-9]")

    def test_a_lower_delay_keeps_a_fifo_group_in_order(self):
        queue = Queue("delay.fifo", FifoQueue="true", ContentBasedDeduplication="true", DelaySeconds="900")
        first = queue.send("first", MessageGroupId="g")
        queue.set(DelaySeconds="0")
        queue.send("second", MessageGroupId="g")
        queue.receive()
        self.assertEqual(events(first), ["enqueued", "due", "claimed"])

    def test_backoff_is_not_a_failure(self):
        queue = Queue(VisibilityTimeout="600")
        message = queue.send()
        sqs.ChangeMessageVisibility(**queue.receive(), VisibilityTimeout=1)
        sqs.ChangeMessageVisibility(**queue.receive(), VisibilityTimeout=0)
        self.assertEqual(events(message), ["enqueued", "claimed", "released", "claimed", "released"])

    def test_creating_a_queue_sets_only_the_rules_that_are_unset(self):
        kathikon("queues", "set", "limited", "--executing-max", "100")
        kathikon("queues", "set", "three", "--max-attempts", "3")
        for name, attempts in (("limited", 65535), ("three", 3)):
            self.assertEqual(show("show", Queue(name).send())["max_attempts"], attempts)
            self.assertIn('"backoff_base_ms":1,', kathikon("--json", "queues", "show", name))

    def test_deleting_a_discarded_message_fails(self):
        kathikon("queues", "set", "once", "--max-attempts", "1")
        queue = Queue("once")
        queue.send()
        self.assertRaises(SqsError, sqs.DeleteMessage, **queue.receive(VisibilityTimeout=0))

    def test_the_default_attempt_limit_does_not_end_the_receives(self):
        kathikon("queues", "set", "unlimited", "--backoff", "fixed", "--backoff-base", "10ms", "--backoff-cap", "10ms")
        url = sqs.GetQueueUrl(QueueName="unlimited")["QueueUrl"]
        message = sqs.SendMessage(QueueUrl=url, MessageBody="x")["MessageId"]
        for _ in range(21):
            eventually(lambda: sqs.ReceiveMessage(QueueUrl=url, VisibilityTimeout=0).get("Messages"))
        self.assertNotEqual(show("show", message)["state"], "discarded")


class Permissions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        kathikon("user", "set", "anonymous", "cluster")
        os.environ["KATHIKON_TOKEN"] = kathikon("user", "set", "admin", "cluster")
        token = kathikon("user", "set", "consumer", "claim:work*")
        cls.consumer = Client("json", kathikon("token", "--access-key", token=token), token)

    def test_a_late_delete_reaches_the_dead_letter_queue_and_fails_beyond_it(self):
        dead = Queue(dead=Queue())
        queue = Queue("work", dead)
        message = queue.send()
        self.consumer.DeleteMessage(**queue.receive(VisibilityTimeout=0))
        self.assertEqual(events(message)[-2:], ["changed", "completed"])
        message = queue.send()
        handle = queue.receive(VisibilityTimeout=0)
        dead.receive(VisibilityTimeout=0)
        self.assertRaises(SqsError, self.consumer.DeleteMessage, **handle)
        self.assertEqual(show("show", message)["state"], "available")

    def test_a_delete_fails_after_a_redrive_to_another_team(self):
        queue = Queue("work-named")
        queue.send(MessageAttributes={"kathikon.worker": {"DataType": "String", "StringValue": "task"}})
        handle = queue.receive(VisibilityTimeout=0)
        kathikon("queues", "redrive", queue.name, "--to", "other")
        self.assertRaises(SqsError, self.consumer.DeleteMessage, **handle)

    def test_a_message_of_another_team_looks_deleted(self):
        own, other = Queue("work-visited"), Queue()
        other.send(MessageAttributes={"kathikon.worker": {"DataType": "String", "StringValue": "work"}})
        other.send()
        kathikon("queues", "redrive", other.name, "--to", own.name)
        handles = [own.receive(VisibilityTimeout=0) for _ in range(2)]
        kathikon("queues", "redrive", own.name, "--to", other.name)
        for handle in handles:
            other.receive()
            self.consumer.DeleteMessage(**handle)

    def test_a_consumer_can_still_find_a_configured_queue_with_create_queue(self):
        kathikon("queues", "set", "work-native", "--executing-max", "1")
        self.assertTrue(self.consumer.CreateQueue(QueueName="work-native")["QueueUrl"].endswith("/work-native"))
