"""Tests move tasks. Node 1 starts each task, node 2 lists it, and node 3 cancels it."""
import json
import os
import signal
import unittest
import urllib.request
import uuid

from raw_client import Client, SqsError, eventually, kathikon

MOVED, TOTAL = "ApproximateNumberOfMessagesMoved", "ApproximateNumberOfMessagesToMove"
ONE, TWO, THREE = (Client(protocol, endpoint=f"http://127.0.0.1:768{n}") for n, protocol in ((1, "json"), (2, "json"), (3, "query")))


def arn(name):
    return "arn:aws:sqs:us-east-1:000000000000:" + name


def create(suffix="", **attributes):
    name = uuid.uuid4().hex + suffix
    fifo = {"FifoQueue": "true", "ContentBasedDeduplication": "true"} if suffix else {}
    TWO.CreateQueue(QueueName=name, Attributes={"VisibilityTimeout": "3600", **fifo, **attributes})
    return name


def send(queue, bodies):
    group = {"MessageGroupId": "g"} if queue.endswith(".fifo") else {}
    TWO.SendMessageBatch(QueueUrl=queue, Entries=[{"Id": body, "MessageBody": body, **group} for body in bodies])


def drain(queue):
    bodies = ""
    while messages := TWO.ReceiveMessage(QueueUrl=queue).get("Messages"):
        bodies += messages[0]["Body"]
        TWO.DeleteMessage(QueueUrl=queue, ReceiptHandle=messages[0]["ReceiptHandle"])
    return bodies


def read(path):
    with urllib.request.urlopen(f"{TWO.endpoint}/v1/{path}") as response:
        return json.load(response)


