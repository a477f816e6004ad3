"""Tests every action against an open node. Each test runs once in each protocol."""
import base64
import hashlib
import json
import re
import struct
import unittest
import urllib.request
import uuid

from raw_client import ENDPOINT, Client, SqsError, audit_lines, eventually, kathikon

MIB = 1024 * 1024
FIFO = {"FifoQueue": "true", "ContentBasedDeduplication": "true"}


def text(value):
    return {"DataType": "String", "StringValue": value}


def attributes_md5(attributes):
    def sized(data):
        return struct.pack(">I", len(data)) + data

    def value(attribute):
        if "BinaryValue" in attribute:
            return b"\2" + sized(base64.b64decode(attribute["BinaryValue"]))
        return b"\1" + sized(attribute["StringValue"].encode())

    return hashlib.md5(b"".join(sized(name.encode()) + sized(attribute["DataType"].encode()) + value(attribute)
                                for name, attribute in sorted(attributes.items()))).hexdigest()


def metric(sample):
    with urllib.request.urlopen(ENDPOINT + "/metrics") as response:
        found = re.search(rf"^kathikon_{re.escape(sample)} (\d+)$", response.read().decode(), re.MULTILINE)
    return int(found[1]) if found else 0


class Json(unittest.TestCase):
    protocol = "json"

    def setUp(self):
        self.sqs = Client(self.protocol)
        self.name = "q" + uuid.uuid4().hex[:12]

    def create(self, suffix="", **attributes):
        self.url = self.sqs.CreateQueue(QueueName=self.name + suffix, Attributes=attributes)["QueueUrl"]
        return self.url

    def send(self, body, **members):
        return self.sqs.SendMessage(QueueUrl=self.url, MessageBody=body, **members)

    def receive(self, **members):
        return self.sqs.ReceiveMessage(QueueUrl=self.url, **members).get("Messages", [])

    def delete(self, message):
        return self.sqs.DeleteMessage(QueueUrl=self.url, ReceiptHandle=message["ReceiptHandle"])

    def hide(self, message, seconds):
        return self.sqs.ChangeMessageVisibility(QueueUrl=self.url, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=seconds)

    def attributes(self, *names):
        return self.sqs.GetQueueAttributes(QueueUrl=self.url, AttributeNames=list(names)).get("Attributes", {})

    def counts(self):
        """Returns the numbers of visible, hidden and delayed messages."""
        found = self.attributes("All")
        return [int(found["ApproximateNumberOfMessages" + kind]) for kind in ("", "NotVisible", "Delayed")]

    def rejects(self, code, call, *arguments, **members):
        with self.assertRaises(SqsError) as caught:
            call(*arguments, **members)
        self.assertEqual(caught.exception.code, code, caught.exception.message)
        return caught.exception

    # ---- Messages ----

    def test_a_message_arrives_unchanged_with_its_checksums(self):
        self.create()
        body = "<a href=\"x\">&amp; ]]> \r\n\t + %41 ü😀 \\u0041"
        attributes = {"b.2": text("<&>\r"), "a": {"DataType": "Binary.gif", "BinaryValue": "AP8="},
                      "b.1": {"DataType": "Number", "StringValue": "1.5"}}
        sent = self.send(body, MessageAttributes=attributes, MessageSystemAttributes={"AWSTraceHeader": text("Root=1-a")})
        self.assertEqual(sent["MD5OfMessageBody"], hashlib.md5(body.encode()).hexdigest())
        self.assertEqual(sent["MD5OfMessageAttributes"], attributes_md5(attributes))
        self.assertEqual(sent["MD5OfMessageSystemAttributes"], attributes_md5({"AWSTraceHeader": text("Root=1-a")}))
        [message] = self.receive(AttributeNames=["All"], MessageAttributeNames=["All"], VisibilityTimeout=0)
        self.assertEqual((message["Body"], message["MD5OfBody"]), (body, sent["MD5OfMessageBody"]))
        self.assertEqual((message["MessageId"], message["MessageAttributes"]), (sent["MessageId"], attributes))
        system = message["Attributes"]
        self.assertEqual((system["SenderId"], system["ApproximateReceiveCount"], system["AWSTraceHeader"]), ("anonymous", "1", "Root=1-a"))

        [message] = self.receive(MessageSystemAttributeNames=["ApproximateReceiveCount"], MessageAttributeNames=["b.*"])
        del attributes["a"]
        self.assertEqual((message["MessageAttributes"], message["MD5OfMessageAttributes"]), (attributes, attributes_md5(attributes)))
        self.assertEqual(message["Attributes"], {"ApproximateReceiveCount": "2"})
        self.assertEqual(self.counts(), [0, 1, 0])
        self.delete(message)
        self.delete(message)
        self.assertEqual(json.loads(kathikon("--json", "show", sent["MessageId"]))["state"], "completed")

    def test_the_largest_message_and_large_attributes_arrive(self):
        self.create()
        attributes = {"stack": text("\"line\"\n" * 20000)}
        self.send("ü", MessageAttributes=attributes)
        self.send("<" * MIB)
        self.rejects("InvalidParameterValue", self.send, "x" * (MIB + 1))
        first, second = self.receive(MaxNumberOfMessages=10, MessageAttributeNames=["All"])
        self.assertEqual((first["Body"], first["MessageAttributes"], second["Body"]), ("ü", attributes, "<" * MIB))

    def test_a_message_comes_back_and_a_late_delete_counts(self):
        self.create(VisibilityTimeout="1")
        self.send("slow")
        [first] = self.receive()
        [second] = self.receive(WaitTimeSeconds=20, VisibilityTimeout=600, AttributeNames=["All"])
        claims = [event["at_ms"] for event in json.loads(kathikon("--json", "show", first["MessageId"]))["history"]
                  if event["event"] == "claimed"]
        self.assertEqual(int(second["Attributes"]["ApproximateFirstReceiveTimestamp"]), claims[0])
        self.hide(first, 0)
        self.assertEqual(self.counts(), [0, 1, 0])
        self.delete(first)
        self.assertEqual(self.counts(), [0, 0, 0])
        self.rejects("InvalidParameterValue", self.hide, second, 10)

    def test_a_change_of_visibility_moves_the_timeout(self):
        self.create(VisibilityTimeout="43200")
        self.send("a")
        self.hide(self.receive()[0], 1)
        self.hide(self.receive(WaitTimeSeconds=20)[0], 0)
        [message] = self.receive()
        self.rejects("InvalidParameterValue", self.hide, message, 43201)
        forgotten = {"ReceiptHandle": "k1" + "1" * 48 + self.name}
        self.rejects("InvalidParameterValue", self.hide, forgotten, 1)
        self.delete(forgotten)
        self.assertEqual(self.rejects("ReceiptHandleIsInvalid", self.delete, {"ReceiptHandle": "k1"}).status, 404)

    def test_a_receipt_handle_works_only_with_its_queue(self):
        other = self.create("-other")
        self.create(VisibilityTimeout="600")
        self.send("a")
        [message] = self.receive()
        wrong = {"QueueUrl": other, "ReceiptHandle": message["ReceiptHandle"]}
        self.rejects("ReceiptHandleIsInvalid", self.sqs.DeleteMessage, **wrong)
        self.rejects("ReceiptHandleIsInvalid", self.sqs.ChangeMessageVisibility, VisibilityTimeout=0, **wrong)
        self.assertEqual(self.counts(), [0, 1, 0])

    def test_a_delay_comes_from_the_message_or_the_queue(self):
        self.create(DelaySeconds="900")
        self.send("queue")
        self.send("days", DelaySeconds=3 * 86400)
        self.send("soon", DelaySeconds=0)
        self.assertEqual(self.counts(), [1, 0, 2])

    def test_retention_becomes_the_expiry_of_the_job(self):
        self.create(MessageRetentionPeriod="60")
        with urllib.request.urlopen(f"{ENDPOINT}/v1/jobs/{self.send('a')['MessageId']}") as response:
            job = json.load(response)
        self.assertEqual(job["expires_at_ms"] - job["inserted_at_ms"], 60000)

    def test_a_long_poll_gets_a_later_message_and_an_abandoned_one_takes_none(self):
        self.create(ReceiveMessageWaitTimeSeconds="20", VisibilityTimeout="600")
        poll = self.sqs.start(*self.sqs.prepare("ReceiveMessage", {"QueueUrl": self.url}))
        eventually(lambda: metric("claims_waiting") == 1)
        poll.close()
        eventually(lambda: metric("claims_waiting") == 0)
        poll = self.sqs.start(*self.sqs.prepare("ReceiveMessage", {"QueueUrl": self.url}))
        eventually(lambda: metric("claims_waiting") == 1)
        self.send("late")
        self.assertEqual(self.sqs.finish(poll)["Messages"][0]["Body"], "late")

    def test_a_retried_send_makes_one_message(self):
        self.create()
        self.sqs = Client(self.protocol, headers={"amz-sdk-invocation-id": "one call"})
        first = self.send("a")["MessageId"]
        self.sqs.headers["X-Amzn-Trace-Id"] = "Root=another"
        self.assertEqual(self.send("a")["MessageId"], first)
        self.assertNotEqual(self.send("b")["MessageId"], first)
        entries = [{"Id": name, "MessageBody": "same"} for name in "xy"]
        self.assertEqual(*(self.sqs.SendMessageBatch(QueueUrl=self.url, Entries=entries) for _ in range(2)))
        self.assertEqual(self.counts(), [4, 0, 0])

    def test_a_full_queue_is_a_temporary_error(self):
        self.create()
        kathikon("queues", "set", self.name, "--waiting-max", "1")
        self.send("a")
        self.assertEqual(self.rejects("ServiceUnavailable", self.send, "b").status, 503)

    # ---- Batches ----

    def test_a_batch_is_one_command_and_keeps_its_order(self):
        self.create()
        commands = len(audit_lines('"command":"enqueue"'))
        sent = self.sqs.SendMessageBatch(QueueUrl=self.url, Entries=[{"Id": str(n), "MessageBody": str(n)} for n in range(10)])
        self.assertEqual(len(audit_lines('"command":"enqueue"')), commands + 1)
        self.assertEqual([entry["Id"] for entry in sent["Successful"]], list("0123456789"))
        messages = self.receive(MaxNumberOfMessages=10)
        self.assertEqual([message["Body"] for message in messages], list("0123456789"))

        entries = [{"Id": message["Body"], "ReceiptHandle": message["ReceiptHandle"]} for message in messages]
        entries[0]["ReceiptHandle"] = "wrong"
        changed = self.sqs.ChangeMessageVisibilityBatch(QueueUrl=self.url, Entries=[{**e, "VisibilityTimeout": 0} for e in entries[:4]])
        self.assertEqual((len(changed["Successful"]), self.counts()), (3, [3, 7, 0]))
        deleted = self.sqs.DeleteMessageBatch(QueueUrl=self.url, Entries=entries)
        self.assertEqual([(entry["Id"], entry["Code"]) for entry in deleted["Failed"]], [("0", "ReceiptHandleIsInvalid")])
        self.assertEqual((len(deleted["Successful"]), self.counts()), (9, [0, 1, 0]))

    def test_a_bad_entry_fails_alone_and_a_bad_batch_stores_nothing(self):
        self.create()

        def send(ids, body="x"):
            return self.sqs.SendMessageBatch(QueueUrl=self.url, Entries=[{"Id": name, "MessageBody": body} for name in ids])

        self.rejects("EmptyBatchRequest", send, "")
        self.rejects("TooManyEntriesInBatchRequest", send, "0123456789a")
        self.rejects("BatchEntryIdsNotDistinct", send, "aba")
        self.rejects("InvalidBatchEntryId", send, ["a" * 81])
        self.rejects("BatchRequestTooLong", send, "ab", "x" * (MIB // 2 + 1))
        self.assertEqual((list(send("a", "\0")), self.counts()), (["Failed"], [0, 0, 0]))
        self.assertEqual(list(send(["a" * 80, "b"], "x" * (MIB // 2))), ["Successful"])
        mixed = self.sqs.SendMessageBatch(QueueUrl=self.url, Entries=[{"Id": "a", "MessageBody": "\1"}, {"Id": "b", "MessageBody": "b"}])
        self.assertEqual((mixed["Failed"][0]["Code"], mixed["Successful"][0]["Id"]), ("InvalidMessageContents", "b"))

    # ---- FIFO queues, fair queues and dead letters ----

    def test_a_fifo_queue_keeps_the_order_of_a_group_and_deduplicates(self):
        self.create(".fifo", **FIFO)
        sent = [self.send(body, MessageGroupId=body[0]) for body in ("a1", "a2", "b1", "a1")]
        self.assertEqual(sent[0], sent[3])
        self.assertLess(sent[0]["SequenceNumber"], sent[1]["SequenceNumber"])
        a1, b1 = self.receive(MaxNumberOfMessages=10, AttributeNames=["All"])
        self.assertEqual((a1["Body"], b1["Body"], self.receive()), ("a1", "b1", []))
        self.assertEqual([a1["Attributes"][name] for name in ("SequenceNumber", "MessageGroupId", "MessageDeduplicationId")],
                         [sent[0]["SequenceNumber"], "a", hashlib.sha256(b"a1").hexdigest()])
        self.hide(a1, 0)
        self.rejects("InvalidParameterValue", self.delete, a1)
        [again] = self.receive(MaxNumberOfMessages=10)
        self.delete(again)
        self.assertEqual((again["Body"], self.receive()[0]["Body"]), ("a1", "a2"))
        self.assertEqual(self.send("a1", MessageGroupId="c")["MessageId"], sent[0]["MessageId"])
        self.sqs.PurgeQueue(QueueUrl=self.url)
        self.assertNotEqual(self.send("a1", MessageGroupId="c")["MessageId"], sent[0]["MessageId"])
        self.sqs.SetQueueAttributes(QueueUrl=self.url, Attributes={"DeduplicationScope": "messageGroup"})
        self.assertNotEqual(*(self.send("x", MessageGroupId=group)["MessageId"] for group in "de"))
        self.rejects("MissingParameter", self.send, "a")

    def test_groups_of_a_standard_queue_take_turns(self):
        self.create()
        for body in ("a1", "a2", "a3", "b1"):
            self.send(body, MessageGroupId=body[0])
        self.assertEqual([message["Body"] for message in self.receive(MaxNumberOfMessages=10)], ["a1", "b1", "a2", "a3"])

    def test_a_message_moves_to_the_dead_letter_queue_and_back(self):
        dead = self.create("-dead")
        policy = {"deadLetterTargetArn": self.attributes("QueueArn")["QueueArn"], "maxReceiveCount": 2}
        source = self.create(RedrivePolicy=json.dumps(policy))
        self.assertEqual(json.loads(self.attributes("RedrivePolicy")["RedrivePolicy"]), policy)
        self.assertEqual(self.sqs.ListDeadLetterSourceQueues(QueueUrl=dead), {"queueUrls": [source]})
        self.send("poison")
        self.assertEqual([len(self.receive(VisibilityTimeout=0)) for _ in range(3)], [1, 1, 0])
        self.url = dead
        [message] = self.receive(AttributeNames=["DeadLetterQueueSourceArn"], VisibilityTimeout=0)
        self.assertEqual(message["Attributes"], {"DeadLetterQueueSourceArn": f"arn:aws:sqs:eu-west-1:000000000000:{self.name}"})
        kathikon("queues", "redrive", self.name + "-dead")
        self.url = source
        self.assertEqual(self.receive(AttributeNames=["All"])[0]["Attributes"]["ApproximateReceiveCount"], "1")
        self.sqs.SetQueueAttributes(QueueUrl=source, Attributes={"RedrivePolicy": ""})
        self.assertEqual(self.attributes("RedrivePolicy"), {})
        policy["deadLetterTargetArn"] += "-missing"
        self.rejects("InvalidParameterValue", self.sqs.SetQueueAttributes, QueueUrl=source, Attributes={"RedrivePolicy": json.dumps(policy)})

    # ---- Queues ----

    def test_a_redrive_policy_keeps_its_arn_until_an_operator_changes_the_rule(self):
        self.create("-dead")
        policy = {"deadLetterTargetArn": f"arn:aws-cn:sqs:cn-north-1:123456789012:{self.name}-dead", "maxReceiveCount": 2}
        self.sqs.TagQueue(QueueUrl=self.create(RedrivePolicy=json.dumps(policy)), Tags={"a": "b"})
        self.assertEqual(json.loads(self.attributes("RedrivePolicy")["RedrivePolicy"]), policy)
        kathikon("queues", "set", self.name, "--dead-letter-queue", "other", "--dead-letter-after", "3")
        self.assertIn(':000000000000:other"', self.attributes("RedrivePolicy")["RedrivePolicy"])

    def test_an_allow_policy_is_returned_as_set_and_limits_the_source_queues(self):
        arn = "arn:aws:sqs:us-east-1:000000000000:" + self.name
        redrive = json.dumps({"deadLetterTargetArn": arn + "-dead", "maxReceiveCount": 1})
        dead = self.create("-dead")
        for permission, arns, allowed in (("denyAll", None, ""), ("byQueue", [arn + "a"], "a"), ("allowAll", None, "ab")):
            policy = json.dumps({"redrivePermission": permission, "sourceQueueArns": arns})
            self.rejects("QueueAlreadyExists", self.create, suffix="-dead", RedriveAllowPolicy=policy)
            self.sqs.SetQueueAttributes(QueueUrl=dead, Attributes={"RedriveAllowPolicy": policy})
            self.create("-dead", RedriveAllowPolicy=policy.replace(" ", ""))
            self.assertEqual(self.attributes("RedriveAllowPolicy"), {"RedriveAllowPolicy": policy})
            for suffix in "ab":
                if suffix in allowed:
                    self.create(suffix, RedrivePolicy=redrive)
                else:
                    self.rejects("InvalidParameterValue", self.create, suffix=suffix, RedrivePolicy=redrive)

    def test_encryption_is_rejected_unless_the_operator_has_declared_it(self):
        self.assertIn("disks_encrypted", self.rejects("InvalidAttributeValue", self.create, SqsManagedSseEnabled="true").message)

    def test_tags_that_are_too_large_together_are_rejected_with_the_limit(self):
        tags = {str(number) + "\U0001f600" * 120: "\U0001f600" * 256 for number in range(50)}
        self.assertIn("32768", self.rejects("InvalidParameterValue", self.sqs.TagQueue, QueueUrl=self.create(), Tags=tags).message)

    def test_creating_a_queue_again_succeeds_only_with_the_same_attributes(self):
        self.assertEqual(self.create(VisibilityTimeout="7"), f"{ENDPOINT}/000000000000/{self.name}")
        self.assertEqual({self.create(), self.create(VisibilityTimeout="7", DelaySeconds="0")}, {self.url})
        self.rejects("QueueAlreadyExists", self.create, VisibilityTimeout="8")
        self.rejects("InvalidParameterValue", self.create, ".fifo")
        self.rejects("InvalidParameterValue", self.create, "x" * 68)
        behind_proxy = Client(self.protocol, headers={"X-Forwarded-Proto": "https"})
        self.assertEqual(behind_proxy.GetQueueUrl(QueueName=self.name)["QueueUrl"], self.url.replace("http:", "https:"))

    def test_creating_a_queue_again_does_not_ignore_new_tags(self):
        for tags in ({"a": "1", "b": "2"}, {"b": "2", "a": "1"}, {}):
            self.sqs.CreateQueue(QueueName=self.name, tags=tags)
        for tags in ({"a": "2"}, {"c": ""}):
            self.rejects("QueueAlreadyExists", self.sqs.CreateQueue, QueueName=self.name, tags=tags)

    def test_a_changed_attribute_applies_at_once(self):
        self.create()
        self.send("x" * 1025)
        self.sqs.SetQueueAttributes(QueueUrl=self.url, Attributes={"MaximumMessageSize": "1024"})
        self.rejects("InvalidParameterValue", self.send, "x" * 1025)
        self.assertEqual(self.attributes("MaximumMessageSize", "DelaySeconds"), {"MaximumMessageSize": "1024", "DelaySeconds": "0"})
        self.rejects("InvalidAttributeName", self.attributes, "Color")

    def test_concurrent_changes_of_tags_are_all_kept(self):
        self.url = self.sqs.CreateQueue(QueueName=self.name, tags={"<first> \"tag\"": "&", "gone": ""})["QueueUrl"]
        tags = {f"key{n}": str(n) for n in range(8)}
        for call in [self.sqs.start(*self.sqs.prepare("TagQueue", {"QueueUrl": self.url, "Tags": {k: v}})) for k, v in tags.items()]:
            self.sqs.finish(call)
        self.sqs.UntagQueue(QueueUrl=self.url, TagKeys=["gone", "absent"])
        self.assertEqual(self.sqs.ListQueueTags(QueueUrl=self.url)["Tags"], {"<first> \"tag\"": "&", **tags})

    def test_a_list_has_pages_and_omits_names_that_sqs_does_not_allow(self):
        urls = [self.create(suffix) for suffix in ("", "a", "b")]
        kathikon("enqueue", "task", "--queue", self.name + ".native")
        self.assertEqual(self.sqs.ListQueues(QueueNamePrefix=self.name), {"QueueUrls": urls})
        first = self.sqs.ListQueues(QueueNamePrefix=self.name, MaxResults=2)
        second = self.sqs.ListQueues(QueueNamePrefix=self.name, MaxResults=1, NextToken=first["NextToken"])
        self.assertEqual((first["QueueUrls"], second), (urls[:2], {"QueueUrls": urls[2:]}))
        self.assertEqual(self.sqs.ListQueues(QueueNamePrefix="no such name"), {})

    def test_a_purge_and_a_delete_take_messages_in_every_state(self):
        for action in (self.sqs.PurgeQueue, self.sqs.DeleteQueue):
            self.create()
            self.assertEqual(self.counts(), [0, 0, 0])
            for delay in (0, 0, 0, 900):
                self.send("a", DelaySeconds=delay)
            held, returned = self.receive(MaxNumberOfMessages=2)
            self.hide(returned, 0)
            action(QueueUrl=self.url)
        self.rejects("NonExistentQueue", self.send, "a")
        self.rejects("NonExistentQueue", self.delete, held)
        self.rejects("NonExistentQueue", self.sqs.GetQueueUrl, QueueName=self.name)

    def test_a_purge_delivers_no_blocked_message(self):
        self.create(".fifo", **FIFO)
        for body in ("deposit", "withdrawal"):
            self.send(body, MessageGroupId="account")
        self.receive(VisibilityTimeout=3600)
        waiting = self.sqs.start(*self.sqs.prepare("ReceiveMessage", {"QueueUrl": self.url, "WaitTimeSeconds": 20}))
        self.assertEqual(self.counts(), [1, 1, 0])
        self.sqs.PurgeQueue(QueueUrl=self.url)
        self.send("later", MessageGroupId="other")  # Ends the wait.
        self.assertNotIn("withdrawal", [message["Body"] for message in self.sqs.finish(waiting, "ReceiveMessage").get("Messages", [])])

    def test_a_purge_and_a_delete_continue_after_their_client_disconnects(self):
        for action, is_done in (("PurgeQueue", lambda: self.counts() == [0, 0, 0]),
                                ("DeleteQueue", lambda: self.sqs.ListQueues(QueueNamePrefix=self.name) == {})):
            self.name += action  # The purge of the previous queue may still be running.
            self.create()
            jobs = (json.dumps({"worker": "a", "queue": self.name}) + "\n").encode() * 5000
            with urllib.request.urlopen(urllib.request.Request(ENDPOINT + "/v1/jobs", jobs, {"Content-Type": "application/x-ndjson"})) as sent:
                sent.read()
            self.assertEqual(self.counts(), [5000, 0, 0])
            started = len(audit_lines(self.name))
            connection = self.sqs.start(*self.sqs.prepare(action, {"QueueUrl": self.url}))
            eventually(lambda started=started: len(audit_lines(self.name)) > started, pause_s=0.001)
            connection.close()
            eventually(is_done)

    def test_a_native_queue_serves_its_jobs_and_keeps_its_settings(self):
        kathikon("queues", "set", self.name, "--max-attempts", "3")
        kathikon("enqueue", "mail.send", "--args", '{"to":"ada"}', "--queue", self.name)
        self.create(VisibilityTimeout="77")
        [message] = self.receive(MessageAttributeNames=["All"])
        self.assertEqual((message["Body"], message["MessageAttributes"]), ('{"to":"ada"}', {"kathikon.worker": text("mail.send")}))
        self.assertEqual(json.loads(kathikon("--json", "show", self.send("a")["MessageId"]))["max_attempts"], 3)

    def test_the_cli_sets_the_visibility_timeout_as_the_api_does(self):
        def describe(suffix):
            self.url = f"{ENDPOINT}/000000000000/{self.name}{suffix}"
            values = json.loads(kathikon("--json", "queues", "show", self.name + suffix))
            settings = [values[key] for key in ("max_attempts", "backoff", "completed_ms", "cancelled_ms", "rate_count")]
            attributes = self.attributes("VisibilityTimeout", "MessageRetentionPeriod")
            return settings, attributes, self.sqs.ListQueueTags(QueueUrl=self.url).get("Tags")

        for kind, prepare in {
            "new": lambda name: None,
            "unused": lambda name: kathikon("queues", "set", name, "--rate", "5/s", "--max-attempts", "3"),
            "native": lambda name: kathikon("enqueue", "task", "--queue", name),
            "sqs": lambda name: self.sqs.CreateQueue(QueueName=name, Attributes={"MessageRetentionPeriod": "600"}, tags={"a": "b"}),
        }.items():
            name = self.name + kind
            prepare(name)
            prepare(name + "-cli")
            if kind in ("new", "unused"):
                self.create(kind, VisibilityTimeout="3600")
            else:
                self.sqs.SetQueueAttributes(QueueUrl=f"{ENDPOINT}/000000000000/{name}", Attributes={"VisibilityTimeout": "3600"})
            kathikon("queues", "set", name + "-cli", "--visibility-timeout", "1h")
            self.assertEqual(describe(kind + "-cli"), describe(kind), kind)

    # ---- Requests ----

    def test_unsupported_requests_are_rejected_and_counted(self):
        sample = 'sqs_requests_total{action="unknown",code="InvalidAction"}'
        before = metric(sample)
        self.rejects("InvalidAction", self.sqs.CreateTopic)
        self.assertEqual(metric(sample), before + 1)
        self.assertIn("kathikon user set", self.rejects("UnsupportedOperation", self.sqs.AddPermission).message)
        self.rejects("MissingParameter", self.sqs.SendMessage, MessageBody="a")
        self.assertIn("<\ufffd>", self.rejects("NonExistentQueue", self.sqs.GetQueueUrl, QueueName="<\1>").message.replace("\1", "\ufffd"))
        self.create()
        for member, value in (("MaxNumberOfMessages", 0), ("MaxNumberOfMessages", 11), ("WaitTimeSeconds", 21), ("VisibilityTimeout", -1)):
            self.rejects("InvalidParameterValue", self.receive, **{member: value})

    def test_an_oversized_request_is_rejected_before_its_body_arrives(self):
        headers, _ = self.sqs.prepare("SendMessage", {})
        request = self.sqs.start({**headers, "Content-Length": str(8 * MIB + 1), "Expect": "100-continue"}, None)
        self.assertIn(str(MIB), self.rejects("InvalidParameterValue", self.sqs.finish, request).message)

    def test_a_web_page_cannot_purge_a_queue(self):
        self.create()
        self.send("kept")
        headers, body = self.sqs.prepare("PurgeQueue", {"QueueUrl": self.url})
        for browser in ({"Origin": "https://evil.example"}, {"Sec-Fetch-Site": "cross-site"}, {"Host": "evil.example"}):
            self.rejects("AccessDenied", self.sqs.finish, self.sqs.start({**headers, **browser}, body))
        path = f"/000000000000/{self.name}?Action=PurgeQueue"
        self.rejects("UnsupportedOperation", self.sqs.finish, self.sqs.start(headers, None, "GET", path))
        self.assertEqual(self.counts(), [1, 0, 0])


class Query(Json):
    protocol = "query"
