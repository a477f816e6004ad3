"""Tests the leases with the table that all packages share, and the pool's timer with an injected clock."""
import json
import math
import unittest
from pathlib import Path
from unittest import mock

from kathikon import Client
from kathikon._worker.leases import Lease, Leases
from kathikon._worker.plan import plan_pools
from kathikon._worker.pool import UNANSWERED_MAX, Pool

TABLE = Path(__file__).parents[3] / "tests/integration/workers/leases.json"


def apply(leases, step):
    at, token = step["at"] / 1000, step.get("token")
    match step["event"]:
        case "hold":
            leases.held[token] = Lease(token, step["lease_ms"] / 1000, at, at)
        case "end":
            leases.held[token].is_running = False
        case "forget":
            leases.forget(token, step["stored"], at)
        case "heartbeat":
            listed = {token: token in step.get("cancelled", ()) for token in step["jobs"]}
            return leases.heartbeat(at, listed, step["last_claim"], min(step.get("open_claims", ()), default=math.inf))
        case "check":
            return leases.check(at)
        case "lose_session":
            return leases.lose_session()
        case unknown:
            raise ValueError(unknown)
    return []


class TableTest(unittest.TestCase):
    def test_each_event_returns_the_actions_in_the_table(self):
        for row in json.loads(TABLE.read_text()):
            with self.subTest(row["name"]):
                leases = Leases()
                for step in row["steps"]:
                    self.assertEqual(sorted(map(" ".join, apply(leases, step))), step.get("actions", []), step)


class TimerTest(unittest.TestCase):
    def setUp(self):
        self.job, engine = Lease("token", 30, 100, 100.25), mock.Mock()
        self.job.attempt = mock.Mock()
        self.pool, self.ask = Pool(engine, 0, plan_pools(Client(), ["q"], False, 1)[0], 0), engine.watchdog.send
        self.pool.leases.held["token"] = self.job
        self.enterContext(mock.patch("kathikon._worker.pool.log"))

    def test_the_timer_wakes_at_the_deadline_and_asks_the_watchdog_first(self):
        self.assertEqual(self.pool._check_leases(130), 0.25)
        self.pool._check_leases(130.25)
        self.ask.assert_called_once_with({"pool": 0, "asked": 130.25})
        self.job.attempt.stop.assert_not_called()
        self.pool.on_watchdog({"asked": 130.25, "renewed": 90})
        self.job.attempt.stop.assert_called_once_with("lost")

    def test_a_renewal_that_a_blocked_worker_missed_keeps_the_lease(self):
        self.pool.on_watchdog({"asked": 500, "renewed": 495})
        self.pool.on_watchdog({"asked": 510, "renewed": 0})  # from a restarted watchdog
        self.job.attempt.stop.assert_not_called()

    def test_neither_a_delayed_claim_nor_a_silent_watchdog_keeps_an_ended_lease(self):
        self.job.since = 120
        for _ in range(UNANSWERED_MAX + 1):
            self.pool._check_leases(130.9)
        self.job.attempt.stop.assert_called_once_with("lost")
