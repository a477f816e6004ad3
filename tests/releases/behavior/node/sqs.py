"""Combines SQS queues and consumers with dead-letter queues and native workers."""
import itertools
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

from node import DAY_MS, Node, Results, conclusive, new_queue, wait_for
from responses import values

VARYING = re.compile(r"(Timestamp|MessageId|ReceiptHandle|SequenceNumber|\.[Mm]essage)$")
# A cluster without users accepts any signature.
HEADERS = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Date": "20260101T000000Z",
           "Authorization": "AWS4-HMAC-SHA256 Credential=any/20260101/us-east-1/sqs/aws4_request, SignedHeaders=host, Signature=" + "0" * 64}


class Queue:
    def __init__(self, node, kind, name=None, **attributes):
        self.node, self.name, self.address, self.group = node, name or new_queue(), {}, {}
        if kind == "FIFO":
            self.name += ".fifo"
            self.group = {"MessageGroupId": "tenant"}
            attributes.update(FifoQueue="true", ContentBasedDeduplication="true")
        if kind != "existing":
            self.request("CreateQueue", QueueName=self.name, Attributes={"VisibilityTimeout": "3600", **attributes})
        self.address = self.request("GetQueueUrl", QueueName=self.name)[1]

    def request(self, action, **members):
        return self.node.request("POST", "/", {**self.address, **members}, {**HEADERS, "X-Amz-Target": f"AmazonSQS.{action}"})

    def status(self, action, **members):
        status, body = self.request(action, **members)
        return f"{status} {body['__type'].partition('#')[2]}" if status >= 400 else str(status)

    def send(self, *bodies, **members):
        entries = [{"Id": str(index), "MessageBody": body, **self.group, **members} for index, body in enumerate(bodies)]
        return self.request("SendMessageBatch", Entries=entries)[1]

    def receive(self, count=1):
        body = self.request("ReceiveMessage", MaxNumberOfMessages=count, AttributeNames=["All"], MessageAttributeNames=["All"])[1]
        return body.get("Messages", [])

    def counts(self):
        attributes = self.request("GetQueueAttributes", AttributeNames=["All"])[1]["Attributes"]
        return "{ApproximateNumberOfMessages} visible, {ApproximateNumberOfMessagesNotVisible} in flight".format(**attributes)

    def deliveries(self):
        """Receives the visible messages, and returns their bodies and receive counts."""
        return [(message["Body"], int(message["Attributes"]["ApproximateReceiveCount"])) for message in self.receive(10)]


def messages(node, kind):
    queue = Queue(node, kind, "orders")
    attributes = {"n": {"DataType": "Number", "StringValue": "1.50"}, "b": {"DataType": "Binary", "BinaryValue": "/wA="}}
    yield from values("send with a duplicate and an invalid body", queue.send("Zoë", "Zoë", "\0", MessageAttributes=attributes), VARYING)
    node.enqueue(queue.name, "native", args={"n": 1})
    yield from values("receive with a native job", queue.receive(10), VARYING)
    yield from values("attributes", queue.request("GetQueueAttributes", AttributeNames=["All"])[1], VARYING)
    yield "send with a delay", queue.status("SendMessage", MessageBody="x", DelaySeconds=900, **queue.group)
    yield "send without a group", queue.status("SendMessage", MessageBody="x")
    yield "invalid receipt handle", queue.status("DeleteMessage", ReceiptHandle="x")
    yield "delete a queue with messages", f"{queue.status('DeleteQueue')}; {node.counts(queue.name)}; {queue.status('GetQueueAttributes')}"


