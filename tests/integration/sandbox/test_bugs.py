"""Each fault exposes a bug in one of the applications in apps/, whose corrected version passes."""
import sys

from harness import HANG_S, wait_for
from sandbox import SandboxTest, control


class Bugs(SandboxTest):
    def lines_of(self, process):
        output = process.communicate(timeout=HANG_S)[0]
        self.assertEqual(process.returncode, 0)
        return len(output.splitlines())

    def test_mute_exposes_a_retry_without_an_idempotency_key(self):
        for version, shipments in ("buggy", 2), ("corrected", 1):
            self.setUp()
            control("mute")
            shop = self.start("php", "apps/shop.php", "order", self.queue, version)
            wait_for(lambda: self.counted("lost"))
            control("heal")
            self.assertEqual((self.lines_of(shop), self.jobs("available")), (1, shipments))

    def test_freeze_exposes_a_page_without_a_timeout(self):
        control("freeze/all")
        buggy = self.start("php", "apps/shop.php", "view", self.queue, "buggy")
        wait_for(lambda: self.counted("while_frozen"))
        self.assertEqual(self.lines_of(self.start("php", "apps/shop.php", "view", self.queue, "corrected")), 1)
        self.assertIsNone(buggy.poll())
        control("heal")
        self.assertEqual(self.lines_of(buggy), 1)

    def test_twice_exposes_a_consumer_that_is_not_idempotent(self):
        for version, charges in ("buggy", 10), ("corrected", 5):
            self.setUp()
            control("twice")
            self.assertEqual(self.lines_of(self.start(sys.executable, "apps/billing.py", self.queue, version)), charges)
            self.assertEqual(self.counted("repeated"), 5)

    def test_delay_exposes_requests_in_a_loop(self):
        budget = 15  # Round trips, including up to nine with which the package looks for the nearest node.
        for version in "buggy", "corrected":
            self.setUp()
            control("delay/80ms")
            self.lines_of(self.start(sys.executable, "apps/newsletter.py", self.queue, version))
            self.assertEqual((self.counted("delayed") > budget, self.jobs("available")), (version == "buggy", 20))
