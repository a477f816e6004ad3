"""Tests redrives, moves and loads beside a worker. A proxy runs the worker before each request of the CLI."""
import subprocess
import threading
import time
import unittest

from harness import BUILD, ENVIRONMENT, HANG_S, Cluster, wait_for
from random_actions import WAITING, proxy
from workload import HOUR_MS


class Transfers(unittest.TestCase):
    def setUp(self):
        self.use_new_node()

    def use_new_node(self):
        [self.node] = self.enterContext(Cluster(1, segment_size="8M", election_timeout=100))
        wait_for(lambda: (cluster := self.node.call("GET", "/v1/cluster"))["level"] == cluster["level_known"])
        self.cli("queues set main --dead-letter-queue dead --dead-letter-after 1")

    def launch(self, words, address):
        return subprocess.Popen([BUILD / "kathikon", "--nodes", address, "--timeout", f"{HANG_S}s", "--yes", *words.split()],
                                env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, cwd=self.node.log.parent)

    def cli(self, words, address=None):
        process = self.launch(words, address or self.node.client)
        output, errors = process.communicate(timeout=HANG_S)
        self.assertEqual(process.returncode, 0, errors)
        return output

    def dump_for_new_node(self):
        dump = self.cli("cluster dump")
        self.use_new_node()
        self.node.log.with_name("dump").write_bytes(dump)

    def post(self, verb, **body):
        return self.node.call("POST", "/v1/jobs/" + verb, body)

    def enqueue(self, numbers, fields):
        for at in range(0, len(numbers), 1000):
            self.post("enqueue", jobs=[{"worker": "w", "queue": "main", "args": n, **fields(n)} for n in numbers[at:at + 1000]])

    def attempt(self, outcome, queue, **fields):
        if jobs := self.post("claim", queues=[queue], count=500, lease_ms=HOUR_MS)["jobs"]:
            time.sleep(0.002)  # Job histories count in milliseconds.
            self.post(outcome, jobs=[{"id": job["id"], "token": job["token"], **fields} for job in jobs])
        return [job["args"] for job in jobs]

    def drain(self, outcome="complete", queue="main"):
        return [number for numbers in iter(lambda: self.attempt(outcome, queue), []) for number in numbers]

    def enqueue_groups(self):
        self.enqueue(range(1200), lambda n: {"group": str(n // 12), "group_ordered": True, "priority": n % 3})

    def kill_and_repeat(self, words):
        def work_and_kill():
            with lock:
                ran.extend([] if ran else self.drain())
                if ran:
                    process.kill()

        ran, lock = [], threading.Lock()
        with proxy(self.node.client_port, work_and_kill) as address:
            process = self.launch(words, address)
            process.communicate(timeout=HANG_S)
        self.assertLess(process.returncode, 0)
        self.cli(words)
        self.assertEqual(sorted(ran + self.drain(), key=lambda n: n // 12), list(range(1200)))

    def test_a_killed_and_repeated_redrive_runs_each_job_once_and_in_order(self):
        self.enqueue_groups()
        self.drain("fail")
        self.attempt("release", "dead")  # Each group's head is now listed last.
        self.kill_and_repeat("queues redrive dead")

    def test_a_killed_and_repeated_load_runs_each_job_once_and_in_order(self):
        self.enqueue_groups()
        self.dump_for_new_node()
        self.kill_and_repeat("cluster load dump")

    def test_a_redrive_returns_every_job_although_some_fail_again(self):
        self.enqueue(range(1200), lambda n: [{"priority": 5}, {}, {"group": "g"}][n % 3])
        self.drain("fail")
        ran, lock = set(), threading.Lock()

        def work():
            with lock:
                ran.update(self.drain("fail"))

        with proxy(self.node.client_port, work) as address:
            self.cli("queues redrive dead", address)
        work()
        self.assertEqual(len(ran), 1200)

    def test_a_move_task_returns_every_job_although_some_fail_again(self):
        self.enqueue(range(3), lambda n: {"priority": 5 if n < 2 else 0})
        self.drain("fail")
        task = {"SourceArn": "arn:aws:sqs:us-east-1:000000000000:dead", "MaxNumberOfMessagesPerSecond": 1}
        headers = {"X-Amz-Target": "AmazonSQS.StartMessageMoveTask", "Content-Type": "application/x-amz-json-1.0"}
        self.assertEqual(self.node.request("POST", "/", task, headers)[0], 200)
        ran = []
        wait_for(lambda: ran.extend(self.drain("fail")) or len(ran) >= 3)
        self.assertEqual(ran, [0, 1, 2])

    def test_a_job_that_ran_in_the_dead_letter_queue_keeps_its_new_place(self):
        for outcome, fields in ("fail", {}), ("release", {}), ("snooze", {"delay_ms": HOUR_MS}):
            with self.subTest(outcome):
                self.enqueue([3, 4], lambda _: {"group": "g", "group_ordered": True})
                self.drain("fail")
                self.enqueue([1, 2], lambda _: {"group": "g", "group_ordered": True})
                self.attempt(outcome, "dead", **fields)
                self.cli("queues redrive dead")
                self.dump_for_new_node()
                self.cli("cluster load dump")
                self.cli("queues pause main")
                self.cli("group move main g other")
                self.cli("queues resume main")
                self.assertEqual(self.drain(queue="other"), [1, 2, 3, 4])

    def test_a_delete_takes_a_whole_chain_but_no_other_cancelled_job(self):
        self.enqueue(range(1, 1202), lambda n: {"id": f"{n:032x}", **({"after": [f"{n - 1:032x}"]} if n > 1 else {})})
        self.post(f"{1201:032x}/cancel")
        time.sleep(0.002)
        step = self.post("delete", where={"queue": "main", "states": WAITING})
        while step["more"]:
            step = self.post("delete", next=step["next"])
        counts = self.node.call("GET", "/v1/queues/main")["counts"]
        self.assertEqual((sum(counts.values()), counts["cancelled"]), (1, 1))
