"""Tests what the watchdog process reports for a stalled or dead worker, against a fake node."""
import asyncio
import contextlib
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

import kathikon
from kathikon._base.settings import Settings, settings
from kathikon._watchdog.process import Watchdog
from kathikon._watchdog.supervisor import Supervisor
from .test_tls import MAKE_CERTS
from .test_transport import HANG, MadeUpNode

JOBS = [{"id": "1", "token": "11", "cancel_requested": False}, {"id": "2", "token": "22", "cancel_requested": False}]
# Imports the package from an archive, deletes the archive, and prints a heartbeat from each of two watchdog processes.
RESTARTS = """
import asyncio, os, sys
sys.path.insert(0, sys.argv[1])
from kathikon._base import settings
from kathikon._watchdog import supervisor
os.remove(sys.argv[1])
supervisor.START_TIMEOUT = 600

async def main():
    link = supervisor.Supervisor(settings.settings(sys.argv[2], environment={}))
    for _ in range(2):
        while "jobs" not in (message := await link.receive()):
            link.send({"pool": 0, "groups": [], "session": "s", "headers": {}, "cluster": None, "every": 0.1, "limits": []})
        print(len(message["jobs"]), "jobs from a", "thread" if link._in_thread else "process")
        link._process.kill()
    link.close()
asyncio.run(main())
"""


