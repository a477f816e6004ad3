"""Tests what the README promises about a handler's decorators and threads, against a real node."""
import functools
import inspect
import os
import threading
import unittest
from unittest import mock

from kathikon import Worker, task
from kathikon._producer.task import tasks
from kathikon.testing import node

HANG = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))


def with_session(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function("session", *args, **kwargs)
    signature = inspect.signature(function)
    wrapper.__signature__ = signature.replace(parameters=list(signature.parameters.values())[1:])
    return wrapper


class HandlerTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(node())
        self.enterContext(mock.patch.dict(tasks))

    def test_a_decorator_that_sets_the_signature_supplies_an_argument(self):
        @task("decorated", queue="handlers")
        @with_session
        def pay(session, cents):
            return [session, cents]

        with Worker(queues=["handlers"]):
            self.assertEqual(pay.enqueue(5).result(HANG), ["session", 5])

    def test_thread_local_state_survives_a_job(self):
        local = threading.local()

        @task("counted", queue="handlers")
        def count():
            local.jobs = getattr(local, "jobs", 0) + 1
            return local.jobs

        with Worker(queues=["handlers"], concurrency=1):
            self.assertTrue(any(count.enqueue().result(HANG) > 1 for _ in range(20)))