def consumers(node, kind):
    for receives_max, action in itertools.product((1, 2), ("delete", "extend", "return", "purge")):
        dead = Queue(node, kind)
        arn = dead.request("GetQueueAttributes", AttributeNames=["QueueArn"])[1]["Attributes"]["QueueArn"]
        queue = Queue(node, kind, RedrivePolicy=json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": receives_max}))
        queue.send("first", "second")
        handle = queue.receive()[0]["ReceiptHandle"]
        if action == "delete":
            status = queue.status("DeleteMessage", ReceiptHandle=handle)
        elif action == "purge":
            status = queue.status("PurgeQueue")
        else:
            status = queue.status("ChangeMessageVisibility", ReceiptHandle=handle, VisibilityTimeout=7200 if action == "extend" else 0)
        node.wait_for_tick()
        name = f"maxReceiveCount {receives_max}, {action}"
        yield name, f"{status}; {queue.counts()}; dead letters {dead.counts()}"
        yield f"{name}, redrive", f"exit {node.cli(f'queues redrive {dead.name} --yes').returncode}; receives {queue.deliveries()}"
        yield f"{name}, old receipt handle", f"{queue.status('DeleteMessage', ReceiptHandle=handle)}; {node.counts(queue.name)}"


def backoffs(node, kind):
    queue = Queue(node, kind)
    queue.send("first")
    before = node.call("GET", "/v1/cluster")["failed_total"]
    queue.request("ChangeMessageVisibility", ReceiptHandle=queue.receive()[0]["ReceiptHandle"], VisibilityTimeout=1)
    wait_for(lambda: queue.counts() == "1 visible, 0 in flight")
    node.wait_for_tick()
    yield "a consumer backs off", f"failures {node.call('GET', '/v1/cluster')['failed_total'] - before}"
    job, = node.claim(queue.name)
    due = node.call("POST", f"/v1/jobs/{job['id']}/fail", token=job["token"], reason="x")["available_at_ms"]
    failed = max(error["at_ms"] for error in node.call("GET", f"/v1/jobs/{job['id']}")["errors"])
    yield "a native worker fails", "retried after a backoff" if due - failed > 100 else "retried at once"


def retention(node, kind):
    queue = Queue(node, kind)
    queue.send("first")
    queue.request("SetQueueAttributes", Attributes={"MessageRetentionPeriod": str(14 * DAY_MS // 1000)})
    job = node.call("GET", f"/v1/jobs/{node.claim(queue.name)[0]['id']}")
    yield "send, raise the retention period", f"expires in {round((job['expires_at_ms'] - time.time() * 1000) / DAY_MS)} days"


def receive_limits(node: Node) -> Results:
    for rule, limit in (("default attempts", {}), ("3 attempts", {"max_attempts": 3})):
        name = new_queue()
        node.call("PATCH", f"/v1/queues/{name}", backoff="fixed", backoff_base_ms=1, **limit)
        queue, receives = Queue(node, "existing", name), 0
        queue.send("first")
        while receives < 21 and (received := queue.receive()):
            receives += 1
            queue.request("ChangeMessageVisibility", ReceiptHandle=received[0]["ReceiptHandle"], VisibilityTimeout=0)
            node.wait_for_tick()
        yield f"native queue with {rule}, keep returning a message", f"{receives} receives; {queue.counts()}"


def move_during_deletion(node: Node, scale: int) -> str | None:
    """Moves a job into a queue after its deletion has begun. Returns None if the deletion had already finished."""
    queue = Queue(node, "standard")
    job_id, deleted_first = node.enqueue(new_queue()), node.enqueue(queue.name, schedule_in_ms=DAY_MS)
    for _ in range(2 * scale):
        node.call("POST", "/v1/jobs/enqueue", jobs=[{"worker": "task", "queue": queue.name}] * 1000)
    with ThreadPoolExecutor() as threads:
        deletion = threads.submit(queue.status, "DeleteQueue")
        while node.state(deleted_first) != "gone" and not deletion.done():
            pass
        status = node.status("PATCH", f"/v1/jobs/{job_id}", queue=queue.name)
    if deletion.result() != "200" or node.counts(queue.name) != "no jobs":
        return None
    return f"{status}; the job is {node.state(job_id)}"


def observe(node):
    for kind, part in itertools.product(("standard", "FIFO"), (messages, consumers, backoffs, retention)):
        for combination, result in part(node, kind):
            yield f"{kind}, {combination}", result
    yield from receive_limits(node)
    yield "move a job into a queue during DeleteQueue", conclusive(move_during_deletion, node)
