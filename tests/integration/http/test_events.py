"""Tests job events: pagination, long polling and streaming."""
import threading

from api import FOREVER_MS, ApiTest, get, post
from stream import Stream


class EventsTest(ApiTest):
    def events(self, arguments):
        return self.good(get(f"/v1/events?queue={self.queue}&{arguments}"))

    def test_pages_have_each_event_once(self):
        job = self.held()[0].rpartition("/")[2]
        other = self.make()
        rows, cursor = [], "0"
        while page := self.events(f"limit=2&cursor={cursor}")["events"]:
            rows += page
            cursor = page[-1]["seq"]
        self.assertEqual([(row["job"], row["event"], row.get("from"), row["to"]) for row in rows],
                         [(job, "enqueued", None, "available"), (job, "claimed", "available", "executing"),
                          (other, "enqueued", None, "available")])
        self.assertEqual(self.events(f"job={job}")["events"], rows[:2])
        self.assertEqual(self.events("state=executing")["events"], rows[1:2])
        self.assertEqual(self.events("cursor=now")["events"], [])

    def test_who_waits_is_answered_when_something_happens(self):
        cursor = self.events("cursor=now")["cursor"]
        answers = []
        waiting = threading.Thread(target=lambda: answers.append(self.events(f"cursor={cursor}&wait_ms={FOREVER_MS}")))
        waiting.start()
        post("/v1/jobs", {"worker": "test", "queue": "another"})
        job = self.make()
        waiting.join()
        self.assertEqual([row["job"] for row in answers[0]["events"]], [job])
        self.assertEqual(self.events("cursor=now&wait_ms=1")["events"], [])

    def test_a_stream_has_them_as_they_happen(self):
        with Stream(f"/v1/events?queue={self.queue}&cursor=now") as stream:
            begin = stream.next()
            self.assertEqual((begin.name, begin.data), (None, None))  # it tells where it begins
            job, token = self.held()
            self.good(post(job + "/fail", {"token": token, "permanent": True}))
            happened = [stream.next_event() for _ in range(3)]
        self.assertEqual([event.name for event in happened], ["enqueued", "claimed", "failed"])
        self.assertEqual([event.data["seq"] for event in happened], [event.id for event in happened])
        with Stream(f"/v1/events?queue={self.queue}&cursor=now", happened[0].id) as stream:
            self.assertEqual([stream.next_event() for _ in range(2)], happened[1:])

    def test_a_stream_that_leaves_much_out_says_how_far_it_looked(self):
        self.make()
        last = self.events("state=available")["cursor"]
        with Stream(f"/v1/events?queue={self.queue}&state=discarded") as stream:
            quiet = stream.next()
        self.assertEqual((quiet.name, quiet.data), (None, None))
        self.assertGreaterEqual(int(quiet.id), int(last))

    def test_it_says_what_is_wrong_with_its_arguments(self):
        for arguments, field in (("cursor=x", "cursor"), ("limit=0", "limit"), ("limit=1001", "limit"), ("job=5", "job"),
                                 ("state=open", "state"), ("wait_ms=600001", "wait_ms"), ("queue=" + "q" * 129, "queue")):
            with self.subTest(arguments):
                self.refused(get("/v1/events?" + arguments), 400, "invalid", field=field)
        words = self.refused(get(f"/v1/events?cursor={2**60}"), 400, "invalid")
        self.assertIn("another cluster", words)
