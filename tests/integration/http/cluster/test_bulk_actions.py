"""Tests a bulk action whose successive requests go to different nodes."""
import itertools
import signal
import threading

from api import FOREVER_MS, HOUR_MS, LINES, get, store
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

    def test_a_request_without_states_makes_progress_if_its_first_pass_is_slow(self):
        store(1499, queue=self.queue, schedule_in_ms=HOUR_MS)
        self.make(after=[self.make(queue=self.queue + "-up")])  # Without a dependent, the cancel skips its first passes.
        leader = self.leader()
        leader.process.send_signal(signal.SIGSTOP)
        threading.Timer(1.5, leader.process.send_signal, [signal.SIGCONT]).start()  # The passes get one second to reach a job.
        first = self.ask(self.others(leader)[0], "POST", "/v1/jobs/cancel?run_ms=0", {"where": {"state": "scheduled", "queue": self.queue}})
        self.assertEqual([answer["done"] for answer in self.go_on(first)][:2], [1000, 500])

    def test_an_ordered_group_keeps_its_order_if_the_leader_dies_during_its_move(self):
        def order(queue):
            return [job["id"] for job in get(f"/v1/jobs?state=available&queue={queue}", Accept=LINES).lines]

        def move(body):
            while (answer := self.ask(node, "POST", f"/v1/jobs/change?timeout_ms={FOREVER_MS}", body))["more"]:
                body = {"next": answer["next"]}

        store(COUNT // 8, queue=self.queue, group="g", group_ordered=True)
        before, leader = order(self.queue), self.leader()
        node = self.others(leader)[0]
        run = threading.Thread(target=move, args=[{"where": {"state": "available", "queue": self.queue}, "queue": self.queue + ".new"}])
        run.start()
        wait_for(lambda: self.counts(node) != {"available": len(before)}, "no job has moved")
        leader.kill()
        run.join()
        leader.start()
        self.assertEqual(order(self.queue + ".new"), before)
