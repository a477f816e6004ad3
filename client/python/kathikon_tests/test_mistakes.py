"""Tests that the errors for common mistakes lead to their causes."""
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from dataclasses import asdict
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from uuid import uuid4

from kathikon import Client, JobFailed, NewJob, Unavailable, task
from kathikon._producer.task import tasks
from kathikon.testing import node, recorded

FAILING_TASKS = """from kathikon import task
@task("plain")
def plain(): raise KeyError("plain")
@task("awaited")
async def awaited(): raise KeyError("awaited")
"""


def send(to):
    pass


class MistakesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.url = cls.enterClassContext(node())
        cls.client = cls.enterClassContext(Client())
        cls.enterClassContext(mock.patch.dict(tasks))
        cls.mail = task("mistakes.mail", queue="unserved")(send)

    def test_a_type_error_names_the_argument_or_the_replacement(self):
        mail, client = self.mail, self.client
        for call, pattern in [
            (lambda: mail.enqueue([uuid4()]), "^Object of type UUID is not JSON serializable, in the argument 'to' .*pydantic=True"),
            (lambda: mail.enqueue(float("inf")), "in the argument 'to' of task mistakes.mail$"),
            (lambda: mail.enqueue(too=1), "^missing a required argument: 'to'; task mistakes.mail has no parameter 'too'"),
            (lambda: asdict(mail.enqueue(1)), r"^cannot pickle .*job\.to_dict\(\)"),
            (lambda: client.batch(mail.job({1})), "in the argument 'to' of task mistakes.mail"),
            (lambda: mail.options(group=uuid4()).enqueue(1), "in the option 'group'"),
            (lambda: mail.options(tags=7).enqueue(1), "^tags: "),
            (lambda: client.enqueue_many(mail.job(1)), "^jobs: "),
            (lambda: client.get(uuid4()), "^id: "),
            (lambda: Client(token=b"kth_secret"), "^token: expected a string, not a value of type bytes$"),
            (lambda: task(send), r'replace the bare @task with @task\("send"\)'),
            (lambda: task("slow", timeout=5), "time_limit="),
            (lambda: mail.enqueue(1, delay=5), r"job options go in \.options"),
        ]:
            with self.subTest(pattern), self.assertRaisesRegex(TypeError, pattern):
                call()

    def test_an_attribute_error_keeps_its_class_and_names_the_argument(self):
        mail, client = self.mail, self.client
        for call, pattern in [
            (lambda: mail.options(key=7).enqueue(1), "^key: expected a string"),
            (lambda: mail.options(after=[7]).enqueue(1), "^after: "),
            (lambda: client.enqueue(mail), "^job: expected a NewJob"),
            (lambda: client.batch().enqueue(mail), "^job: "),
            (lambda: client.batch(then=mail), "^then: "),
            (lambda: Client([self.url]), "^url: "),
            (lambda: mail.delay(1), r"use \.enqueue"),
        ]:
            with self.subTest(pattern), self.assertRaisesRegex(AttributeError, pattern):
                call()

    def test_a_recorded_job_can_be_copied(self):
        with recorded():
            self.assertEqual(asdict(Client().enqueue(NewJob("copied", {})))["outcome"], "new")

    def test_a_missing_or_old_pydantic_is_explained(self):
        for module, pattern in (None, "cannot be imported"), (SimpleNamespace(VERSION="2.9.2"), "not 2.9.2"):
            with mock.patch.dict(sys.modules, pydantic=module), self.assertRaisesRegex(ImportError, f"{pattern}; run: pip install"):
                task("mistakes.typed", pydantic=True)(send)

    def test_a_wait_that_times_out_names_its_cause_without_another_request(self):
        job, batch = self.client.enqueue(self.mail.job(1)), self.client.batch()
        self.assertEqual(repr(batch), f"Batch(id='{batch.id}', job_id=None)")
        self.assertRaisesRegex(TimeoutError, f"it is available; see `kathikon show {job.id}`$", job.result, 0)
        self.assertRaisesRegex(TimeoutError, f"completed; see `kathikon batch show {batch.id}`$", batch.wait, 0)
        record = {"state": "retryable", "errors": [{"reason": "old"}, {"reason": "busy\n  mail.py:1"}]}
        with mock.patch.object(self.client.transport, "ask", return_value=record) as ask:
            self.assertRaisesRegex(TimeoutError, "it is retryable; last error: busy$", job.result, 0)
        self.assertEqual(ask.call_count, 1)

    def test_a_node_that_never_answers_suggests_the_access_token(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            client = Client(f"127.0.0.1:{silent.getsockname()[1]}", timeout=0.5 * int(os.environ.get("KTH_TIME_FACTOR", "1")))
            self.assertRaisesRegex(Unavailable, "the access token may be missing or wrong$", client.get, "a")

    def test_the_worker_command_points_to_the_code_of_the_application(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        Path(directory, "failing.py").write_text(FAILING_TASKS)
        command = [sys.executable, "-B", "-m", "kathikon", "--url", self.url]
        options = {"cwd": directory, "stderr": subprocess.PIPE, "text": True, "env": {**os.environ, "KATHIKON_DEPLOY_WAIT_MS": "0"}}
        self.assertRegex(subprocess.run([*command, "./failing.py"], **options).stderr, "import name, such as failing$")
        Path(directory, "broken.py").write_text("import absent")
        self.assertRegex(subprocess.run([*command, "broken"], **options).stderr, r'^Traceback .*\n  File ".*broken.py", line 1')
        with subprocess.Popen([*command, "failing"], **options) as worker:
            try:
                for name, args in ("plain", {}), ("awaited", {}), ("plain", {"typo": 1}):
                    self.assertRaises(JobFailed, self.client.enqueue(NewJob(name, args).with_options(max_attempts=1)).result, 300)
            finally:
                worker.terminate()
            log = worker.stderr.read()
        frames = [line.rpartition("/")[2] for line in log.splitlines() if line.startswith("  File ")]
        self.assertEqual(frames, ['failing.py", line 3, in plain', 'failing.py", line 5, in awaited'])
        self.assertIn("unexpected keyword argument 'typo'", log)
