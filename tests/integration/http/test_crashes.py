"""Tests what the API and the CLI show about jobs whose workers fail."""
import json
import os
import pathlib
import subprocess
import uuid

from api import FOREVER_MS, HOUR_MS, ApiTest, get, post, send

CRASH = "the worker's process ended"


class CrashTest(ApiTest):
    def open_session(self, process: str) -> str:
        session = uuid.uuid4().hex
        worker = {"name": "images", "host": "web-17", "pid": 1, "ttl_ms": HOUR_MS}
        self.good(send("PUT", "/v1/sessions/" + session, worker, {"Kathikon-Process": process}))
        self.addCleanup(send, "DELETE", "/v1/sessions/" + session)
        return session

    def crash(self) -> None:
        session = self.open_session("an invalid id is ignored")
        for job in self.claim(session=session, number=1, count=9, lease_ms=HOUR_MS):
            self.good(post(f"/v1/jobs/{job['id']}/fail", {"token": job["token"], "reason": CRASH, "retry_in_ms": 0}))
        self.good(send("DELETE", "/v1/sessions/" + session))

    def test_an_error_names_a_worker_that_has_gone(self) -> None:
        job = self.make(max_attempts=1)
        self.crash()
        host, _, port = os.environ["KTH_HTTP"].partition(":")
        cli = [pathlib.Path(os.environ["KTH_DAEMON"]).with_name("kathikon"), "--nodes", f"{host}:{int(port) - 80}"]
        for shown in self.show(job), self.show(job, "?wait_ms=1"), json.loads(subprocess.check_output([*cli, "--json", "show", job])):
            [error] = shown["errors"]
            self.assertEqual([error[key] for key in ("reason", "worker_name", "host", "pid")], [CRASH, "images", "web-17", 1])
        self.assertIn(b"worker images on web-17 (pid 1)", subprocess.check_output([*cli, "show", job]))

    def test_a_suspect_waits_for_another_process(self) -> None:
        jobs = [self.make(max_attempts=3, lease_ms=HOUR_MS) for _ in range(2)]
        self.crash()
        self.crash()
        session = self.open_session("a" * 16)
        self.assertEqual(len(self.claim(session=session, number=1, count=2)), 1)
        self.assertEqual(self.claim(session=session, number=2), [])
        self.assertEqual(self.good(get(f"/v1/jobs/{jobs[1]}/cause"))["cause"], "crashes")
        [job] = self.claim(session=self.open_session("b" * 16), number=1, wait_ms=FOREVER_MS)
        self.assertEqual(job["id"], jobs[1])
