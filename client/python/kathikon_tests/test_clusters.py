"""Tests a worker that lists a queue which its second cluster forbids."""
import unittest
from hashlib import sha256
from unittest import mock

from kathikon import Client, Worker, task
from kathikon._producer.task import tasks
from kathikon._transport.routing import task_clients
from kathikon.testing import node
from .test_worker import FACTOR, within

TOKEN = "kth_" + "ab" * 32
HASH = sha256(sha256(f"{TOKEN}{b'kathikon'.hex()}".encode()).hexdigest().encode()).hexdigest()


class ClustersTest(unittest.TestCase):
    def test_a_forbidden_queue_that_no_task_names_does_not_block_the_others(self):
        for registry in tasks, task_clients:
            self.enterContext(mock.patch.dict(registry, clear=True))
        urls = [self.enterContext(node()) for _ in range(2)]
        own, admin = (self.enterContext(Client(url)) for url in urls)
        admin.request("PUT", "/v1/users/anonymous", {"rights": ["cluster"]})
        admin.request("PUT", "/v1/users/billing", {"rights": ["enqueue,claim:bill*"]})
        admin.request("POST", "/v1/users/billing/tokens", {"hash": HASH})
        billing = self.enterContext(Client(urls[1], token=TOKEN))
        charge = task("charge", queue="bill", client=billing)(lambda: "paid")
        with self.assertLogs("kathikon", "WARNING") as logged, Worker(own, ["mail", "video", "bill.urgent", "bill"], concurrency={"video": 1}):
            for queue in "bill", "bill.urgent":
                self.assertEqual(charge.options(queue=queue).enqueue().result(30 * FACTOR), "paid")
            self.assertTrue(within(30, lambda: sum("not serving the queue" in line for line in logged.output) == 2), logged.output)
