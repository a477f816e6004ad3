"""Tests completion requests that carry the next claim, through a follower unless a test names another node."""
import itertools
import re
import uuid
from concurrent.futures import ThreadPoolExecutor

from api import FOREVER_MS, HOUR_MS
from harness import wait_for
from nodes import NodesTest

ROUNDS = 20


def rows_of(jobs):
    return [{"id": job["id"], "token": job["token"]} for job in jobs]


def last_index(node):
    return int(re.search(r"^kathikon_log_last_index (\d+)", node.call("GET", "/metrics"), re.MULTILINE)[1])


class CarriedClaimTest(NodesTest):
    def setUp(self):
        super().setUp()
        self.numbers = itertools.count(1)
        self.use(self.others(self.leader())[0])

    def use(self, node):
        self.node, self.session = node, uuid.uuid4().hex
        self.call("PUT", f"sessions/{self.session}", {"ttl_ms": HOUR_MS})

    def call(self, method, path, body=None, status=200):
        return self.ask(self.node, method, f"/v1/{path}", body, status)

    def fill(self, count, **keys):
        jobs = [{"worker": "test", "queue": self.queue, "lease_ms": HOUR_MS, "args": {"n": n}, **keys} for n in range(count)]
        return [row["id"] for row in self.call("POST", "jobs/enqueue", {"jobs": jobs})["jobs"]]

    def next_claim(self, **keys):
        return {"queues": [self.queue], "session": self.session, "number": next(self.numbers), **keys}

    def take(self, count=1):
        return self.call("POST", "jobs/claim", self.next_claim(count=count))["jobs"]

    def carry(self, jobs, claim, status=200, query=""):
        return self.call("POST", f"jobs/complete{query}", {"jobs": rows_of(jobs), "claim": claim}, status)

    def carried(self, jobs, claim, query=""):
        """Completes the jobs, and returns the result of the claim."""
        response = self.carry(jobs, claim, query=query)
        self.assertEqual([row["state"] for row in response["jobs"]], ["completed"] * len(jobs))
        return response["claim"]

    def assert_rounds_share_entries(self, leader, count=1):
        """Checks that every round is filled, and that most take one entry. A tick or a slow machine can add another."""
        jobs, entries = self.take(count), []
        for _ in range(ROUNDS):
            before = last_index(leader)
            jobs = self.carried(jobs, self.next_claim(count=count))["jobs"]
            entries.append(last_index(leader) - before)
            self.assertEqual(len(jobs), count)
        self.assertGreater(entries.count(1), ROUNDS // 2, entries)

    def test_a_round_takes_one_entry_on_any_node(self):
        self.fill(8 * (ROUNDS + 1))
        self.assert_rounds_share_entries(self.leader(), 4)
        self.use(self.leader())
        self.assert_rounds_share_entries(self.node, 4)

    def test_a_completion_frees_the_concurrency_limit_for_its_own_claim(self):
        self.call("PATCH", f"queues/{self.queue}", {"executing_max": 1})
        self.fill(ROUNDS + 2)
        self.assert_rounds_share_entries(self.leader())
        self.assertEqual(self.take(), [])

    def test_a_completion_frees_an_ordered_group_for_its_own_claim(self):
        self.fill(ROUNDS + 2, group="g", group_ordered=True)
        self.assert_rounds_share_entries(self.leader())
        self.assertEqual(self.take(), [])

    def test_the_claim_does_not_overtake_many_completions(self):
        self.call("PATCH", f"queues/{self.queue}", {"executing_max": 400})
        self.fill(800)
        self.assertEqual(len(self.carried(self.take(400), self.next_claim(count=400))["jobs"]), 400)

    def test_an_empty_or_paused_queue_does_not_delay_the_response(self):
        self.fill(3)
        first, second = self.take(2)
        query = f"?timeout_ms={FOREVER_MS}"
        self.assertEqual(self.carried([first], self.next_claim(queues=["empty"]), query), {"jobs": []})
        self.call("POST", f"queues/{self.queue}/pause")
        self.assertEqual(self.carried([second], self.next_claim(), query), {"jobs": []})

    def test_the_claim_takes_the_keys_of_the_claim_route(self):
        self.fill(5)
        urgent = self.fill(1, queue=f"{self.queue}.urgent", args="x" * 800000)
        claim = self.next_claim(queues=[self.queue, f"{self.queue}.urgent=5"], count=1, prefetch=2, lease_ms=HOUR_MS // 2)
        jobs = self.carried(self.take(), claim, "?payloads=text")["jobs"]
        self.assertEqual((jobs[0]["id"], len(jobs[0]["args_text"])), (urgent[0], 800002))
        self.assertEqual([job["lease_ms"] for job in jobs], [HOUR_MS // 2] * 3)

    def test_a_rejected_row_still_gets_its_claim(self):
        self.fill(4)
        first, second = self.take(2)
        for jobs, results in (([{**first, "token": "1"}], [409]), ([{**first, "token": "x"}, second], [400, None])):
            response = self.carry(jobs, self.next_claim(), 207)
            self.assertEqual([row.get("status") for row in response["jobs"]], results)
            self.assertEqual(len(response["claim"]["jobs"]), 1)

    def test_a_rejected_claim_fails_no_row_and_has_the_problem_of_the_claim_route(self):
        changes = ({"count": 5000}, {"queues": ["q=x"]}, {"queues": []}, {"queues": ["no such name"]}, {"number": None},
                   {"session": uuid.uuid4().hex}, {"number": 1})
        self.fill(len(changes) + 2)
        self.numbers = itertools.count(1000)
        for job, change in zip(self.take(len(changes)), changes):
            claim = self.next_claim(**change)
            problem = self.node.call("POST", "/v1/jobs/complete", {"jobs": rows_of([job]), "claim": claim})["claim"]
            self.assertEqual(self.node.request("POST", "/v1/jobs/claim", claim), (problem["status"], problem))
            self.assertEqual(self.show(job["id"])["state"], "completed")
        self.assertEqual(len(self.take(9)), 2)

    def test_a_claim_that_waits_or_lacks_a_session_fails_alone(self):
        claims = {"wait_ms": self.next_claim(wait_ms=1), "session is missing": {"queues": [self.queue]}, "a JSON object": 7}
        self.fill(len(claims) + 1)
        for job, (cause, claim) in zip(self.take(len(claims)), claims.items()):
            response = self.node.call("POST", "/v1/jobs/complete", {"jobs": rows_of([job]), "claim": claim})
            self.assertEqual((response["jobs"][0]["state"], response["claim"]["status"]), ("completed", 400))
            self.assertIn(cause, response["claim"]["detail"])
        self.assertEqual(len(self.take(9)), 1)

    def test_nothing_is_claimed_without_a_valid_completion(self):
        self.fill(1)
        self.assertEqual(self.carry([], self.next_claim()), {"jobs": []})
        self.assertNotIn("claim", self.carry([{"id": "x", "token": "1"}], self.next_claim(), 207))
        for verb in ("enqueue", "fail", "release"):
            self.call("POST", f"jobs/{verb}", {"jobs": [], "claim": self.next_claim()}, 400)
        self.assertEqual(len(self.take()), 1)

    def test_a_repeat_on_either_route_returns_the_same_leases(self):
        self.fill(9)
        done, claim = self.take(2), self.next_claim(count=2)
        first = self.carried(done, claim)
        for self.node in (self.node, self.leader()):
            self.assertEqual(self.carried(done, claim), first)
            self.assertEqual(self.call("POST", "jobs/claim", claim), first)
        claim = self.next_claim(count=2)
        second = self.call("POST", "jobs/claim", claim)
        self.assertEqual(self.carried(first["jobs"], claim), second)
        self.assertEqual([len(first["jobs"]), len(second["jobs"]), len(self.take(9))], [2, 2, 3])

    def test_both_parts_can_be_repeated_after_the_cluster_had_no_majority(self):
        self.use(self.leader())
        ids = self.fill(3)
        done, claim = self.take(), self.next_claim()
        with self.without_majority(self.node):
            response = self.carry(done, claim, 207, "?timeout_ms=300")
        self.assertLessEqual({response["jobs"][0]["status"], response["claim"]["status"]}, {503, 504})
        self.assertEqual([job["id"] for job in self.call("POST", "jobs/claim", claim)["jobs"]], ids[1:2])
        self.assertEqual([job["id"] for job in self.carried(done, claim)["jobs"]], ids[1:2])

    def test_a_worker_gets_each_job_once_across_a_failover(self):
        ids, leader, received = self.fill(1000), self.leader(), []

        def work():
            jobs = self.take(2)
            while jobs:
                received.extend(jobs)
                claim = self.next_claim(count=2)
                result = self.carried(jobs, claim, f"?timeout_ms={FOREVER_MS}")
                jobs = (result if "jobs" in result else self.call("POST", f"jobs/claim?timeout_ms={FOREVER_MS}", claim))["jobs"]

        with ThreadPoolExecutor(1) as pool:
            worker = pool.submit(work)
            wait_for(lambda: received)
            leader.kill()
            leader.start()
            worker.result()
        self.assertEqual([(job["id"], job["attempt"]) for job in received], [(id, 1) for id in ids])
