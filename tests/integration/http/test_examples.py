"""Runs each operation's example from the OpenAPI document with curl."""
import json
import os
import re
import subprocess
import types
import urllib.parse
import uuid

from api import ADDRESS, HANG_S, ApiTest, document, get, post, send
from users.accounts import hash_of, new_token

# What the examples name, and tests have others for.
JOB = "7f2c4acf5e77819aa5e025f250779b6a"
SESSION = "0a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c"
BATCH = "5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c"
NEW = "1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e"
TOKEN = "48211"
NODE = "127.0.0.1:7702"
ACCESS_TOKEN = "kth_000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
HASH = "3cf2af6792d3f193a23b04f66d59a329f5e1b3aef37f6e2dd9994d94297e7859"

QUEUES = ("mail", "urgent", "reports")
WORK = ("complete", "fail", "snooze", "release", "extend", "progress")
# In which state an operation wants the job; available, if it is not here.
STATES = {
    **{verb + "Job": "executing" for verb in WORK}, **{verb + "Jobs": "executing" for verb in WORK},
    **dict.fromkeys(("rerunJob", "rerunJobs", "deleteJob", "deleteJobs"), "completed"),
    **dict.fromkeys(("retryJob", "retryJobs"), "cancelled"),
    "saveCheckpoint": "executing", "showCheckpoint": "executing",
    "listErrors": "discarded", "heartbeat": "executing", "makeJobs": "none", "deleteQueue": "none",
}
# What there is before each example.
SETTING = (
    ("PUT", "/v1/sessions/" + SESSION, {"name": "mailer", "host": "web3", "pid": 4711}),
    ("PUT", "/v1/schedules/nightly", {"cron": "30 2 * * *", "zone": "Europe/Berlin",
                                      "job": {"worker": "report", "queue": "reports", "args": {"of": "yesterday"}}}),
    ("POST", "/v1/batches", {"id": BATCH, "note": "import of May"}),
    ("PUT", "/v1/users/anonymous", {"rights": ["cluster"]}),
    ("PUT", "/v1/users/ci", {"rights": ["enqueue:build.*"]}),
)
ADD_TOKEN = ("POST", "/v1/users/ci/tokens", {"hash": HASH})
# And what else one operation wants. Those about nodes want each other, in the order of the document.
BEFORE = {"deleteBatch": ("POST", f"/v1/batches/{BATCH}/close", None), "deleteToken": ADD_TOKEN, "login": ADD_TOKEN,
          **dict.fromkeys(("showCause", "listCauses"), ("POST", "/v1/queues/mail/pause", None))}
# Their answers have more than the example: what other tests made, or what is too long for one.
KEYS = ("showHistory", "listTasks", "listBefore", "listSessionQueues", "showUsage")  # they have the same keys, and whatever figures there are
LONGER = ("listQueues", "listSessions", "listSchedules", "listBatches", "listUsers", "listRoutes")


def empty(queue):
    """Removes all jobs of a queue, and the queue."""
    counts = get("/v1/queues/" + queue).json.get("counts")
    if counts is None:  # there is none
        return
    jobs = [job for state, count in counts.items() if count
            for job in get(f"/v1/jobs?state={state}&queue={queue}").json["jobs"]]
    for job in jobs:
        if job["state"] == "executing":
            post(f"/v1/jobs/{job['id']}/release", {"token": job["token"]})
    for verb in ("cancel", "delete"):
        post(f"/v1/jobs/{verb}", {"jobs": [{"id": job["id"]} for job in jobs]})
    send("DELETE", "/v1/queues/" + queue)


