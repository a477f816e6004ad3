#!/usr/bin/python3 -B
"""Shows that each check of the workers accepts a correct history, and rejects the same history with one fact changed."""
import unittest
from dataclasses import replace

import worker_checks as checks
from history import Exchange, History, Lease
from taps import FRAME, FrameTap, HttpTap

# Unless a case says otherwise, the worker w claims a job after 10 s, and the lease of 9 s expires because of a partition.
EXPIRED = Lease("a", 1, "w", 10_000, 19_000, "lease expired", "lease expired", True, "w-1", [10_000])
UNSTARTED = replace(EXPIRED, starts=[])
CRASHED = replace(EXPIRED, ending="failed", error=checks.CRASH_REPORT)
COMPLETED = Lease("a", 2, "w", 30_000, 31_000, "completed", starts=[30_000])
CLAIM = Exchange(10_000, "session", 1, 1, 0, [1], 10_000, 10_000)
HEARTBEAT = Exchange(13_000, tokens=[1], answered_ms=13_000, delivered_ms=13_000)
EMPTY = replace(CLAIM, asked_ms=1000, answered_ms=2000, tokens=[])
NEXT = replace(EMPTY, asked_ms=3000, answered_ms=4000, number=2)
REQUEUED = Lease("a", 1, "push", 10_000, 11_000, "released", starts=[10_000])
BROKEN = Lease("a", 2, "push", 12_000, 13_000, "failed", checks.NO_RESPONSE, True, starts=[12_000])
TIMED_OUT = replace(BROKEN, error=checks.TIMEOUT, ended_ms=32_000)


def trouble(kind: str, start: int = 10_001, end: int = 30_000, name: str = "w") -> dict:
    return {"troubles": [[name, kind, start, end]]}


def starved(name: str, at_ms: int, ms: int) -> dict:
    return {"delays": [[now, {"w": 0, "push": 0, "cluster": 0, name: ms * (now >= at_ms)}] for now in range(0, 40_000, 400)]}


def lease(**changes: object) -> dict:
    return {"fleet": [replace(EXPIRED, **changes)]}


def runs_until(ms: int, since: int = 10_200) -> dict:
    return lease(runs=list(range(since, ms + 1, 200)), ended_ms=22_000)


def crashes(last_error: str = "it kept crashing", **last_of_bystander: object) -> dict:
    """Returns three crashes of the job b, with the job a beside it."""
    bystander = [replace(CRASHED, process=f"w-{n}", claimed_ms=1000 * n, ended_ms=1000 * n + 500) for n in (11, 12, 13)]
    poison = [replace(one, job="b", crashes=[one.claimed_ms]) for one in bystander]
    poison[-1].error += last_error
    return {"fleet": [*poison, *bystander[:2], replace(bystander[2], **last_of_bystander)], "job": {"attempts": 3}}


def pushed(*leases: Lease) -> dict:
    return {"fleet": list(leases), "exchanges": [replace(CLAIM, tokens=[1, 2])]}


def history(job: dict | None = None, **fields: object) -> History:
    job = {"lease_ms": 9000, "attempts": 2, "max_attempts": 3, "available_at_ms": 19_200, **(job or {})}
    defaults = {"fleet": [EXPIRED], "exchanges": [CLAIM], "events": [{"at_ms": 10_000}, {"at_ms": 13_000}]}
    return History(jobs={"a": job, "b": job}, **{**defaults, **trouble("network"), **starved("w", 0, 0), **fields})


