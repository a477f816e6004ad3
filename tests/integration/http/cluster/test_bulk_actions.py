"""Tests a bulk action whose successive requests go to different nodes."""
import contextlib
import http.client
import itertools
import signal
import threading

from api import FOREVER_MS, LINES, get, send, store
from harness import wait_for
from nodes import NODES, NodesTest

COUNT = 40000  # enough to stop a node in the middle of a run


class RunsTest(NodesTest):
    def counts(self, node):
        counts = self.ask(node, "GET", "/v1/queues/" + self.queue)["counts"]
        return {state: count for state, count in counts.items() if count}

    def go_on_and_stop(self, node, other, first):
        """Returns the answer of a node that continues a run and gets SIGTERM as soon as it has made progress."""
        answers = []
        run = threading.Thread(target=lambda: answers.append(self.ask(node, "POST", "/v1/jobs/cancel", {"next": first["next"]})))
        run.start()
        wait_for(lambda: self.counts(other)["cancelled"] > first["done"], "nothing is done")
        node.kill(signal.SIGTERM)
        run.join()
        node.start()
        return answers[0]

    def go_on(self, first):
        """All answers of a run, each from the next node."""
        answers = [first]
        for node in itertools.cycle(NODES):
            if not answers[-1]["more"]:
                return answers
            answers.append(self.ask(node, "POST", "/v1/jobs/cancel", {"next": answers[-1]["next"]}))

    def test_each_job_is_done_once_and_those_that_come_later_are_left_alone(self):
        store(COUNT, queue=self.queue)
        where = {"where": {"state": "available", "queue": self.queue}}
        counted = self.go_on(self.ask(NODES[0], "POST", "/v1/jobs/cancel", {**where, "dry": True}))
        self.assertEqual(sum(answer["done"] for answer in counted), COUNT)
        node, other = self.others(self.leader())
        self.assertEqual(self.counts(other), {"available": COUNT})
        first = self.ask(other, "POST", "/v1/jobs/cancel?run_ms=0", where)  # one page
        self.assertTrue(first["more"])
        later = [self.make() for _ in range(3)]
        answers = [first, *self.go_on(self.go_on_and_stop(node, other, first))]
        self.assertEqual([answer["refused"] for answer in answers], [0] * len(answers))
        self.assertEqual(sum(answer["done"] for answer in answers), COUNT)
        self.assertEqual(self.counts(other), {"available": len(later), "cancelled": COUNT})

    def test_a_delete_finishes_if_the_leader_dies_while_it_serves_the_request(self):
        def interrupted():
            with contextlib.suppress(OSError, http.client.HTTPException):
                send("POST", "/v1/jobs/delete", body, address=leader.http)

        store(COUNT // 8, queue=self.queue)
        leader = self.leader()
        node = self.others(leader)[0]
        body = {"next": self.ask(node, "POST", "/v1/jobs/delete?run_ms=0", {"where": {"state": "available", "queue": self.queue}})["next"]}
        run = threading.Thread(target=interrupted)
        run.start()
        wait_for(lambda: self.counts(node) != {"available": COUNT // 8}, "no job has changed")
        leader.kill()
        run.join()
        while (answer := self.ask(node, "POST", f"/v1/jobs/delete?timeout_ms={FOREVER_MS}", body))["more"]:
            body = {"next": answer["next"]}
        leader.start()
        self.assertEqual(self.counts(node), {})

    def test_an_ordered_group_keeps_its_order_if_the_leader_dies_during_its_move(self):
        def order(queue):
            return [job["id"] for job in get(f"/v1/jobs?state=available&queue={queue}", Accept=LINES).lines]

        def move(body):
            while (answer := self.ask(node, "POST", f"/v1/jobs/change?timeout_ms={FOREVER_MS}", body))["more"]:
                body = {"next": answer["next"]}

        store(COUNT // 8, queue=self.queue, group="g", group_ordered=True)
        before, leader = order(self.queue), self.leader()
        node = self.others(leader)[0]
        self.ask(node, "POST", f"/v1/queues/{self.queue}/pause", {})
        run = threading.Thread(target=move, args=[{"where": {"state": "available", "queue": self.queue}, "queue": self.queue + ".new"}])
        run.start()
        wait_for(lambda: self.counts(node) != {"available": len(before)}, "no job has moved")
        leader.kill()
        run.join()
        leader.start()
        self.assertEqual(order(self.queue + ".new"), before)
