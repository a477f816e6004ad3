#!/usr/bin/python3 -B
"""Shows that each check accepts a correct history, and rejects the same history with one fact changed."""
import unittest

import checks
from history import History

STATE_AFTER = {"enqueued": "available", "imported": "available", "retried": "available", "changed": "available", "claimed": "executing",
               "failed": "retryable", "lease expired": "retryable", "expired": "cancelled"}
BOTH = "a enqueued, b enqueued, "
IN_TURN = BOTH + "a claimed, a completed, b claimed, b completed"
AT_ONCE = BOTH + "a claimed, b claimed, a completed, b completed"
REVERSED = BOTH + "b claimed, b completed, a claimed, a completed"
ORDERED = {"group": "g", "group_ordered": True}
RAN = {"outcome": "ran", "job": "a", "at_ms": 0, "occurrence_ms": 0}


def run(job, **more):
    return {"job": job, "result": job.upper(), "checksum": "sum", **more}


def history(events=IN_TURN, a=(), b=(), both=(), queue="work", **fields):
    """Returns a history of the jobs a and b, with one event per second."""
    rows, states = [], {}
    for second, text in enumerate(events.split(", ")):
        id, event = text.split(" ", 1)
        before, states[id] = states.get(id), STATE_AFTER.get(event, event)
        rows.append({"job": id, "event": event, "from": before, "to": states[id], "queue": queue, "at_ms": 1000 * second})
    job = {"outcome": "stored", "client": "http", "checksum": "sum", "may_end": ["completed"], "queue": queue, **dict(both)}
    defaults = {"runs": [run("a"), run("b")], "stored": {id: {"state": state, "result": id.upper()} for id, state in states.items()}}
    return History(jobs={"a": {**job, **dict(a)}, "b": {**job, **dict(b)}}, events=rows, **{**defaults, **fields})


def upstream(results):
    return {"b": {"after": ["a"]}, "runs": [run("a"), run("b", upstream=results)]}


def after(events):
    return {"events": IN_TURN.replace(BOTH, f"{BOTH}{events}, ")}


def steps(*results):
    """Returns a job's three attempts, which start after 2, 4 and 6 s and last 1 s, and the step results that they recorded."""
    return {**after("a claimed, a failed, a claimed, a failed"), "runs": [*(run("a", step=result) for result in results), run("b")]}


