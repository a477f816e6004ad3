"""Tests a declaration that is interrupted by a failover."""
from concurrent.futures import ThreadPoolExecutor

from api import FOREVER_MS, send
from nodes import NodesTest


class DeclareTest(NodesTest):
    def test_a_follower_finishes_the_changes_with_the_next_leader(self):
        def declare(numbers):
            schedules = {str(number): {"cron": "30 4 29 2 *", "job": {"worker": "w"}} for number in numbers}
            return self.ask(node, "POST", f"/v1/declare?timeout_ms={FOREVER_MS}", {"prefix": "failover.", "schedules": schedules})["changes"]

        leader = self.leader()
        node = self.others(leader)[0]
        declare(range(1000))
        with ThreadPoolExecutor() as pool:
            changes = pool.submit(declare, range(1000, 2000))
            while not changes.done() and send("GET", "/v1/schedules/failover.1000", address=leader.http).status != 200:
                pass
            leader.kill()
        leader.start()
        self.assertEqual([one["action"] for one in changes.result()], ["created"] * 1000 + ["deleted"] * 1000)
        self.assertEqual([one["name"] for one in declare([])], [f"failover.{number}" for number in range(1000, 2000)])