class LinkTest(unittest.TestCase):
    def test_a_zipped_application_restarts_its_watchdog_after_a_deploy_has_removed_the_package(self):
        node = MadeUpNode(*[(200, {"jobs": JOBS})] * 500)
        self.addCleanup(node.stop)
        directory = self.enterContext(tempfile.TemporaryDirectory())
        archive = shutil.make_archive(f"{directory}/app", "zip", os.path.dirname(kathikon.__path__[0]), "kathikon")
        done = subprocess.run([sys.executable, "-I", "-c", RESTARTS, archive, str(node.node)], capture_output=True, text=True, timeout=HANG)
        self.assertEqual(done.stdout, "2 jobs from a process\n" * 2, done.stderr)

    def test_the_watchdog_finds_relative_tls_files_after_the_application_has_changed_its_directory(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run([MAKE_CERTS, directory, "ca"], check=True, capture_output=True)
        with contextlib.chdir(directory):
            used = settings("https://127.0.0.1:1", tls_ca="ca.crt", environment={})
        link = Supervisor(used)

        async def start_and_stop():
            await link.receive()
            link.close()
        with mock.patch("kathikon._watchdog.supervisor.START_TIMEOUT", HANG):
            asyncio.run(start_and_stop())
        self.assertFalse(link._in_thread)

    def test_a_worker_that_stops_while_its_watchdog_starts_closes_both_pipes(self):
        link = Supervisor(Settings(()))

        async def start_and_stop():
            start = asyncio.ensure_future(link.receive())
            await asyncio.sleep(0)
            start.cancel()
            await asyncio.wait([start])
            link.close()
        asyncio.run(start_and_stop())
        self.assertEqual((link._process.stdin.closed, link._process.stdout.closed), (True, True))


class WatchdogTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch("kathikon._watchdog.watched_session.RESPONSE_TIMEOUT_MIN", HANG))
        self.node = MadeUpNode(*[(200, {"jobs": JOBS})] * 500)
        self.addCleanup(self.node.stop)
        theirs, self.to = os.pipe()
        self.heard, theirs_out = os.pipe()
        watchdog = self.watchdog = Watchdog(theirs, theirs_out, 0, [((self.node.node,), None)])
        self.thread = threading.Thread(target=watchdog.run)
        self.thread.start()
        self.addCleanup(lambda: [os.close(pipe) for pipe in (theirs, self.heard, theirs_out)])
        self.assertEqual(self.hear(), {"pool": 0, "ready": True})

    def hear(self):
        return json.loads(os.read(self.heard, 1 << 16))

    def tell(self, **more):
        words = {"session": "s", "headers": {}, "cluster": None, "every": 0.02, "ends": False, "groups": [], "limits": []}
        os.write(self.to, json.dumps({"pool": 0, **words, **more}).encode() + b"\n")

    def end(self):
        os.close(self.to)
        self.thread.join()

    def paths(self):
        return [path.partition("?")[0] for path, _ in list(self.node.requests)]

    def failed(self):
        """The jobs that it has failed, and why."""
        bodies = [json.loads(body)["jobs"] for path, body in list(self.node.requests) if path.startswith("/v1/jobs/fail?")]
        return [(job["id"], job["reason"]) for body in bodies for job in body]

    def until(self, condition):
        by = time.monotonic() + HANG
        while not condition():
            self.assertLess(time.monotonic(), by)
            time.sleep(0.005)

    def test_a_worker_that_is_gone_has_its_jobs_failed_and_its_session_ended(self):
        self.tell()
        self.assertEqual(self.hear()["jobs"], JOBS)
        self.end()
        self.assertEqual(self.failed(), [("1", "the worker's process ended"), ("2", "the worker's process ended")])
        self.assertEqual(self.paths()[-1], "/v1/sessions/s")

    def test_one_that_has_ended_by_itself_gives_them_back(self):
        self.tell(ends=True)
        self.end()
        self.assertEqual((self.failed(), self.paths()[-1]), ([], "/v1/sessions/s"))

    def test_a_heartbeat_delivers_a_control_request_without_another_request(self):
        self.addCleanup(self.end)
        self.node.answers[:] = [(200, {"jobs": JOBS, "wish": "stop"})] * 500
        self.tell()
        self.assertEqual(self.hear()["wish"], "stop")
        self.assertEqual(set(self.paths()), {"/v1/sessions/s/heartbeat"})

    def test_it_uses_a_rotated_token_file_without_waiting_for_the_worker(self):
        self.addCleanup(self.end)
        file = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        self.tell(headers={"Authorization": "Bearer kth_old"}, token_file=file.name)
        self.hear()
        self.assertEqual(self.watchdog.pools[0].secret.headers(), {"Authorization": "Bearer kth_old"})
        file.write(b"kth_new")
        self.assertEqual(self.watchdog.pools[0].secret.headers(), {"Authorization": "Bearer kth_new"})

    def test_a_stalled_report_for_a_blocked_worker_delays_no_heartbeat(self):
        stalled, resume = threading.Event(), threading.Event()
        self.addCleanup(self.end)
        self.addCleanup(resume.set)
        self.watchdog.pools[0].fail = lambda *_: stalled.set() or resume.wait()
        self.tell()
        self.until(stalled.is_set)
        before = len(self.paths())
        self.until(lambda: len(self.paths()) >= before + 3)

    def test_its_transport_gets_the_access_token_and_the_cluster_id_of_the_worker(self):
        self.addCleanup(self.end)
        self.tell(headers={"Authorization": "Bearer kth_s3cret"}, cluster="aa")
        self.assertEqual(self.hear()["jobs"], JOBS)
        self.assertEqual([self.node.headers[0][name] for name in ("authorization", "kathikon-cluster")], ["Bearer kth_s3cret", "aa"])
        self.assertEqual(self.watchdog.pools[0].transport.settings.cluster.id, "aa")  # the DNS fallback needs the id

    def test_for_one_that_is_held_up_it_minds_time_limits(self):
        self.tell(limits=[["22", time.monotonic() - 2]])
        self.until(self.failed)
        self.tell()  # it moves again
        self.assertEqual(set(self.failed()), {("2", "time limit")})
        self.end()

    @mock.patch("kathikon._watchdog.watched_session.BLOCKED_MAX", 0.1)
    @mock.patch("kathikon._watchdog.watched_session.BLOCKED_WARN", 0.05)
    def test_after_long_enough_none_of_its_jobs_moves(self):
        with contextlib.redirect_stderr(io.StringIO()) as said:
            self.tell()
            self.until(self.failed)
            self.end()
        self.assertIn(("1", "the worker hangs"), self.failed())
        self.assertEqual(said.getvalue().count("blocked the worker"), 1)