# For each check, the arguments of a correct history, followed by changes that each break that history.
CASES = [
    (checks.acknowledged_jobs_survive, {}, {"events": "a enqueued"}),
    (checks.only_accepted_jobs_exist, {}, after("a enqueued"), after("c enqueued"), {"a": {"outcome": "rejected"}}),
    (checks.jobs_run_and_finish, {}, {"events": "a enqueued"}, {"events": "a enqueued, a discarded"}, {"runs": []}),
    (checks.finished_jobs_are_retained, {}, {"a": {"is_deleted": True}}),
    (checks.finished_jobs_are_retained, {"stored": {}, "may_evict": True}, {"may_evict": False}, {"events": "a enqueued, a discarded"}),
    (checks.finished_jobs_are_retained, {"events": BOTH + "a discarded, b cancelled", "both": {"may_end": ["discarded", "cancelled"]}, "runs": [],
                                         "stored": {"a": {"state": "discarded"}}, "may_evict": True}, {"may_evict": False}, {"b": {"after": ["a"]}}),
    (checks.jobs_finish_once, {}, {"events": IN_TURN + ", a completed"}, {"events": IN_TURN + ", a imported"}),
    (checks.jobs_finish_once, {**after("a cancelled, a retried"), "a": {"is_retried": True}}, {"a": {}}),
    (checks.jobs_have_one_result, {**after("a claimed, a failed"), "runs": [run("a", result="old"), run("a"), run("b")]},
     {"completions": [["a", "old"]]}, {"runs": [run("b")]}, upstream([["a", "B"]])),
    (checks.arguments_are_intact, {}, {"runs": [run("a", checksum="other")]}),
    (checks.leases_are_exclusive, {}, {"runs": [run("a")] * 2}, {**after("a claimed"), "runs": [run("a")] * 2}, {"leases": [["a", "7"]] * 2}),
    (checks.leases_outlast_failovers, {**after("a claimed, a lease expired"), "a": {"lease_ms": 1000}}, {"outages": [[2100, 2900]]}),
    (checks.claims_follow_priorities, {"a": {"priority": 1}}, {"events": REVERSED}),
    (checks.jobs_start_in_their_time, {"a": {"schedule_in_ms": 2000, "expires_in_ms": 2001}},
     {"a": {"schedule_in_ms": 2001}}, {"a": {"expires_in_ms": 2000}}, {"events": BOTH + "a expired"}),
    (checks.requests_keep_group_order, {"both": ORDERED, "sequences": [["a", "b"]]},
     {"events": "b enqueued, a enqueued"}, after("b changed, a changed"), after("b retried, a retried")),
    (checks.ordered_groups_run_in_order, {"both": ORDERED}, {"events": REVERSED}, {"events": AT_ONCE},
     after("a claimed, a failed, b claimed"), after("b imported, a imported, b claimed")),
    (checks.concurrency_limits_hold, {"both": {"group": "g", "group_limit": 1}}, {"events": AT_ONCE}),
    (checks.concurrency_limits_hold, {"queue": "narrow", "events": AT_ONCE}, {"events": "c claimed, " + AT_ONCE}),
    (checks.rate_limits_hold, {"both": {"group": "g", "group_rate_count": 1, "group_rate_period_ms": 2000}}, {"events": AT_ONCE}),
    (checks.unique_keys_have_one_holder, {"both": {"unique_key": "k"}, "a": {"unique_until": "start"},
                                          "events": "a enqueued, a claimed, b enqueued, a completed, b claimed, b completed"},
     {"a": {}}, {"events": IN_TURN}, {"b": {"unique_key": "other", "outcome": "duplicate"}, "events": "a enqueued"}),
    (checks.unique_keys_have_one_holder, {"both": {"unique_key": "k", "unique_replace": True},
                                          "events": "a enqueued, a claimed, b enqueued, a completed, b claimed, b completed"},
     {"events": AT_ONCE}, {"events": "a enqueued, a claimed, b enqueued, a failed, b claimed"}),
    (checks.jobs_wait_for_upstream_jobs, {"b": {"after": ["a"]}}, {"events": AT_ONCE}, {"events": BOTH + "a discarded, b claimed"}),
    (checks.jobs_wait_for_upstream_jobs, {"batches": {"b": ["a"]}}, {"events": AT_ONCE}),
    (checks.upstream_results_are_whole, {**upstream([["a", "A"]]), "may_evict": True}, upstream(None), upstream([]), upstream([["a", None]])),
    (checks.steps_run_once, {**after("a claimed, a failed"), "runs": [run("a", step=1), run("a", step=1), run("b")]},
     {"runs": [run("a", step=1), run("a", step=2)]}, {"runs": [run("a", error="full")]}),
    (checks.steps_run_once, {**steps(1, 2, 2), "full_disks": [[0, 2000]]}, {"full_disks": [[0, 1999]]}, steps(1, 2, 3)),
    (checks.steps_run_once, {**steps(1, 2, 2), "full_disks": [[3000, 9000]]}, {"full_disks": [[3001, 9000]]}),
    (checks.steps_run_once, {**steps(1, 2), "full_disks": [[4100, 4900]]}, steps(1, 1, 2), {"full_disks": [[5001, 9000]]}),
    (checks.schedules_fire_once, {"schedules": {"s": [RAN]}}, {"schedules": {"s": [RAN, {**RAN, "job": "b"}]}}),
    (checks.schedules_skip_only_overlaps, {"schedules": {"s": [RAN, {"outcome": "skipped", "at_ms": 2500}]}},
     {"events": "a enqueued, a cancelled"}, {"a": {"queue": "source"}}),
    (checks.nodes_agree, {"digests": ["1", "1", "1"]}, {"digests": ["1", "2", "1"]}),
]


class Checks(unittest.TestCase):
    def test_correct_histories_pass_all_checks(self):
        for _, correct, *_ in CASES:
            self.assertEqual(checks.violations(history(**correct), checks.ALL), {}, correct)

    def test_doctored_histories_fail(self):
        for check, correct, *changes in CASES:
            for change in changes:
                self.assertTrue(list(check(history(**{**correct, **change}))), f"{check.__name__} accepts {change}")

    def test_every_check_has_a_case(self):
        self.assertEqual({case[0] for case in CASES}, set(checks.ALL))


if __name__ == "__main__":
    unittest.main()
