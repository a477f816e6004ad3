"""Tests that an event stream resumes on another node, and reports a gap if the client was disconnected for too long."""
from api import get, store
from nodes import NODES, NodesTest
from stream import Stream

KEPT = 262144  # events


class StreamsTest(NodesTest):
    def test_a_stream_goes_on_at_another_node_when_its_own_is_killed(self):
        target = f"/v1/events?queue={self.queue}"
        leader = self.leader()
        other = self.others(leader)[0]
        jobs = [self.ask(other, "POST", "/v1/jobs", {"worker": "test", "queue": self.queue}, 201)["id"]]
        with Stream(target, address=leader.http) as stream:
            seen = [stream.next_event()]
            leader.kill()
            with self.assertRaises(OSError):
                stream.next_event()
        jobs += [self.ask(other, "POST", "/v1/jobs", {"worker": "test", "queue": self.queue}, 201)["id"] for _ in range(2)]
        with Stream(target, seen[0].id, other.http) as stream:
            seen += [stream.next_event() for _ in range(2)]
        leader.start()
        self.assertEqual([event.data["job"] for event in seen], jobs)

    def test_a_stream_begins_while_nobody_leads(self):
        node = NODES[0]
        for other in self.others(node):
            other.kill()
        with Stream(f"/v1/events?queue={self.queue}", address=node.http) as stream:  # 200: browsers come once
            for other in self.others(node):
                other.start()
            job = self.ask(node, "POST", "/v1/jobs", {"worker": "test", "queue": self.queue}, 201)["id"]
            self.assertEqual(stream.next_event().data["job"], job)

    def test_who_falls_behind_is_told_and_gets_what_is_left(self):
        store(KEPT + 10, queue=self.queue)
        page = self.good(get("/v1/events?cursor=1"))
        self.assertEqual((page["behind"], page["events"]), (True, []))
        oldest = self.good(get(f"/v1/events?limit=1&cursor={page['cursor']}"))["events"][0]
        self.assertEqual(int(oldest["seq"]), int(page["cursor"]) + 1)
        with Stream("/v1/events", "1") as stream:
            behind = stream.next()
            self.assertEqual((behind.name, behind.id), ("behind", page["cursor"]))
            self.assertEqual(stream.next_event().data, oldest)
