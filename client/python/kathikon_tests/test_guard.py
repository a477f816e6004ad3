"""Application code cannot stop a worker, and the worker does not harm its handlers."""
import asyncio
import gc
import io
import logging
import os
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

import unruly_tasks as tasks
from kathikon import Client, JobFailed, NewJob, ResultDropped, Unavailable, Worker, stop_workers
from kathikon.testing import node

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(node())  # on a shared node, a requeued job would reach the next test's worker
        self.client = self.enterContext(Client())

    def wait_until(self, condition):
        until = time.monotonic() + DEADLINE
        while not condition():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.02)

    def running(self, *jobs):
        self.wait_until(lambda: all("progress" in self.client.get(job.id) for job in jobs))
        return jobs

    def reason(self, job):
        with self.assertRaises(JobFailed) as caught:
            job.result(DEADLINE)
        return caught.exception.job["errors"][-1]["reason"]


class GuardTest(Case):
    def test_handlers_hooks_backoff_functions_and_loggers_affect_only_their_own_job(self):
        logger = logging.getLogger("kathikon")
        self.enterContext(mock.patch.object(logger, "isEnabledFor", lambda level: True))
        self.enterContext(mock.patch.object(logger, "filters", [lambda record: sys.exit(5)]))
        self.enterContext(mock.patch("traceback.print_exc"))
        with Worker(self.client, ["unruly"], concurrency=2, grace=DEADLINE, on_error=lambda error, job: sys.exit(6)):
            bystander, = self.running(tasks.checkpoint.enqueue())
            for task in tasks.throw, tasks.throw_async, tasks.throw_in_subtask, tasks.throw_in_process:
                for name in tasks.ERRORS:
                    with self.subTest(task=task.name, error=name):
                        self.assertIn(name, self.reason(task.enqueue(name)).splitlines()[0])
            self.assertRaises(ResultDropped, tasks.clock.enqueue().result, DEADLINE)
        self.assertEqual(bystander.result(DEADLINE), ["saved", None])

    def test_a_context_variable_that_a_job_sets_does_not_reach_the_next_job(self):
        with Worker(self.client, ["unruly"], concurrency=1):
            for task in tasks.switch_tenant, tasks.switch_tenant_in_process:
                first, second = (task.enqueue(name).result(DEADLINE) for name in ("acme", "globex"))
                self.assertEqual(second, first)
        self.assertEqual(first, "set on import")

    def test_the_local_variables_of_a_failed_handler_are_freed_without_the_cycle_collector(self):
        gc.disable()
        self.addCleanup(gc.enable)
        logger = logging.getLogger("kathikon")  # assertLogs() would keep the exceptions
        with mock.patch.object(logger, "handlers", [logging.StreamHandler(io.StringIO())]), Worker(self.client, ["unruly"]):
            for task in tasks.hoard, tasks.hoard_async:
                self.assertRegex(self.reason(task.enqueue()), "^ValueError")
                self.wait_until(lambda: not tasks.documents)

    def test_a_client_of_a_test_node_does_not_use_the_spool_of_the_environment(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with mock.patch.dict(os.environ, KATHIKON_SPOOL=folder), Client() as client:
            with mock.patch.object(client.transport, "ask", side_effect=Unavailable("the node has stopped")):
                self.assertRaises(Unavailable, client.enqueue, NewJob("w", {}))
        self.assertEqual(os.listdir(folder), [])

    def test_an_exit_call_does_not_stop_the_event_loop_of_the_application(self):
        async def application():
            async with Worker(self.client, ["unruly"]):
                for name in "SystemExit", "CancelledError":
                    with self.assertRaisesRegex(JobFailed, name):
                        await (await tasks.throw_async.enqueue_async(name)).result_async(DEADLINE)

        with self.assertLogs("kathikon", "WARNING"):
            asyncio.run(application())

    def test_arguments_that_do_not_fit_are_requeued_but_a_type_error_in_the_handler_fails(self):
        with self.assertLogs("kathikon", "WARNING") as logged, Worker(self.client, ["unruly"], concurrency=5000):
            for args in {"a": 1, "b": 2, "currency": "EUR"}, {"a": 1}, [1, 2]:
                job = self.client.enqueue(NewJob("add", args, tasks.add.defaults))
                self.wait_until(lambda: self.client.get(job.id)["state"] == "scheduled")
                self.assertEqual(self.client.get(job.id)["attempts"], 0)
            self.assertRegex(self.reason(tasks.add.enqueue(1, "2")), "^TypeError: unsupported operand")
            retried = tasks.add.options(max_attempts=1000).enqueue(1, "2")
            self.wait_until(lambda: self.client.get(retried.id)["errors"])
        for expected in "'currency'.*Requeuing", "attempt 1 of 1, and is discarded", "attempt 1 of 1000, and may be retried":
            self.assertRegex("\n".join(logged.output), expected)

    def test_a_job_that_python_cannot_decode_is_snoozed_and_its_neighbor_runs(self):
        def enqueue(**payloads):
            return self.client.request("POST", "/v1/jobs", {"worker": tasks.add.name, "queue": "undecodable", **payloads})["id"]

        huge = "9" * 5000  # valid JSON, but beyond Python's limit for an integer
        bad = enqueue(args_text=f'{{"a": {huge}, "b": 1}}')
        good = enqueue(args={"a": 1, "b": 2}, meta_text="not JSON")
        with self.assertLogs("kathikon", "WARNING") as logged, Worker(self.client, ["undecodable"]):
            self.assertEqual(self.client.result(good, DEADLINE), 3)
            self.wait_until(lambda: self.client.request("GET", f"/v1/jobs/{bad}", query={"payloads": "text"})["state"] == "scheduled")
        self.assertIn("its worker cannot read it: ValueError", logged.output[0])
        self.assertNotIn("JSONDecodeError", str(logged.output))  # text that is not JSON stays a string

    def test_producers_workers_and_watchdogs_accept_an_ipv6_address(self):
        url = os.environ["KATHIKON_URL"].replace("127.0.0.1", "[::ffff:127.0.0.1]")  # this works even if loopback has no ::1
        with Client(url) as client, mock.patch("kathikon._worker.pool.HEARTBEAT_MAX", 0.1), Worker(client, ["unruly"]) as worker:
            self.assertEqual(client.enqueue(tasks.add.job(1, 2)).result(DEADLINE), 3)
            client.request("POST", f"/v1/sessions/{worker._engine.pools[0].session}/quiet")
            self.wait_until(lambda: worker._engine.pools[0]._quiet)


class ShutdownTest(Case):
    def start(self, *arguments):
        environment = {name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"}
        program = subprocess.Popen([sys.executable, "-B", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
        self.addCleanup(program.communicate)
        self.addCleanup(program.kill)
        return program

    def terminate(self, program):
        program.terminate()
        output = program.communicate(timeout=DEADLINE)[0]
        self.assertEqual(program.returncode, 0, output)
        return output

    def test_a_signal_is_visible_at_once_to_the_handlers_of_all_workers(self):
        program = self.start("-c", """
import unruly_tasks
from kathikon import Worker
with Worker(queues=["embedded"], grace=3600) as embedded:
    Worker(queues=["unruly"], grace=3600).run()
    embedded._engine.over.wait()
""")
        jobs = self.running(tasks.checkpoint.enqueue(), tasks.checkpoint_in_process.enqueue(), tasks.checkpoint.options(queue="embedded").enqueue())
        self.terminate(program)
        self.assertEqual([job.result(DEADLINE) for job in jobs], [["saved", None]] * 3)

    def test_stop_workers_stops_all_embedded_workers(self):
        with Worker(self.client, ["one"], grace=3600), Worker(self.client, ["two"], grace=3600):
            jobs = self.running(*(tasks.checkpoint.options(queue=queue).enqueue() for queue in ("one", "two")))
            stop_workers()
            self.assertEqual([job.result(DEADLINE) for job in jobs], [["saved", None]] * 2)

    def test_finally_blocks_run_when_the_grace_period_is_over(self):
        program = self.start("-c", f"""
import unruly_tasks
from kathikon import Worker
from kathikon._worker import engine, processes
engine.SHORT_WAIT = processes.STOP_TIME = {DEADLINE}
Worker(grace=0.5).run()
""")
        jobs = self.running(tasks.lock.enqueue(0.01), tasks.lock_in_process.enqueue(3600))
        output = self.terminate(program)
        self.assertIn("unlocked lock at shutdown", output)
        self.assertIn("unlocked lock.process at shutdown", output)
        self.assertEqual([self.client.get(job.id)["attempts"] for job in jobs], [0, 0])

    def test_the_output_log_and_exit_handlers_of_a_child_process_are_kept(self):
        program = self.start("-c", f"""
from kathikon import __main__
from kathikon._worker import processes
processes.EXIT_TIME = {DEADLINE}
__main__.main()
""", "unruly_tasks")
        tasks.speak.enqueue().result(DEADLINE)
        output = self.terminate(program)
        for expected in "printed", "INFO shop: logged", "exit handler":
            self.assertIn(expected, output)