def post(path, **body):
    request = urllib.request.Request(f"{TWO.endpoint}/v1/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


class Fixture(unittest.TestCase):
    def setUp(self):
        self.dead, self.target = create(), create()

    def start(self, client=ONE, **members):
        return client.StartMessageMoveTask(**{"SourceArn": arn(self.dead), "DestinationArn": arn(self.target), **members})["TaskHandle"]

    def tasks(self, client=TWO, **members):
        return client.ListMessageMoveTasks(SourceArn=arn(self.dead), **members)["Results"]

    def outcome(self):
        task = eventually(lambda: next((task for task in self.tasks() if not task["Status"].endswith("ING")), None))
        return task["Status"], task[MOVED], task[TOTAL]

    def start_blocked(self, **members):
        """Starts a task that waits for a message in flight until unblock() is called."""
        self.dead, self.target = create(".fifo"), create(".fifo")
        send(self.dead, "abcd")
        [self.held] = TWO.ReceiveMessage(QueueUrl=self.dead)["Messages"]
        return self.start(**members)

    def unblock(self):
        TWO.ChangeMessageVisibility(QueueUrl=self.dead, ReceiptHandle=self.held["ReceiptHandle"], VisibilityTimeout=0)


class Moves(Fixture):
    def test_each_message_returns_to_its_source_until_one_has_none(self):
        policy = json.dumps({"deadLetterTargetArn": arn(self.dead), "maxReceiveCount": 1})
        sources = {body: create(RedrivePolicy=policy) for body in "ab"}
        for body, source in sources.items():
            send(source, body)
            TWO.ReceiveMessage(QueueUrl=source, VisibilityTimeout=0)
        send(self.dead, "c")
        self.start(DestinationArn="")
        self.assertEqual((self.outcome(), self.tasks()[0]["FailureReason"]), (("FAILED", 2, 3), "CouldNotDetermineMessageSource"))
        self.assertEqual([drain(queue) for queue in (*sources.values(), self.dead)], ["a", "b", "c"])

    def test_a_fifo_group_keeps_its_order_and_later_messages_stay(self):
        self.start_blocked()
        send(self.dead, "e")
        TWO.TagQueue(QueueUrl=self.dead, Tags={"a": "b"})
        self.unblock()
        self.assertEqual((self.outcome(), drain(self.target), drain(self.dead)), (("COMPLETED", 4, 4), "abcd", "e"))
        self.assertEqual(TWO.ListQueueTags(QueueUrl=self.dead), {"Tags": {"a": "b"}})

    def test_a_first_message_that_a_native_worker_has_held_moves_first(self):
        def redrive():
            return json.loads(kathikon("--json", "queues", "redrive", self.dead, "--to", self.target))["moved"]

        def move_task():
            self.start(MaxNumberOfMessagesPerSecond=2)
            return self.outcome()[1]

        for verb, members in ("release", {}), ("snooze", {"delay_ms": 3600000}):
            for move in redrive, move_task:
                with self.subTest(verb=verb, move=move.__name__):
                    self.dead, self.target = create(".fifo"), create(".fifo")
                    send(self.dead, "abc")
                    [job] = post("jobs/claim", queues=[self.dead], lease_ms=3600000)["jobs"]
                    if move is redrive:
                        self.assertEqual(redrive(), 0)
                    post(f"jobs/{job['id']}/{verb}", token=job["token"], **members)
                    self.assertEqual((move(), drain(self.target)), (3, "abc"))

    def test_a_task_fails_instead_of_creating_a_deleted_queue(self):
        self.start_blocked()
        TWO.DeleteQueue(QueueUrl=self.target)
        self.unblock()
        self.assertEqual((self.outcome(), drain(self.dead)), (("FAILED", 0, 4), "abcd"))
        self.assertIn(f"'{self.target}' does not exist", self.tasks()[0]["FailureReason"])

    def test_deleting_the_destination_does_not_purge_the_whole_backlog(self):
        for _ in range(500):
            send(self.dead, "abcdefghij")
        self.start()
        eventually(lambda: TWO.ReceiveMessage(QueueUrl=self.target).get("Messages"))
        TWO.DeleteQueue(QueueUrl=self.target)
        self.assertIn("Messages", TWO.ReceiveMessage(QueueUrl=self.dead))
        self.outcome()

    def test_a_page_of_messages_moves_in_one_commit(self):
        self.dead, self.target = create(".fifo"), create(".fifo")
        send(self.dead, "abcdefghij")
        self.start()
        self.assertEqual(self.outcome(), ("COMPLETED", 10, 10))
        times = set()
        for job in read(f"jobs?state=available&queue={self.target}")["jobs"]:
            times.add(read(f"jobs/{job['id']}")["history"][-1]["at_ms"])
        self.assertEqual((len(times), drain(self.target)), (1, "abcdefghij"))

    def test_the_rate_limits_the_messages_of_each_round(self):
        send(self.dead, "abc")
        self.start(MaxNumberOfMessagesPerSecond=2)
        self.assertEqual(self.outcome(), ("COMPLETED", 3, 3))
        with urllib.request.urlopen(f"{TWO.endpoint}/v1/queues/{self.dead}") as response:
            [record] = json.load(response)["sqs"]["moves"]
        self.assertGreater(record["updated_ms"] - record["started_ms"], 500)  # A slow machine only lengthens the pause.

    def test_a_queue_has_one_active_task_which_any_node_can_cancel(self):
        handle = self.start_blocked(MaxNumberOfMessagesPerSecond=7)
        [task] = self.tasks()
        self.assertEqual(self.tasks(THREE), [{key: str(value) for key, value in task.items()}])
        del task["StartedTimestamp"]
        self.assertEqual(task, {"TaskHandle": handle, "Status": "RUNNING", "SourceArn": arn(self.dead), "DestinationArn": arn(self.target),
                                "MaxNumberOfMessagesPerSecond": 7, MOVED: 0, TOTAL: 4})
        self.assertRaisesRegex(SqsError, "already has an active", self.start, THREE)
        self.assertRaisesRegex(SqsError, "ResourceNotFound", THREE.CancelMessageMoveTask, TaskHandle="0" + handle)
        self.assertEqual(THREE.CancelMessageMoveTask(TaskHandle=handle), {MOVED: "0"})
        self.unblock()
        self.assertEqual((self.outcome(), drain(self.dead)), (("CANCELLED", 0, 4), "abcd"))
        self.assertRaisesRegex(SqsError, "ResourceNotFound", THREE.CancelMessageMoveTask, TaskHandle=handle)

    def test_the_last_ten_tasks_are_listed(self):
        self.assertEqual(self.tasks(), [])
        for rate in range(1, 12):
            self.start(MaxNumberOfMessagesPerSecond=rate)
            self.assertEqual(self.outcome(), ("COMPLETED", 0, 0))
        self.assertEqual([task["MaxNumberOfMessagesPerSecond"] for task in self.tasks(MaxResults=10)], list(range(11, 1, -1)))

    def test_invalid_parameters_start_no_task(self):
        for members in ({"SourceArn": self.dead}, {"DestinationArn": arn(self.dead)}, {"DestinationArn": arn(create(".fifo"))},
                        {"MaxNumberOfMessagesPerSecond": 0}, {"MaxNumberOfMessagesPerSecond": 501}):
            self.assertRaisesRegex(SqsError, "InvalidParameterValue", self.start, **members)
        for name in ("SourceArn", "DestinationArn"):
            self.assertRaisesRegex(SqsError, "ResourceNotFound", self.start, **{name: arn("missing")})
        self.assertEqual(self.tasks(), [])

    def test_a_task_has_only_the_permissions_of_its_user(self):
        kathikon("user", "set", "anonymous", "cluster")

        def user(*permissions):
            token = kathikon("user", "set", "u" + uuid.uuid4().hex[:8], *permissions)
            return Client("json", kathikon("token", "--access-key", token=token), token, endpoint=TWO.endpoint)

        send(self.dead, "a")
        consumer = user("enqueue,claim:*")
        self.assertRaisesRegex(SqsError, "AccessDenied", self.start, consumer)
        self.assertRaisesRegex(SqsError, "ResourceNotFound", self.tasks, user("manage:other"))
        for verb, outcome in (("claim", ("FAILED", 0, 1)), ("enqueue", ("COMPLETED", 1, 1))):
            self.start(user("manage:" + self.dead, f"{verb}:{self.target}"))
            self.assertEqual(self.outcome(), outcome)
        self.assertRaisesRegex(SqsError, "AccessDenied", consumer.CancelMessageMoveTask, TaskHandle=self.start_blocked())


class Shutdown(Fixture):
    """Runs last, because unittest sorts the classes by name."""

    def test_a_task_fails_with_its_node_and_another_task_moves_the_rest(self):
        self.start_blocked()
        os.kill(int(os.environ["FIRST_PID"]), signal.SIGTERM)
        self.assertEqual(self.outcome(), ("FAILED", 0, 4))
        self.unblock()
        self.start(THREE)
        self.assertEqual((self.outcome(), drain(self.target)), (("COMPLETED", 4, 4), "abcd"))
