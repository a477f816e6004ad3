"""A program for the API that release 0.6.0 added. It uses only the documented API, and must pass with every later package and node."""
import queue
import time
import unittest

from kathikon import Client, OptionArguments, Worker, current, step, task
from kathikon.testing import node

OPTIONS: OptionArguments = {"queue": "checkouts", "lease": 15}
effects: queue.Queue[str] = queue.Queue()


@task("checkout", **OPTIONS)
def checkout() -> None:
    try:
        effects.put(step("charge", lambda: "charged"))
        while True:
            current().check()
            time.sleep(0.05)
    finally:
        effects.put(step("refund", lambda: "refunded"))


class WithNode(unittest.TestCase):
    def test_cleanup_after_a_cancellation(self) -> None:
        with node(timeout=600) as url, Worker(Client(url), shared_connections=2):
            job = checkout.enqueue()
            self.assertEqual(effects.get(), "charged")
            job.cancel()
            self.assertEqual(effects.get(), "refunded")
