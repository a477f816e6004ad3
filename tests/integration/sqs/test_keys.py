"""Tests access keys, signatures, permissions and the audit log. The tests close the node to anonymous clients."""
import http.client
import os
import unittest
import uuid
from pathlib import Path
from urllib.request import Request, urlopen

from raw_client import ENDPOINT, Client, SqsError, audit_lines, eventually, kathikon


def setUpModule():
    os.environ["KATHIKON_TOKEN"] = kathikon("user", "set", "admin", "cluster")
    kathikon("user", "set", "anonymous", "none")


class Json(unittest.TestCase):
    protocol = "json"

    def setUp(self):
        self.name = "u" + uuid.uuid4().hex[:12]
        self.key, self.token = self.credentials(self.name, f"enqueue,claim,manage:{self.name}*")
        self.sqs = Client(self.protocol, self.key, self.token, {"X-Spaced": "a   b"})
        self.url = self.sqs.CreateQueue(QueueName=self.name)["QueueUrl"]

    def credentials(self, user, permission):
        token = kathikon("user", "set", user, permission)
        return kathikon("token", "--access-key", token=token), token

    def error_of(self, client, action="SendMessage", **members):
        try:
            getattr(client, action)(**{"QueueUrl": self.url, "MessageBody": "a", **members})
        except SqsError as error:
            return error
        return None

    def test_a_producer_cannot_read_the_task_in_a_message(self):
        body = '{"body": "", "properties": {}, "headers": {"task": "secret", "id": "secret", "argsrepr": "secret"}}'
        job = self.sqs.SendMessage(QueueUrl=self.url, MessageBody=body)["MessageId"]
        _, producer = self.credentials(self.name + "p", "enqueue:" + self.name)
        kathikon("cancel", job)
        for token in self.token, producer:
            with urlopen(Request(f"{ENDPOINT}/v1/jobs/{job}?wait_ms=1", headers={"Authorization": "Bearer " + token})) as response:
                self.assertEqual(b"secret" in response.read(), token == self.token)

    def test_a_signed_request_acts_as_its_user_and_is_audited(self):
        sent = self.sqs.SendMessage(QueueUrl=self.url, MessageBody="a")
        [message] = self.sqs.ReceiveMessage(QueueUrl=self.url, AttributeNames=["SenderId"])["Messages"]
        self.assertEqual((message["MessageId"], message["Attributes"]), (sent["MessageId"], {"SenderId": self.name}))
        self.sqs.DeleteMessage(QueueUrl=self.url, ReceiptHandle=message["ReceiptHandle"])
        lines = audit_lines(f'"user":"{self.name}"')
        self.assertLessEqual({"queue_attributes", "enqueue", "complete"}, {line["command"] for line in lines})
        self.assertNotIn("queue_facts", {line["command"] for line in lines})
        self.assertTrue(all(line["client"].startswith("127.0.0.1:") for line in lines), lines)

    def test_each_action_needs_its_permission(self):
        self.sqs.SendMessage(QueueUrl=self.url, MessageBody="a")
        handle = self.sqs.ReceiveMessage(QueueUrl=self.url)["Messages"][0]["ReceiptHandle"]
        producer = Client(self.protocol, *self.credentials(self.name + "-producer", f"enqueue:{self.name}*"))
        self.assertIsNone(self.error_of(producer))
        for action in ("ReceiveMessage", "DeleteMessage", "ChangeMessageVisibility", "PurgeQueue", "DeleteQueue", "TagQueue"):
            error = self.error_of(producer, action, ReceiptHandle=handle, VisibilityTimeout=5, Tags={"a": "b"})
            self.assertEqual(error and (error.status, error.code), (403, "AccessDenied"), action)
        fifo = self.sqs.CreateQueue(QueueName=self.name + ".fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
        message = {"QueueUrl": fifo, "MessageBody": "a", "MessageGroupId": "g", "MessageDeduplicationId": "d"}
        first = producer.SendMessage(**message)
        self.assertEqual((self.sqs.SendMessage(**message), len(first["SequenceNumber"])), (first, 20))

        stranger = Client(self.protocol, *self.credentials(self.name + "-stranger", "enqueue,claim:other"))
        self.assertEqual((self.error_of(stranger).code, stranger.ListQueues()), ("NonExistentQueue", {}))

    def test_a_delete_without_permission_on_the_queue_does_not_report_success(self):
        self.sqs.SendMessage(QueueUrl=self.url, MessageBody="a")
        handle = self.sqs.ReceiveMessage(QueueUrl=self.url)["Messages"][0]["ReceiptHandle"]
        token = kathikon("user", "set", self.name + "-mixed", f"enqueue:{self.name}", "claim:other")
        mixed = Client(self.protocol, kathikon("token", "--access-key", token=token), token)
        error = self.error_of(mixed, "DeleteMessage", ReceiptHandle=handle)
        self.assertEqual(error and error.code, "AccessDenied")

    def test_wrong_credentials_are_rejected(self):
        changed_key = self.key[:-1] + ("1" if self.key.endswith("0") else "0")
        for key, secret, code, words in (("dummy", "dummy", "InvalidClientTokenId", "requires authentication"),
                                         (changed_key, self.token, "InvalidClientTokenId", "no user has"),
                                         (self.token, self.token, "InvalidClientTokenId", "--access-key"),
                                         (*self.credentials(self.name + "-admin", "cluster"), "InvalidClientTokenId", "'cluster'"),
                                         (self.key, self.token + "0", "SignatureDoesNotMatch", "secret key")):
            error = self.error_of(Client(self.protocol, key, secret))
            self.assertEqual((error.status, error.code, words in error.message), (403, code, True), error.message)
        self.assertEqual(len(audit_lines(f"user '{self.name}' but an invalid signature")), 1)
        self.assertEqual(len(audit_lines(f"user '{self.name}-admin' has the 'cluster'")), 1)
        self.assertEqual(audit_lines(self.token) + audit_lines(self.key), [])
        self.assertEqual(self.error_of(Client(self.protocol, self.key, self.token, service="sns")).code, "SignatureDoesNotMatch")

    def test_a_rejected_anonymous_request_is_logged_with_its_address(self):
        client = Client(self.protocol)
        connection = client.start(*client.prepare("ListQueues", {}))
        line = f"event=login_refused client=127.0.0.1:{connection.sock.getsockname()[1]} "
        self.assertRaises(SqsError, client.finish, connection)
        eventually(lambda: line in Path(os.environ["NODE_LOG"]).read_text())

    def test_a_changed_request_is_rejected(self):
        headers, body = self.sqs.prepare("SendMessage", {"QueueUrl": self.url, "MessageBody": "pay-1"})
        for request in ((headers, body.replace(b"pay-1", b"pay-9")), ({**headers, "X-Spaced": "c"}, body), (headers, body, "POST", "/0/a")):
            with self.assertRaises(SqsError) as caught:
                self.sqs.finish(self.sqs.start(*request))
            self.assertEqual(caught.exception.code, "SignatureDoesNotMatch")
        self.sqs.finish(self.sqs.start(headers, body))

    def test_the_caller_identity_names_the_user(self):
        identity = Client(self.protocol, self.key, self.token, service="sts").GetCallerIdentity()
        self.assertEqual(identity, {"Account": "0" * 12, "UserId": self.name, "Arn": "arn:aws:iam::000000000000:user/" + self.name})
        self.assertEqual(self.error_of(Client(self.protocol, service="sts"), "GetCallerIdentity").code, "InvalidClientTokenId")

    def test_the_date_header_can_replace_that_of_amazon(self):
        client = Client(self.protocol, self.key, self.token, {"Date": "set by the signer"})
        self.assertNotIn("X-Amz-Date", client.prepare("ListQueues", {})[0])
        self.assertIsNone(self.error_of(client))

    def test_a_signed_header_can_be_repeated(self):
        headers, body = Client(self.protocol, self.key, self.token, {"Baggage": "a=1,b=2"}).prepare("ListQueues", {})
        lines = http.client.HTTPMessage()
        for name, value in [*{**headers, "Baggage": "a=1"}.items(), ("baggage", "b=2")]:
            lines[name] = value
        self.assertEqual(self.sqs.finish(self.sqs.start(lines, body), "ListQueues"), {"QueueUrls": [self.url]})
        lines["Baggage"] = "unsigned"
        self.assertRaisesRegex(SqsError, "SignatureDoesNotMatch", self.sqs.finish, self.sqs.start(lines, body))

    def test_the_path_can_name_the_queue_in_several_styles(self):
        for prefix, merges_slashes in (("/queue/", True), ("//000000000000//", True), ("/000000000000//", False)):
            if not merges_slashes:
                self.sqs.signer._normalize_url_path = str
            request = self.sqs.prepare("SendMessage", {"MessageBody": "a"}, prefix + self.name)
            self.assertIn("MessageId", self.sqs.finish(self.sqs.start(*request, path=prefix + self.name)))

    def test_a_deleted_user_is_rejected_although_its_key_is_cached(self):
        self.assertIsNone(self.error_of(self.sqs))
        kathikon("user", "delete", self.name, "--yes")
        self.assertEqual(self.error_of(self.sqs).code, "InvalidClientTokenId")

    def test_a_user_who_becomes_an_administrator_is_rejected(self):
        kathikon("user", "set", self.name, "cluster", "--no-token")
        self.assertIn("'cluster'", eventually(lambda: self.error_of(self.sqs, "GetQueueAttributes")).message)


class Query(Json):
    protocol = "query"
