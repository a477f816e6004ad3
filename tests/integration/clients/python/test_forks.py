"""A signal to a handler's child process reaches that child, and not the worker."""
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing, suppress
from pathlib import Path

from kathikon import Client, NewJob
from kathikon.testing import node

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))

# Python imports sitecustomize at startup, so this hook runs in a child before the hooks of the package.
EARLY_HOOK = """
import os, signal
os.register_at_fork(after_in_child=lambda: "SIGNAL_NEXT_FORK" in os.environ and os.kill(os.getpid(), signal.SIGTERM))
signal.signal(signal.SIGINT, signal.default_int_handler)  # the test may run in the background, or under nohup
signal.signal(signal.SIGHUP, signal.SIG_DFL)
"""


class ForkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(node())
        cls.client = cls.enterClassContext(closing(Client()))
        cls.directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.directory / "sitecustomize.py").write_text(EARLY_HOOK)

    def setUp(self):
        path = os.pathsep.join([str(self.directory), str(Path(__file__).parent), *sys.path])
        with open(self.directory / "log", "wb") as log:
            self.worker = subprocess.Popen([sys.executable, "-B", "-m", "kathikon", "forking_tasks", "--concurrency", "1"],
                                           env={**os.environ, "PYTHONPATH": path}, stderr=log, start_new_session=True)
        self.addCleanup(self.kill_worker)

    def kill_worker(self):
        with suppress(ProcessLookupError):
            os.killpg(self.worker.pid, signal.SIGKILL)
        self.worker.wait()

    def result(self, name):
        return self.client.enqueue(NewJob(name, {}).with_options(queue="forks", max_attempts=1)).result(DEADLINE)

    def expect(self, scenario, result):
        """Also checks that the worker still claims jobs afterwards, and still obeys its own SIGTERM."""
        for place in ("thread", "async", "process"):
            self.assertEqual(self.result(f"{scenario}.{place}"), result, place)
        self.worker.terminate()
        self.assertEqual(self.worker.wait(DEADLINE), 0)

    def test_a_pool_terminates_its_children(self):
        self.expect("pool", [1, 2])

    def test_a_broken_executor_terminates_its_children(self):
        self.expect("executor", True)

    def test_terminate_kills_a_process(self):
        self.expect("terminate", -signal.SIGTERM)

    def test_a_signal_directly_after_the_fork_kills_the_child(self):
        self.expect("early_signal", -signal.SIGTERM)

    def test_a_fork_has_the_original_handlers_and_no_signal_stays_blocked(self):
        self.expect("state", {"child": [True, True, True, -1, []], "parent": []})

    def test_a_subprocess_has_default_signals(self):
        self.expect("programs", ["SIG_DFL set()"] * 2)

    def test_a_fork_keeps_a_signal_handler_that_the_task_installed(self):
        self.assertEqual(self.result("own_handler"), 7)

    def test_the_process_of_a_task_still_ignores_sigterm_after_it_forked(self):
        self.assertEqual(self.result("signal_own_process"), "alive")
