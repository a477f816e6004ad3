"""A minimal SQS client for both protocols, which can also send invalid requests. botocore signs the requests, and expat parses the XML."""
import http.client
import json
import os
import subprocess
import time
import uuid
from urllib.parse import urlencode, urlsplit
from xml.etree import ElementTree

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

assert os.environ.get("SQS_ISOLATED"), "run this through one of the test scripts"
ENDPOINT = os.environ["SQS_ENDPOINT"]
HANG_S = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
FORM = "application/x-www-form-urlencoded; charset=utf-8"
# The JSON member, and its element in the Query protocol. A map also has the element of its keys.
MAPS = {"Attributes": ("Attribute", "Name"), "MessageAttributes": ("MessageAttribute", "Name"), "Tags": ("Tag", "Key"),
        "MessageSystemAttributes": ("MessageSystemAttribute", "Name")}
LISTS = {"Message": "Messages", "BatchResultErrorEntry": "Failed", "ListMessageMoveTasksResultEntry": "Results"}


class SqsError(Exception):
    def __init__(self, status, code, message):
        super().__init__(status, code, message)
        self.status, self.code, self.message = status, code.removeprefix("AWS.SimpleQueueService."), message


def flatten(action, prefix, members):
    for name, value in members.items():
        if isinstance(value, dict):
            element, key_element = MAPS[name[0].upper() + name[1:]]
            for number, (key, item) in enumerate(value.items(), 1):
                yield f"{prefix}{element}.{number}.{key_element}", key
                at = f"{prefix}{element}.{number}.Value"
                yield from flatten(action, at + ".", item) if isinstance(item, dict) else [(at, item)]
        elif isinstance(value, list):
            element = action + "RequestEntry" if name == "Entries" else name[:-1]
            for number, item in enumerate(value, 1):
                at = f"{prefix}{element}.{number}"
                yield from flatten(action, at + ".", item) if isinstance(item, dict) else [(at, item)]
        else:
            yield prefix + name, value


def from_xml(element, action):
    if len(element) == 0 and not element.tag.endswith("Result"):
        return element.text or ""
    lists = {action + "ResultEntry": "Successful", **LISTS}
    lists.update({"ListQueues": {"QueueUrl": "QueueUrls"}, "ListDeadLetterSourceQueues": {"QueueUrl": "queueUrls"}}.get(action, {}))
    if element.tag.endswith(("Error", "ErrorEntry")):
        lists = {}
    maps = {tag: (member, key) for member, (tag, key) in MAPS.items()}
    members = {}
    for child in element:
        tag, value = child.tag.partition("}")[2], from_xml(child, action)
        if tag in lists:
            members.setdefault(lists[tag], []).append(value)
        elif tag in maps:
            members.setdefault(maps[tag][0], {})[value[maps[tag][1]]] = value["Value"]
        else:
            members[tag] = value
    return members


class Client:
    """Calls an action as a method, such as client.SendMessage(QueueUrl=..., MessageBody=...)."""

    def __init__(self, protocol, key="dummy", secret="dummy", headers=None, service="sqs", endpoint=ENDPOINT):
        self.protocol, self.headers, self.endpoint = protocol, headers or {}, endpoint
        self.signer = SigV4Auth(Credentials(key, secret), service, "eu-west-1")

    def prepare(self, action, members, path="/"):
        if self.protocol == "json":
            headers, body = {"X-Amz-Target": "AmazonSQS." + action, "Content-Type": "application/x-amz-json-1.0"}, json.dumps(members)
        else:
            # The parameters are sorted as text, as some SDKs do, which puts the tenth entry before the second.
            headers, body = {"Content-Type": FORM}, urlencode(sorted([("Action", action), *flatten(action, "", members)]))
        request = AWSRequest("POST", self.endpoint + path, {**headers, **self.headers}, body.encode())
        self.signer.add_auth(request)
        return dict(request.headers), request.body

    def start(self, headers, body, method="POST", path="/"):
        connection = http.client.HTTPConnection(urlsplit(self.endpoint).netloc, timeout=HANG_S)
        connection.request(method, path, body, headers)
        return connection

    def finish(self, connection, action=""):
        response = connection.getresponse()
        body = response.read()
        connection.close()
        uuid.UUID(response.headers["x-amzn-RequestId"])
        if self.protocol == "json":
            if response.status == 200:
                return json.loads(body)
            raise SqsError(response.status, response.headers["x-amzn-query-error"].split(";")[0], json.loads(body)["message"])
        result = from_xml(ElementTree.fromstring(body)[0], action)
        if response.status == 200:
            return result
        raise SqsError(response.status, result["Code"], result["Message"])

    def __getattr__(self, action):
        return lambda **members: self.finish(self.start(*self.prepare(action, members)), action)


def kathikon(*arguments, token=None):
    """Runs the CLI and returns its output."""
    environment = {**os.environ, "KATHIKON_TOKEN": token} if token else None
    return subprocess.run(["kathikon", *arguments], env=environment, check=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True).stdout.strip()


def audit_lines(text):
    with open(os.environ["AUDIT_LOG"]) as log:
        return [json.loads(line) for line in log if text in line]


def eventually(probe, pause_s=0.05):
    """Returns the first true result of probe()."""
    deadline = time.monotonic() + HANG_S
    while not (result := probe()):
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(pause_s)
    return result
