"""Tests how jobs are encoded for a request."""
import asyncio
import socket
import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import get_type_hints
from unittest import mock
from uuid import uuid4

import kathikon
from kathikon._handler.attempt import FIELDS, Attempt
from kathikon._producer.job import at_ms, id_of_key
from kathikon._producer.task import tasks
from kathikon._producer.validation import find_problem
from kathikon._transport.transport import RetryPolicy, to_json
from kathikon.testing import recorded


def send_mail(to: str, *, template: str = "hello", **more: int) -> str:
    return f"{template} to {to}{more}"


class JsonTest(unittest.TestCase):
    def test_it_has_no_blanks_and_keeps_letters(self):
        self.assertEqual(to_json({"to": "Müller", "n": [1, 2.5, None]}), '{"to":"Müller","n":[1,2.5,null]}'.encode())

    def test_what_is_no_json_is_a_type_error_and_no_text(self):
        for value in (uuid4(), {1: "a"}, [{"a": {2: 3}}], float("nan"), {1, 2}, b"x", datetime.now(), "\ud800", Enum("E", "A").A):
            with self.subTest(repr(value)), self.assertRaises(TypeError):
                to_json({"value": value})


class JobTest(unittest.TestCase):
    def test_type_checkers_know_every_option(self):
        def hints(kind):
            return {**get_type_hints(kind), **dict.fromkeys(["if_failed", "tags", "after", "group_rate"])}  # Options keeps its released types
        self.assertEqual(hints(kathikon.OptionArguments), hints(kathikon.Options))

    def setUp(self):
        self.enterContext(mock.patch.dict(tasks, clear=True))
        self.task = kathikon.task("mail.send", queue="mail")(send_mail)

    def test_arguments_get_the_names_of_parameters(self):
        self.assertEqual(self.task.job("ada", template="bye", age=3).args, {"to": "ada", "template": "bye", "age": 3})
        self.assertEqual(self.task.job("ada").args, {"to": "ada"})
        with self.assertRaises(TypeError):
            self.task.job()

    def test_plain_parameters_keep_their_order_and_are_checked(self):
        pair = kathikon.task("pair")(lambda a, b: None)
        for job in pair.job(1, 2), pair.job(1, b=2), pair.job(b=2, a=1):
            self.assertEqual(list(job.args.items()), [("a", 1), ("b", 2)])
        for args, named in ((1,), {}), ((1, 2, 3), {}), ((1,), {"a": 2}):
            self.assertRaises(TypeError, pair.job, *args, **named)

    def test_a_task_is_still_a_function(self):
        self.assertEqual(self.task("ada"), "hello to ada{}")
        self.assertEqual(self.task.__name__, "send_mail")

    def test_parameters_without_a_name_are_refused_when_the_task_is_defined(self):
        with self.assertRaisesRegex(TypeError, "job arguments are passed by name"):
            kathikon.task("x")(lambda *all: None)

    def test_a_name_belongs_to_one_function(self):
        kathikon.task("mail.send")(send_mail)  # as when a module is loaded again
        with self.assertRaisesRegex(ValueError, "task mail.send has two different handlers"):
            kathikon.task("mail.send")(lambda: None)

    def test_a_module_can_be_reloaded_or_imported_twice_but_cannot_use_a_name_twice(self):
        def load(source, module="shop"):
            exec(compile(f"from kathikon import task\n{source}", "shop.py", "exec"), {"__name__": module})
            return tasks["send"](), tasks["send"]._queues

        email, sms = '@task("send", queue="email")\ndef send(): return 1\n', '@task("send", queue="sms")\ndef send(): return 2\n'
        self.assertEqual([load(email, "__main__"), load(email), load(sms)], [(1, ["email"]), (1, ["email"]), (2, ["sms"])])
        self.assertEqual(load(f'@task("send", queue="sms")\n{email}'), (1, ["sms", "email"]))
        for source in email + sms, email + email, f'@task("send", queue="sms", time_limit=1)\n{email}':
            load(source)  # a producer needs no handler
            self.assertRaisesRegex(ValueError, "task send has two different handlers", self.start_worker)
        load(sms)
        self.start_worker()

    def start_worker(self):
        with mock.patch("kathikon._worker.worker.Engine"), kathikon.Worker():
            pass

    def test_a_factory_can_run_again_but_cannot_displace_a_different_closure(self):
        def define(queue, application):
            return kathikon.task("send", queue=queue)(lambda: application)

        self.assertEqual([define("email", number)() for number in (1, 1)], [1, 1])
        for number in 3, 4:  # as in a test suite that gives each test a queue and a worker
            self.start_worker()
            self.assertEqual(define(f"test{number}", number)._queues, [f"test{number}"])
        self.start_worker()
        self.assertEqual([define("sms", number)() for number in (5, 6)], [5, 6])
        self.assertRaisesRegex(ValueError, "two different handlers", self.start_worker)

    def test_each_job_has_an_id_of_its_own_before_it_is_sent(self):
        job = self.task.job("ada")
        self.assertNotEqual(job.id, self.task.job("ada").id)
        self.assertEqual(job.with_options(priority=1).id, job.id)

    def test_a_key_makes_the_id_as_the_node_would(self):
        self.assertEqual(id_of_key("welcome-4711"), "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertEqual(self.task.options(key="welcome-4711").job("ada").id, "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertEqual(self.task.job("ada").with_options(key="welcome-4711").id, "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertEqual(replace(self.task.job("ada"), options=kathikon.Options(key="welcome-4711")).id, "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertNotEqual(self.task.options(key="a").job("ada").with_options(key=None).id, id_of_key("a"))
        with self.assertRaises(ValueError):
            id_of_key("x" * 256)

    def test_only_what_was_set_is_sent_in_the_words_of_the_api(self):
        job = self.task.options(delay=timedelta(minutes=1), unique="u", unique_until=2, max_attempts=3, tags=("a",)).job("ada")
        self.assertEqual(
            job.later(),
            {"worker": "mail.send", "queue": "mail", "max_attempts": 3, "schedule_in_ms": 60000, "tags": ["a"], "unique_key": "u",
             "unique_until": 2000, "args": {"to": "ada"}},
        )

    def test_options_that_mean_something_else_are_refused(self):
        with self.assertRaisesRegex(ValueError, "has no time zone"):
            at_ms(datetime(2030, 1, 1))
        self.assertEqual(at_ms(datetime(1970, 1, 1, 1, tzinfo=timezone.utc)), 3600000)
        with self.assertRaisesRegex(TypeError, "a list of strings"):
            self.task.options(tags="red").job("ada").body()
        with self.assertRaisesRegex(TypeError, "unknown option 'max_attemps'; did you mean 'max_attempts'"):
            self.task.options(max_attemps=3)

    def test_a_hint_names_no_unrelated_option(self):
        for name, hint in {"rate": "queue setting", "rate_limit": "queue setting", "id": "option key", "depends_on": "options are"}.items():
            with self.subTest(name), self.assertRaisesRegex(TypeError, hint):
                kathikon.task("other", **{name: 10})
        self.assertIn("use the option key", find_problem({"id": "order-7"}))

    def test_a_generator_is_read_for_the_first_job_and_serves_every_job(self):
        ids = []
        waiting = self.task.options(after=(id for id in ids), tags=map(str, [7]))
        ids.append(id_of_key("first"))
        for _ in range(2):
            body = waiting.job("ada").body()
            self.assertEqual((body["after"], body["tags"]), (ids, ["7"]))

    def test_a_keyed_batch_finds_its_members_in_a_generator(self):
        first = self.task.job("ada")
        with recorded() as jobs, kathikon.Client().batch(key="june") as batch:
            stored = batch.enqueue(first)
            batch.enqueue(self.task.options(after=iter([first])).job("bob"))
        self.assertEqual(jobs[1].body()["after"], [stored.id])

    def test_progress_becomes_a_whole_percentage(self):
        sent = []
        attempt = Attempt(dict.fromkeys(FIELDS), lambda percent, note: sent.append(percent))
        for percent in 100 / 3, Decimal("99.9"), "50", -1, float("inf"), float("nan"), None:
            attempt.progress(percent)
        self.assertEqual(sent, [33, 99, 50, 0, 100, 0, None])

    def test_options_are_validated_at_startup(self):
        for options, message in (({"timelimit": 1}, "did you mean 'time_limit'"), ({"discard_on": KeyError}, "tuple of exception")):
            with self.subTest(options), self.assertRaisesRegex(TypeError, message):
                kathikon.task("other", **options)
        for options in {"around": "name"}, {"concurrency": 2.5}:
            with self.subTest(options), self.assertRaisesRegex(TypeError, f"^{next(iter(options))} must be"):
                kathikon.Worker(**options)

    def test_an_invalid_or_unknown_option_raises(self):
        client, job = kathikon.Client(), self.task.job("ada")
        for call, message in [
            (lambda: kathikon.task("other", lease="1m"), "^lease: expected seconds"),
            (lambda: kathikon.task("other", discard_on=["KeyError"]), "^discard_on takes a tuple of exception classes, .* not .'KeyError'"),
            (lambda: kathikon.Worker(on_error=7), "^on_error must be"),
            (lambda: kathikon.task("other", discard_on="KeyError"), "not 'KeyError'$"),
            (lambda: client.find(uniquue="a"), "^unknown option 'uniquue'; did you mean 'unique'"),
            (lambda: client.pause_queue("a", reasoon="b"), "^unknown option 'reasoon'; did you mean 'reason'"),
            (lambda: kathikon.Client(timeuot=1), "^unknown option 'timeuot'; did you mean 'timeout'"),
            (lambda: client.schedule("a", "@daily", job, zon="UTC"), "did you mean 'zone'"),
            (lambda: client.declare(queues={"a": {"max_attempt": 1}}), "did you mean 'max_attempts'"),
            (lambda: job.with_options(key=""), "^key must be"),
            (lambda: client.schedule("a", "@daily", job.with_options(key="k")), "^key: the job of a schedule"),
            (lambda: client.batch(then=replace(job, id="1" * 32)), "^key: the job of a schedule or a callback"),
        ]:
            with self.subTest(message), self.assertRaisesRegex((TypeError, ValueError), message):
                call()

    def test_groups_and_expiry_are_sent_in_the_units_of_the_api(self):
        at = datetime(1970, 1, 1, 1, tzinfo=timezone.utc)
        options = kathikon.Options(group=7, group_limit=2, group_ordered=False, group_rate=(100, 60), expires_in=1.5, expires_at=at)
        self.assertEqual(options.body(), {"group": "7", "group_limit": 2, "group_rate_count": 100, "group_rate_period_ms": 60000,
                                          "expires_in_ms": 1500, "expires_at_ms": 3600000})
        for name, message in ("group_rate", "a count and a period"), ("expires_at", "expires_at: expected a datetime"):
            with self.subTest(name), self.assertRaisesRegex(TypeError, message):
                kathikon.Options(**{name: 100}).body()

    def test_a_negative_delay_means_no_delay(self):
        self.assertEqual(self.task.options(delay=-2).job("ada").body()["schedule_in_ms"], 0)

    def test_annotations_are_not_evaluated(self):
        annotation = "OnlyForTypeCheckers" if sys.version_info >= (3, 14) else "'OnlyForTypeCheckers'"
        scope = {"__name__": "lazy"}
        exec(f"def send(to: {annotation}) -> None: ...", scope)
        self.assertEqual(kathikon.task("lazy")(scope["send"]).options(priority=1).job("ada").args, {"to": "ada"})


class PortabilityTest(unittest.TestCase):
    def test_the_package_imports_without_the_names_that_windows_and_macos_lack(self):
        program = """
import asyncio, os, random, secrets, signal, socket, subprocess, unittest.mock, uuid
for module, names in ((os, "register_at_fork fork fdatasync statvfs killpg O_DIRECTORY"), (socket, "AF_UNIX MSG_DONTWAIT"),
                      (signal, "SIGHUP SIGKILL SIGUSR1 pthread_sigmask")):
    for name in names.split():
        delattr(module, name)
import kathikon, kathikon.testing
with kathikon.testing.recorded() as jobs:
    kathikon.Client().enqueue(kathikon.NewJob("w", {}))
print(len(jobs))
"""
        self.assertEqual(subprocess.check_output([sys.executable, "-B", "-c", program], text=True), "1\n")

    def test_the_backoff_does_not_overflow_in_a_long_outage(self):
        policy = RetryPolicy(2, 1e6, 0, lambda: 1.0)
        policy.failed = 5001
        self.assertEqual((policy.pause(0, 0), policy.response_timeout(0)), (1.0, 600.0))


class RecordedTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.dict(tasks, clear=True))

    def test_enqueues_are_written_down_and_run_with_what_they_enqueue(self):
        done = []

        @kathikon.task("second")
        async def second(n: list) -> None:
            done.append((kathikon.current().worker, n))

        @kathikon.task("first", queue="q")
        def first(n: int) -> None:
            second.enqueue((n, n))

        with recorded() as jobs:
            first.enqueue(1)
            self.assertEqual([(job.worker, job.args, job.options.queue) for job in jobs], [("first", {"n": 1}, "q")])
            jobs.run()
        self.assertEqual(done, [("second", [1, 1])])
        self.assertEqual(len(jobs), 2)

    def test_nothing_else_leaves_the_program_either(self):
        client = kathikon.Client()
        with recorded() as jobs:
            with client.batch(then=kathikon.NewJob("mail.boss", {})) as batch:
                part = batch.enqueue(kathikon.NewJob("part", {}))
            client.schedule("nightly", "0 2 * * *", kathikon.NewJob("report", {}))
            asyncio.run(client.enqueue_async(kathikon.NewJob("later", {})))
            part.cancel()
            with self.assertRaisesRegex(RuntimeError, "GET /v1/jobs/.* needs a real response"):
                part.result()
        self.assertEqual([job.worker for job in jobs], ["part", "later"])
        self.assertEqual([path.partition(batch.id)[2] or path for _, path, _ in jobs.calls],
                         ["/v1/batches", "/close", "/v1/schedules/nightly", f"/v1/jobs/{part.id}/cancel"])
        self.assertEqual(jobs.calls[0][2]["job"]["worker"], "mail.boss")

    def test_a_callback_job_is_listed_and_runs_with_the_results_of_its_members(self):
        seen = []

        @kathikon.task("double")
        def double(n: int) -> int:
            if n == 2:
                raise kathikon.Discard("no such row")
            return 2 * n

        @kathikon.task("report")
        def report(name: str) -> None:
            before = kathikon.current().before()
            seen.append((name, before.state, [(*one.args.values(), one.result, one.error) for one in before]))

        with recorded() as jobs, kathikon.Client().batch(report.job("outer"), need=2) as outer:
            first = outer.enqueue(double.job(1))
            with outer.batch(report.job("inner"), when="ended") as inner:
                inner.enqueue_many(double.job(n) for n in (2, 3))
            with outer.batch(report.job("never"), when="failed"):
                report.options(after=[first]).enqueue("after")
        self.assertEqual([job.args["name"] for job in jobs.callbacks], ["outer", "inner", "never"])
        self.assertEqual(jobs.callbacks[0].id, outer.job_id)
        jobs.run(callbacks=True)
        self.assertEqual(seen, [("after", None, [(1, 2, None)]), ("inner", "failed", [(2, None, "no such row"), (3, 6, None)]),
                                ("outer", "succeeded", [(1, 2, None), ("inner", None, None)])])

    def test_spools_workers_and_a_run_after_the_block_do_not_reach_a_cluster(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        client = kathikon.Client(f"http://127.0.0.1:{closed.getsockname()[1]}", timeout=0)
        first = kathikon.task("first")(lambda: client.schedule("nightly", "0 2 * * *", first.job()))
        with recorded() as jobs, tempfile.TemporaryDirectory() as folder, kathikon.Worker(client) as worker:
            kathikon.Spool(folder).enqueue(first.job())
            self.assertIsNone(worker._engine)
        jobs.run()
        self.assertEqual([path for _, path, _ in jobs.calls], ["/v1/schedules/nightly"])

    def test_outside_of_a_worker_there_is_no_job(self):
        with self.assertRaisesRegex(LookupError, "must be called from a job handler"):
            kathikon.current()
