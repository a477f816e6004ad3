"""Tests how the HTTP API and the CLI show the messages of task frameworks."""
import base64
import json
import random
import unittest
import urllib.request
import uuid
from urllib.parse import urlencode

from raw_client import ENDPOINT, Client, kathikon

LARAVEL = json.dumps({"uuid": "u", "displayName": "App\\Jobs\\Charge", "job": "Illuminate\\Queue\\CallQueuedHandler@call",
                      "data": {"command": 'O:1:"C":1:{s:5:"order";i:7;}'}})


def celery(task_id="id", argsrepr="('order-7',)", body=""):
    headers = {"task": "tasks.mail", "id": task_id, "argsrepr": argsrepr, "kwargsrepr": "{}"}
    return base64.b64encode(json.dumps({"body": body, "headers": headers, "properties": {}}).encode()).decode()


def get(path, **query):
    with urllib.request.urlopen(f"{ENDPOINT}/v1/{path}?{urlencode(query)}") as response:
        return json.load(response)


class Frameworks(unittest.TestCase):
    def setUp(self):
        self.sqs, self.name = Client("json"), uuid.uuid4().hex
        self.url = self.sqs.CreateQueue(QueueName=self.name, Attributes={"VisibilityTimeout": "1800"}, tags={"team": "mail"})["QueueUrl"]

    def send(self, body, **attributes):
        attributes = {name: {"DataType": "String", "StringValue": value} for name, value in attributes.items()}
        return uuid.UUID(self.sqs.SendMessage(QueueUrl=self.url, MessageBody=body, MessageAttributes=attributes)["MessageId"]).hex

    def search(self, **query):
        return [(job["id"], job.get("task")) for job in get("jobs/search", queue=self.name, **query)["jobs"]]

    def test_a_task_is_shown_and_found_however_its_message_is_stored(self):
        noise = base64.b64encode(random.Random(1).randbytes(500000)).decode()
        for inner, attribute in ("", "a"), ("A" * 9000, "a"), (noise, "a"), ("", "a" * 5000):
            task_id, order = str(uuid.uuid4()), uuid.uuid4().hex
            body = celery(task_id, f"('{order}',)", inner)
            job = self.send(body, note=attribute)
            for shown in get("jobs/" + job), json.loads(kathikon("--json", "show", job)):
                self.assertEqual([shown[key] for key in ("worker", "task", "framework", "task_id", "task_args")],
                                 [self.name, "tasks.mail", "celery", task_id, f"('{order}',)"])
            for text in task_id, order:
                self.assertEqual(self.search(text=text), [(job, "tasks.mail")])
            [message] = self.sqs.ReceiveMessage(QueueUrl=self.url, MessageAttributeNames=["All"])["Messages"]
            self.assertEqual((message["Body"], list(message["MessageAttributes"])), (body, ["note"]))

    def test_filters_accept_the_task_name_and_the_released_name(self):
        job = self.send(LARAVEL)
        self.send(celery())
        for key in "task", "text":
            self.assertEqual(self.search(**{key: "App\\Jobs\\Charge"}), [(job, "App\\Jobs\\Charge")])
        self.assertEqual(len(self.search(worker=self.name)), 2)
        self.assertEqual(self.search(task=self.name), [])
        [_, row] = kathikon("jobs", "--queue", self.name, "--task", "App\\Jobs\\Charge").splitlines()
        self.assertEqual(row.split()[:2], [job, "App\\Jobs\\Charge"])

    def test_only_the_task_filter_selects_messages_by_their_task_name(self):
        message = self.send(celery())
        native = kathikon("enqueue", "tasks.mail", "--queue", self.name, "--group", "g")
        self.assertEqual([job["id"] for job in get("jobs", state="available", queue=self.name, task="tasks.mail", group="g")["jobs"]], [native])
        self.assertEqual(self.search(worker="tasks.mail"), [(native, None)])
        for key, left in ("worker", [(message, "tasks.mail")]), ("task", []):
            body = json.dumps({"where": {"state": "available", "queue": self.name, key: "tasks.mail"}}).encode()
            urllib.request.urlopen(urllib.request.Request(ENDPOINT + "/v1/jobs/delete", body, {"Content-Type": "application/json"})).close()
            self.assertEqual(self.search(), left)

    def test_statistics_use_the_task_name(self):
        self.send(json.dumps({"job_class": "ReportJob", "arguments": []}))
        [message] = self.sqs.ReceiveMessage(QueueUrl=self.url)["Messages"]
        self.sqs.DeleteMessage(QueueUrl=self.url, ReceiptHandle=message["ReceiptHandle"])
        self.assertEqual([task["worker"] for task in get("tasks", queue=self.name)["tasks"]], ["ReportJob"])

    def test_an_explicit_task_name_is_kept(self):
        job = self.send(LARAVEL, **{"kathikon.worker": "native"})
        self.assertEqual(self.search(worker="native"), [(job, None)])

    def test_arguments_cannot_control_the_terminal(self):
        self.assertIn("task args     \\x1b[2J\\n\\u202e\n", kathikon("show", self.send(celery(argsrepr="\x1b[2J\n\u202e"))))

    def test_a_received_message_keeps_its_released_lease(self):
        job = self.send("a")
        self.sqs.ReceiveMessage(QueueUrl=self.url, VisibilityTimeout=900)
        self.assertEqual(get("jobs/" + job)["lease_ms"], 30000)

    def test_the_cli_shows_the_attributes_and_tags_of_a_queue(self):
        self.assertRegex(kathikon("queues", "show", self.name), r"(?s)worker backoff +default.*SQS attributes .*VisibilityTimeout=1800\n.*SQS tags +team=mail")
        self.assertEqual(json.loads(kathikon("--json", "queues", "show", self.name))["sqs"], get("queues/" + self.name)["sqs"])