def plain(value, key=""):
    """Without ids, tokens, numbers that count up, and times."""
    if isinstance(value, dict):
        return {name: plain(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [plain(item) for item in value]
    if key in ("id", "job", "token", "seq", "number", "cursor", "revision", "session") or (re.search(r"at_ms$|^oldest", key) and value):
        return key
    return value


def shape(value):
    """The keys alone, and of what type their values are."""
    if isinstance(value, dict):
        return {name: shape(item) for name, item in value.items()}
    return [shape(item) for item in value] if isinstance(value, list) else type(value)


def swap(text, real):
    """Names what is there in place of what the examples name."""
    # This is a single pass, because a random id can contain the example's token.
    return re.sub("|".join(map(re.escape, real)), lambda match: real[match[0]], text)


def examples(content):
    """By name; an example that stands alone has none."""
    if "example" in content:
        return {"": content["example"]}
    return {name: example["value"] for name, example in content.get("examples", {}).items()}


def curl(operation, body, kind, real):
    """Sends the example of an operation, with real ids in place of those that it has."""
    path, query, options = operation.path, {}, []
    for parameter in operation.parameters:
        if "example" not in parameter:
            continue
        if parameter["in"] == "path":
            path = path.replace("{" + parameter["name"] + "}", parameter["example"])
        elif parameter["in"] == "query":
            query[parameter["name"]] = parameter["example"]
        else:
            options += ["-H", f"{parameter['name']}: {parameter['example']}"]
    if body is not None:
        text = body if isinstance(body, str) else json.dumps(body)
        options += ["-H", "Content-Type: " + kind, "--data-binary", text]
    url = f"http://{ADDRESS}{path}" + ("?" + urllib.parse.urlencode(query) if query else "")
    words = ["curl", "-sS", "-w", "\n%{http_code} %{content_type}", "-X", operation.method, *options, url]
    output = subprocess.run([swap(word, real) for word in words], check=True, stdout=subprocess.PIPE, timeout=HANG_S).stdout
    raw, _, line = output.rpartition(b"\n")
    status, kind = line.decode().split(";")[0].split()
    answer = types.SimpleNamespace(status=int(status), type=kind, raw=raw, json=raw[:1] == b"{" and json.loads(raw))
    document.check(operation.method, path, answer)
    return answer


class ExampleTest(ApiTest):
    def prepare(self, operation):
        """All that its example wants to be there; returns what stands for what the examples name."""
        real = {SESSION: uuid.uuid4().hex, NEW: uuid.uuid4().hex, BATCH: uuid.uuid4().hex, NODE: os.environ["KTH_JOINS"]}
        self.assertEqual(hash_of(ACCESS_TOKEN), HASH)
        token = real[ACCESS_TOKEN] = new_token()  # The user's deletion revokes the previous access token permanently.
        real.update({HASH: hash_of(token), HASH[:8]: hash_of(token)[:8]})
        for queue in QUEUES:
            empty(queue)
        for path in ("/v1/schedules/nightly", "/v1/users/ci"):
            send("DELETE", path)
        for method, path, body in (*SETTING, *([BEFORE[operation]] if operation in BEFORE else [])):
            answer = send(method, swap(path, real), swap(json.dumps(body), real) if body else None)
            self.assertLess(answer.status, 300, answer.raw)
        state = STATES.get(operation, "available")
        if state == "none":
            self.good(post("/v1/queues/mail/resume"))
            return real
        job = real[JOB] = self.make(worker="mail.send", queue="mail", args={"to": "you@example.org"})
        if state in ("executing", "completed", "discarded"):
            real[TOKEN] = self.claim(queues=["mail"], session=real[SESSION], number=1)[0]["token"]
        if state == "completed":
            self.good(post(f"/v1/jobs/{job}/complete", {"token": real[TOKEN]}))
        elif state == "discarded":
            failure = {"token": real[TOKEN], "reason": "SMTP: 451 try again later", "permanent": True}
            self.good(post(f"/v1/jobs/{job}/fail", failure))
        elif state == "cancelled":
            self.good(post(f"/v1/jobs/{job}/cancel"))
        return real

    def compare(self, operation, told, answer):
        if isinstance(told, str):
            self.assertIn(told.encode(), answer.raw)
        elif operation.spec["operationId"] == "showCluster":
            self.assertEqual(shape(answer.json), shape(told))
        elif operation.spec["operationId"] in KEYS:
            self.assertEqual(answer.json.keys(), told.keys())
        elif operation.spec["operationId"] in LONGER:
            (name, wanted), *_ = plain(told).items()
            for row in wanted:
                self.assertIn(row, plain(answer.json)[name])
        else:
            self.assertEqual(plain(answer.json), plain(told))

    def run_examples(self, operation):
        asked = {name: (value, kind) for kind, content in operation.bodies.items()
                 for name, value in examples(content).items()} or {"": (None, None)}
        told = {name: (int(status), value) for status, response in operation.spec["responses"].items()
                for content in response["content"].values() for name, value in examples(content).items()}
        self.assertEqual(asked.keys(), told.keys(), "an example without its answer, or none")
        for name, (body, kind) in asked.items():
            answer = curl(operation, body, kind, self.prepare(operation.spec["operationId"]))
            self.assertEqual(answer.status, told[name][0], answer.raw)
            self.compare(operation, told[name][1], answer)

    def test_each_operation_answers_its_example_as_the_document_says(self):
        for operation in document.operations:
            with self.subTest(operation.spec["operationId"]):
                self.run_examples(operation)

    def test_a_real_id_that_contains_the_example_token_stays_whole(self):
        job = "01a2e53233dd7fa0a482118c82328a38"
        self.assertEqual(swap(f"{JOB} {TOKEN}", {JOB: job, TOKEN: "7"}), f"{job} 7")
