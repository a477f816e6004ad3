"""Tests how jobs are encoded for a request."""
import asyncio
import unittest
from datetime import datetime, timedelta, timezone
from enum import Enum
from uuid import uuid4

import kathikon
from kathikon.job import at_ms, id_of_key
from kathikon.task import tasks
from kathikon.testing import recorded
from kathikon.transport import to_json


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
    def setUp(self):
        self.task = kathikon.task("mail.send", queue="mail")(send_mail)
        self.addCleanup(tasks.clear)

    def test_arguments_get_the_names_of_parameters(self):
        self.assertEqual(self.task.job("ada", template="bye", age=3).args, {"to": "ada", "template": "bye", "age": 3})
        self.assertEqual(self.task.job("ada").args, {"to": "ada"})
        with self.assertRaises(TypeError):
            self.task.job()

    def test_a_task_is_still_a_function(self):
        self.assertEqual(self.task("ada"), "hello to ada{}")
        self.assertEqual(self.task.__name__, "send_mail")

    def test_parameters_without_a_name_are_refused_when_the_task_is_defined(self):
        with self.assertRaisesRegex(TypeError, "job arguments are passed by name"):
            kathikon.task("x")(lambda *all: None)

    def test_a_name_belongs_to_one_function(self):
        kathikon.task("mail.send")(send_mail)  # as when a module is loaded again
        with self.assertRaisesRegex(ValueError, "the name is already used"):
            kathikon.task("mail.send")(lambda: None)

    def test_each_job_has_an_id_of_its_own_before_it_is_sent(self):
        job = self.task.job("ada")
        self.assertNotEqual(job.id, self.task.job("ada").id)
        self.assertEqual(job.with_options(priority=1).id, job.id)

    def test_a_key_makes_the_id_as_the_node_would(self):
        self.assertEqual(id_of_key("welcome-4711"), "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertEqual(self.task.options(key="welcome-4711").job("ada").id, "7f2c4acf5e77819aa5e025f250779b6a")
        self.assertEqual(self.task.job("ada").with_options(key="welcome-4711").id, "7f2c4acf5e77819aa5e025f250779b6a")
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
        with self.assertRaises(TypeError):
            self.task.options(max_attemps=3)


class RecordedTest(unittest.TestCase):
    def setUp(self):
        self.addCleanup(tasks.clear)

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

    def test_outside_of_a_worker_there_is_no_job(self):
        with self.assertRaisesRegex(LookupError, "must be called from a job handler"):
            kathikon.current()
