"""Tests when a client uses the leader: with the table that all packages share, and with a transport whose nodes are scripted."""
import json
import unittest
from pathlib import Path
from unittest import mock

from kathikon._base.settings import Node, Settings
from kathikon._transport.http1 import Response, Unanswered, now
from kathikon._transport.leader import Leader
from kathikon._transport.transport import Transport

TABLE = Path(__file__).parents[3] / "tests/integration/workers/leader.json"


def apply(leader, step, at):
    """Return whether the event starts a search."""
    match step["event"]:
        case "response":
            return leader.on_response(step["node"], step.get("invites", False), at)
        case "failure":
            leader.forget(step["node"], at)
        case "found":
            leader.on_found(step["node"], step["ms"] / 1000, 0, step["home_ms"] / 1000)
        case unknown:
            raise ValueError(unknown)
    return False


class TableTest(unittest.TestCase):
    def test_each_event_has_the_effect_in_the_table(self):
        for row in json.loads(TABLE.read_text()):
            with self.subTest(row["name"]):
                leader = Leader(lambda: row["random"])
                for step in row["steps"]:
                    if step["event"] == "call":
                        self.assertEqual(leader.start(0, step["at"] / 1000), step["starts"], step)
                    else:
                        times = range(step["at"], step.get("until", step["at"] + 1), step.get("every", 1))
                        self.assertEqual(sum(apply(leader, step, at / 1000) for at in times), step.get("searches", 0), step)


class TransportTest(unittest.TestCase):
    """The client is busy, its home is node 0, and it knows node 1 as the leader. The clock stands still."""

    def setUp(self):
        self.enterContext(mock.patch("kathikon._transport.nearest._in_background"))
        self.transport = Transport(Settings(tuple(Node("127.0.0.1", port) for port in range(3))), clock=lambda: 0.0)
        self.transport._first, self.leader = 0, self.transport._local.get().leader
        for _ in range(50):
            self.leader.on_response(0, False, 0.0)
        self.leader.on_found(1, 0.001, 0, 0.001)

    def tried(self, at_leader=lambda: (200, {})):
        """Make a call, and return the nodes that it tried."""
        nodes = []

        async def send(node, request):
            nodes.append(node.port)
            status, body = at_leader() if node.port == 1 else (200, {})
            kind = "application/json" if status < 300 else "application/problem+json"
            return Response(status, "", {"content-type": kind, "kathikon-direct": str(node.port == 1).lower()}, json.dumps(body).encode())

        now(self.transport.ask(mock.Mock(send=send), "GET", "/v1/cluster"))
        return nodes

    def test_a_call_continues_at_home_after_a_failed_try(self):
        self.assertEqual([self.tried(), self.tried(lambda: (503, {})), self.tried()], [[1], [1, 0], [0]])

    def test_a_call_continues_at_home_if_another_call_has_already_forgotten_the_leader(self):
        def fail_second():
            self.leader.forget(1, 0.0)
            raise Unanswered

        self.assertEqual([self.tried(fail_second), self.tried()], [[1, 0], [0]])

    def test_unserved_rows_forget_the_leader_and_keep_the_home(self):
        self.assertEqual([self.tried(lambda: (207, {"jobs": [{"status": 503}]})), self.tried()], [[1], [0]])

    def test_a_new_home_forgets_the_leader(self):
        self.transport._move(0, 2)
        self.assertEqual([self.tried(), self.leader.start(0, 0.0)], [[2], 0])
