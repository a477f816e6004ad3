"""A signal to a handler's child process reaches that child, and not the worker. The child never reports on the job."""
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from contextlib import closing, suppress
from pathlib import Path

from kathikon import Client, JobFailed, NewJob
from kathikon.testing import node

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
UNIT = Path(__file__).resolve().parents[3] / "deploy/systemd/kathikon-app@.service"

# Python imports sitecustomize at startup, so this hook runs in a child before the hooks of the package.
EARLY_HOOK = """
import os, signal
os.register_at_fork(after_in_child=lambda: "SIGNAL_NEXT_FORK" in os.environ and os.kill(os.getpid(), signal.SIGTERM))
signal.signal(signal.SIGINT, signal.default_int_handler)  # the test may run in the background, or under nohup
signal.signal(signal.SIGHUP, signal.SIG_DFL)
"""

# A server that forks its children inside the block, as Gunicorn does with --preload.
FORKING_SERVER = """
import os, signal, sys, kathikon
with kathikon.Worker(queues=["forks"]):
    child = os.fork()
    if child == 0:
        signal.alarm(int(sys.argv[1]))
        sys.exit(7)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
"""


class EmbeddedTest(unittest.TestCase):
    def test_a_forked_child_leaves_the_block_of_an_embedded_worker(self):
        with node():
            self.assertEqual(subprocess.check_output([sys.executable, "-B", "-c", FORKING_SERVER, str(DEADLINE)]), b"7\n")


class ForkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.directory / "sitecustomize.py").write_text(EARLY_HOOK)

    def setUp(self):
        self.enterContext(node())  # on a shared node, the pending claim of the previous test's killed worker could take a job
        self.client = self.enterContext(closing(Client()))
        path = os.pathsep.join([str(self.directory), str(Path(__file__).parent), *sys.path])
        with open(self.directory / "log", "wb") as log:
            self.worker = subprocess.Popen([sys.executable, "-B", "-m", "kathikon", "forking_tasks", "--concurrency", "1", "--grace", "600"],
                                           env={**os.environ, "PYTHONPATH": path}, stderr=log, start_new_session=True)
        self.addCleanup(self.kill_worker)

    def kill_worker(self):
        with suppress(ProcessLookupError):
            os.killpg(self.worker.pid, signal.SIGKILL)
        self.worker.wait()
        # Let the watchdog close the session. It would otherwise keep calling the node's port, which another test may get next.
        until = time.monotonic() + 5
        while self.client.request("GET", "/v1/sessions")["sessions"] and time.monotonic() < until:
            time.sleep(0.05)

    def enqueue(self, name, **arguments):
        return self.client.enqueue(NewJob(name, arguments).with_options(queue="forks", max_attempts=1))

    def result(self, name, **arguments):
        return self.enqueue(name, **arguments).result(DEADLINE)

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

    def test_a_fork_that_leaves_the_handler_exits_like_a_program(self):
        endings = {"return": (0, []), "exit": (3, []), "message": (1, ["no"]), "raise": (1, ["ValueError: no"]),
                   "interrupt": (-signal.SIGINT, ["KeyboardInterrupt"])}
        for place in ("process", "async", "thread"):
            for how, (code, stderr) in endings.items():
                self.assertEqual(self.result(f"leave.{place}", how=how), [code, "buffered", stderr], (place, how))

    def test_a_fork_keeps_a_signal_handler_that_the_task_installed(self):
        self.assertEqual(self.result("own_handler"), 7)

    def test_the_process_of_a_task_still_ignores_sigterm_after_it_forked(self):
        self.assertEqual(self.result("signal_own_process"), "alive")

    # ---- What systemd does with kathikon-app@.service ----

    def start_sleeping_child(self):
        """Returns the job, and the process id of its handler's child."""
        pipe = Path(self.enterContext(tempfile.TemporaryDirectory())) / "pipe"
        os.mkfifo(pipe)
        job = self.enqueue("sleeping_child", pipe=str(pipe))
        return job, int(subprocess.check_output(["head", "-n1", pipe], timeout=DEADLINE))

    def start_stop_command(self):
        line, = (line for line in UNIT.read_text().splitlines() if line.startswith("ExecStop=-"))
        return subprocess.Popen(shlex.split(line.removeprefix("ExecStop=-").replace("$$", "$")),
                                env={**os.environ, "MAINPID": str(self.worker.pid)})

    def wait_for_shutdown_to_begin(self):
        until = time.monotonic() + DEADLINE
        while "shutting down; 1 running jobs" not in (self.directory / "log").read_text():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)

    def test_the_stop_command_signals_only_the_worker_and_waits_for_it(self):
        job, child = self.start_sleeping_child()
        stop = self.start_stop_command()
        self.wait_for_shutdown_to_begin()
        self.assertIsNone(stop.poll())
        os.kill(child, signal.SIGUSR1)
        self.assertEqual(job.result(DEADLINE), -signal.SIGUSR1)
        self.assertEqual((self.worker.wait(DEADLINE), stop.wait(DEADLINE)), (0, 0))

    def test_the_watchdog_reports_a_worker_that_the_stop_timeout_killed(self):
        job, _ = self.start_sleeping_child()
        stop = self.start_stop_command()
        self.wait_for_shutdown_to_begin()
        self.worker.send_signal(signal.SIGSTOP)  # it hangs
        os.waitpid(self.worker.pid, os.WUNTRACED)
        children = [int(pid) for pid in subprocess.check_output(["pgrep", "-P", str(self.worker.pid)]).split()]
        self.assertEqual(len(children), 2, "the watchdog and the handler's child")
        for pid in (*children, stop.pid):
            os.kill(pid, signal.SIGTERM)
        self.assertEqual((self.worker.wait(DEADLINE), stop.wait(DEADLINE)), (-signal.SIGKILL, 0))
        with self.assertRaisesRegex(JobFailed, "the worker's process ended"):
            job.result(DEADLINE)