LAST, START, STOP, POISON, POSTPONE, PAY, ACCOUNT, HOLD, EXCUSE, DEADLINE = checks.ALL
# For each check, the arguments of a correct history, followed by changes that each break that history.
CASES = [
    (LAST, {}, lease(ended_ms=18_700), lease(ending="session lost"), {"exchanges": [CLAIM, HEARTBEAT]},
     {"exchanges": [CLAIM, replace(CLAIM, asked_ms=13_000)]}),
    (LAST, {**lease(ending="session lost", ended_ms=20_000), "job": {"lease_ms": 600_000}}, lease(ended_ms=20_000)),
    (START, lease(starts=[30_000]), {"exchanges": [replace(CLAIM, delivered_ms=19_300)]}),
    (START, {**lease(starts=[30_000]), **trouble("frozen", 10_001)}, trouble("frozen", 9999)),
    (STOP, runs_until(20_400), runs_until(20_600)),
    (STOP, runs_until(30_000, since=29_800), runs_until(32_000, since=29_800)),
    (STOP, {**runs_until(23_000), "exchanges": [CLAIM, HEARTBEAT]}, {"exchanges": [CLAIM, replace(HEARTBEAT, delivered_ms=0)]}),
    (STOP, {**runs_until(23_000), **trouble("signal", end=22_000)}, trouble("signal", end=21_000), trouble("signal", name="other")),
    (STOP, {**runs_until(23_000), **starved("w", 20_000, 2600)},
     starved("w", 20_000, 2500), starved("w", 18_000, 2600), starved("cluster", 20_000, 2600)),
    (POISON, crashes(process="w-14"), crashes(), crashes("", process="w-14")),
    (POISON, crashes(claimed_ms=13_500, ended_ms=14_000), crashes(claimed_ms=13_499, ended_ms=14_000)),
    (POISON, crashes(checks.NO_RESPONSE, process="w-14"), crashes(checks.NO_RESPONSE, error=checks.NO_RESPONSE)),
    (POSTPONE, {"fleet": [CRASHED, COMPLETED]}, {"job": {"available_at_ms": 19_201}}),
    (POSTPONE, {"fleet": [UNSTARTED, CRASHED, COMPLETED], "job": {"available_at_ms": 25_000}, **trouble("death")},
     {"fleet": [CRASHED, COMPLETED]}),
    (PAY, {}, {"troubles": []}, trouble("network", name="other"), trouble("network", 0, 4999), trouble("network", 19_001),
     lease(ending="failed", error="the worker lost track of the job")),
    (PAY, {"fleet": [CRASHED], **trouble("death")}, trouble("death", 0, 4999), trouble("death", 24_001), trouble("shutdown")),
    (PAY, {"fleet": [UNSTARTED], **trouble("shutdown")}, lease()),
    (PAY, {**trouble("outage", name="cluster"), "job": {"lease_ms": 6000}}, {"job": {}}, {"troubles": []}),
    (PAY, {"troubles": [], **starved("cluster", 15_000, 5000)}, starved("cluster", 15_000, 4900), starved("cluster", 21_000, 5000)),
    (PAY, {"fleet": [UNSTARTED], "troubles": [], "exchanges": [replace(CLAIM, delivered_ms=0)]}, {"exchanges": [CLAIM]}),
    (PAY, {"fleet": [UNSTARTED], "exchanges": [replace(CLAIM, delivered_ms=18_000)]}, {"exchanges": [replace(CLAIM, delivered_ms=17_999)]}),
    (PAY, {"fleet": [UNSTARTED], "exchanges": [EMPTY, CLAIM], **trouble("death")}, {"exchanges": [EMPTY, NEXT, CLAIM]}),
    (PAY, {"fleet": [UNSTARTED], "exchanges": [EMPTY, NEXT, replace(CLAIM, delivered_ms=0)], **trouble("election", 0, 1000, "cluster")},
     trouble("election", 0, 999, "cluster")),
    (PAY, {"fleet": [UNSTARTED, replace(UNSTARTED, job="b", token=2, is_counted=False)], "exchanges": [replace(CLAIM, tokens=[1, 2])],
           **trouble("death")},
     {"fleet": [UNSTARTED, replace(UNSTARTED, job="b", token=2)]}),
    (ACCOUNT, {"fleet": [CRASHED, COMPLETED]}, {"job": {"attempts": 1}}, {"job": {"max_attempts": 1}}),
    (ACCOUNT, {"fleet": [replace(COMPLETED, ending="released"), COMPLETED], "job": {"attempts": 1}}, lease(starts=[10_000, 11_000])),
    (ACCOUNT, {"fleet": [replace(CRASHED, is_counted=False), COMPLETED], "job": {"attempts": 1}, "exchanges": [replace(CLAIM, prefetch=1)]},
     {"exchanges": [CLAIM]}),
    (ACCOUNT, {**pushed(replace(REQUEUED, ending="snoozed"), COMPLETED), "job": {"attempts": 1}},
     {"fleet": [replace(COMPLETED, ending="snoozed"), COMPLETED]}),
    (PAY, {**pushed(*[REQUEUED] * 5, BROKEN), **trouble("death", name="endpoint")}, pushed(*[REQUEUED] * 4, BROKEN),
     pushed(replace(EXPIRED, worker="push")), pushed(*[REQUEUED] * 5, replace(BROKEN, error="HTTP 500")),
     {"exchanges": [CLAIM, replace(CLAIM, session="new", tokens=[2])]},
     trouble("outage", name="endpoint"), trouble("death", 11_300, name="endpoint"), trouble("death", end=11_999, name="endpoint")),
    (PAY, pushed(TIMED_OUT), pushed(replace(TIMED_OUT, ended_ms=31_700))),
    (HOLD, {**pushed(*[REQUEUED] * 4), **trouble("outage", 9000, name="endpoint")}, pushed(*[REQUEUED] * 5)),
    (EXCUSE, pushed(REQUEUED, *[replace(REQUEUED, crashes=[10_000])] * 5), pushed(*[replace(REQUEUED, crashes=[10_000])] * 6)),
    (DEADLINE, {**pushed(REQUEUED, COMPLETED), **trouble("shutdown", name="push")},
     pushed(REQUEUED, replace(COMPLETED, claimed_ms=29_700)), pushed(replace(TIMED_OUT, ended_ms=13_000), COMPLETED)),
]


