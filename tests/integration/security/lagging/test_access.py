"""Tests that a lagging node acts only for valid access tokens, and that changes of access cost no lease."""
import json
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from urllib.request import Request, urlopen

from harness import BUILD, ENVIRONMENT, ROOT, wait_for
from lagging_cluster import LaggingCluster
from raw_client import Client, SqsError

JOB = {"worker": "charge", "queue": "pay"}
RIGHTS = "enqueue,claim,inspect:pay claim:python claim:shell"
BRIEFLY = "?timeout_ms=2000"


class LaggingNodeTest(unittest.TestCase):
    def setUp(self):
        self.cluster = LaggingCluster(self.enterContext(ExitStack()))
        self.token_file, self.release = self.cluster.directory / "token", self.cluster.directory / "release"

    def deploy(self, token):
        fresh = self.token_file.with_suffix(".new")
        fresh.touch(0o600)
        fresh.write_text(token)
        fresh.replace(self.token_file)

    def start_workers(self):
        """Starts a worker for each protocol, and gives each a job that has no second attempt."""
        cluster = self.cluster
        environment = ENVIRONMENT | {"KATHIKON_TOKEN_FILE": self.token_file, "PYTHONPATH": ROOT / "client/python",
                                     "KATHIKON_NODES": cluster.third.client, "KATHIKON_URL": f"{cluster.third.url},{cluster.second.url}"}
        script = f"for _ in $(seq 2000); do [ -e '{self.release}' ] && break; sleep 0.5; done"
        self.workers = [self.enterContext(subprocess.Popen(command, env=environment)) for command in (
            [BUILD / "kathikon", "work", "--queue", "shell", "--exec", script],
            [sys.executable, Path(__file__).with_name("worker.py"), self.release])]
        for worker in self.workers:
            self.addCleanup(worker.kill)
        self.jobs = [cluster.call("POST", "jobs", {"worker": "hold", "queue": queue, "max_attempts": 1, "lease_ms": 60_000})["id"]
                     for queue in ("shell", "python")]
        wait_for(lambda: self.states() == {"executing"})

    def states(self):
        return {self.cluster.call("GET", f"jobs/{job}")["state"] for job in self.jobs}

    def check_workers(self):
        """Checks that both workers finish their jobs and claim new ones, without opening another session."""
        self.release.touch()
        self.jobs += [self.cluster.call("POST", "jobs", {"worker": "hold", "queue": queue})["id"] for queue in ("shell", "python")]
        wait_for(lambda: not self.states() & {"available", "executing"} or any(worker.poll() for worker in self.workers))
        self.assertEqual(self.states(), {"completed"})
        self.assertEqual(len(self.cluster.call("GET", "sessions")["sessions"]), 2)

    def token_id(self, token):
        return self.cluster.call("GET", "whoami", token=token)["token"]["id"]

    def producers(self, token):
        """Returns functions that enqueue through node 3 and return the status: for HTTP, for the dashboard's login, and for SQS."""
        node = self.cluster.third
        with urlopen(Request(node.url + "/v1/login", json.dumps({"token": token}).encode(), {"Content-Type": "application/json"})) as login:
            browser = {"Cookie": login.headers["Set-Cookie"].split(";")[0], "Kathikon-Session": json.load(login)["session"]}
        sqs = Client("json", self.cluster.output("token --access-key", token), token, endpoint=node.url)

        def send(_query):
            try:
                sqs.SendMessage(QueueUrl=node.url + "/queue/pay", MessageBody="x")
            except SqsError as error:
                return error.status
            return 201

        return [lambda query: self.cluster.request("POST", "jobs" + query, JOB, token, node)[0],
                lambda query: node.request("POST", "/v1/jobs" + query, JOB, browser)[0], send]

    def check_access(self, fall_behind, knows_of_lag=True):
        cluster, third = self.cluster, self.cluster.third
        old, kept, former, own = map(cluster.output, [f"user set app {RIGHTS}", "user token app", "user set sam inspect:pay",
                                                      "user token admin"])
        self.deploy(old)
        wait_for(lambda: cluster.request("GET", "whoami", token=own, node=third)[0] == 200)
        self.start_workers()
        revoked, valid = self.producers(old), self.producers(kept)
        self.assertEqual([enqueue("") for enqueue in revoked], [201] * 3)

        fall_behind()
        new = cluster.output("user token app")
        self.deploy(new if knows_of_lag else kept)
        with ThreadPoolExecutor(8) as pool:
            for done in pool.map(cluster.run, [f"user revoke app {self.token_id(old)}", "user delete sam"]):
                self.assertEqual((done.returncode, done.stdout), (0, ""))
                self.assertRegex(done.stderr, r"(?s)node 3 (has not|may not have) applied the change.*stop that node if a majority remains")
            cluster.output("user set sam cluster")
            cluster.call("DELETE", f"users/admin/tokens/{self.token_id(own)}", token=own, node=third)
            attempts = [pool.submit(enqueue, BRIEFLY) for enqueue in revoked]
            attempts += [pool.submit(lambda request: cluster.request(*request, node=third)[0], request) for request in (
                ("POST", "jobs/claim" + BRIEFLY, {"queues": ["pay"]}, old),
                ("PUT", "users/extra" + BRIEFLY, {"rights": ["cluster"]}, former),
                ("PUT", "users/extra" + BRIEFLY, {"rights": ["cluster"]}, own),
                *[("GET", "whoami" + BRIEFLY, None, new)] * knows_of_lag)]
            self.assertNotEqual(cluster.run("--timeout 2s enqueue charge --queue pay", old, third).returncode, 0)
            self.assertLessEqual({attempt.result() for attempt in attempts}, {503, 504})
        self.assertEqual([enqueue("") for enqueue in valid], [201] * 3)
        self.assertEqual(cluster.call("GET", "queues/pay")["counts"]["available"], 6)
        self.assertEqual(cluster.request("GET", "users/extra")[0], 404)
        self.check_workers()

    def test_a_node_with_a_full_disk(self):
        self.check_access(self.cluster.fill_disk)
        cluster = self.cluster
        cluster.third.wait_ready()
        status, problem = cluster.request("GET", "whoami?timeout_ms=600000", token=self.token_file.read_text(), node=cluster.third)
        self.assertEqual((status, problem["type"]), (503, "urn:kathikon:unavailable"))
        self.assertEqual(cluster.request("GET", "whoami", token="kth_malformed", node=cluster.third)[0], 401)

    def test_a_node_with_a_hung_disk(self):
        self.check_access(self.cluster.hang_disk)

    def test_a_node_that_copies_a_snapshot(self):
        self.check_access(self.cluster.copy_snapshot)

    def test_a_standby_behind_a_narrow_link(self):
        self.check_access(self.cluster.narrow_link, knows_of_lag=False)

    def test_a_grant_keeps_the_sessions_of_live_workers(self):
        self.deploy(self.cluster.output(f"user set app {RIGHTS}"))
        wait_for(lambda: self.cluster.request("GET", "whoami", token=self.token_file.read_text(), node=self.cluster.third)[0] == 200)
        self.start_workers()
        for grant in "claim:*", "manage:*", "cluster":
            self.cluster.output(f"user set app {RIGHTS} {grant}")
            self.check_workers()

    def test_a_revocation_names_only_the_node_that_hangs_or_is_down(self):
        def named_nodes(is_own):
            token = self.cluster.output("user token admin")
            done = self.cluster.run(f"user revoke admin {self.token_id(token)}", token if is_own else None)
            self.assertEqual(done.returncode, 0, done.stderr)
            return [node.id for node in self.cluster.nodes if f"node {node.id} " in done.stderr]

        # A busy machine can delay any node beyond the CLI's wait.
        wait_for(lambda: named_nodes(False) == named_nodes(True) == [])
        self.cluster.third.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: all(named_nodes(False) == [3] for _ in range(2)))
        self.cluster.third.kill()
        wait_for(lambda: named_nodes(False) == named_nodes(True) == [3])