class Checks(unittest.TestCase):
    def test_correct_histories_pass_all_checks(self) -> None:
        for _, correct, *_ in CASES:
            self.assertEqual([message for check in checks.ALL for message in check(history(**correct))], [])

    def test_doctored_histories_fail(self) -> None:
        for check, correct, *changes in CASES:
            for change in changes:
                self.assertTrue(list(check(history(**{**correct, **change}))), f"{check.__name__} accepts {change}")

    def test_every_check_has_a_case(self) -> None:
        self.assertEqual({case[0] for case in CASES}, set(checks.ALL))


class Taps(unittest.TestCase):
    def check_bytewise(self, tap: FrameTap | HttpTap, request: bytes, response: bytes) -> None:
        for byte in request:
            tap.see_request(bytes([byte]), 5)
        self.assertEqual([seen for byte in response for seen in tap.see_response(bytes([byte]))], [Exchange(5, tokens=[7])])

    def test_http_messages_may_be_split_anywhere(self) -> None:
        for rest in (b'Content-Length: 24\r\n\r\n{"jobs":[{"token":"7"}]}',
                     b'Transfer-Encoding: chunked\r\n\r\n9\r\n{"jobs":[\r\nf\r\n{"token":"7"}]}\r\n0\r\n\r\n'):
            self.check_bytewise(HttpTap(), b"POST /v1/sessions/1/heartbeat HTTP/1.1\r\n\r\n" * 2,
                                b"HTTP/1.1 503 Service Unavailable\r\n\r\nHTTP/1.1 200 OK\r\n" + rest)

    def test_frames_may_be_split_anywhere(self) -> None:
        header, job = bytes([0, 0, 0, 0, 8, 0, 0, 0]), bytes(range(16))
        response = FRAME.pack(32, 1, 4) + header + job + (7).to_bytes(8, "little")
        self.check_bytewise(FrameTap({job.hex(): {}}), FRAME.pack(8, 1, 3) + header, response)


if __name__ == "__main__":
    unittest.main()
