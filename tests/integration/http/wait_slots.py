"""Tests a node whose few wait slots are all taken by idle consumers. KTH_HTTP is the node's address."""
import contextlib
import http.client
import json
import re
import time
import unittest

from api import ADDRESS, FOREVER_MS, HANG_S, JSON, ApiTest, get, post, send, store

WAIT = f"wait_ms={FOREVER_MS}"


def metric(name: str) -> int:
    return int(re.search(rf"(?m)^kathikon_{re.escape(name)} (\d+)", get("/metrics").raw.decode())[1])


def until_metric(name: str, value: int) -> None:
    deadline = time.monotonic() + HANG_S
    while (seen := metric(name)) != value:
        assert time.monotonic() < deadline, f"{name} is {seen} instead of {value}"
        time.sleep(0.05)


def sqs(action: str, **parameters: object) -> tuple[int, dict]:
    headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
    with contextlib.closing(http.client.HTTPConnection(ADDRESS, timeout=HANG_S)) as connection:
        connection.request("POST", "/", json.dumps(parameters), headers)
        response = connection.getresponse()
        return response.status, json.load(response)


class WithoutSlots(ApiTest):
    @classmethod
    def setUpClass(cls) -> None:
        slots = metric("http_long_polls_max")
        cls.addClassCleanup(until_metric, "http_long_polls", 0)
        for _ in range(slots):
            poll = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
            cls.addClassCleanup(poll.close)
            poll.request("POST", "/v1/jobs/claim", json.dumps({"queues": ["idle"], "wait_ms": FOREVER_MS}), {"Content-Type": JSON})
        until_metric("http_long_polls", slots)

    def check_claim(self, **keys: object) -> None:
        self.refused(post("/v1/jobs/claim", {"queues": [self.queue], "wait_ms": FOREVER_MS, **keys}), 503, "overloaded")
        job = self.make()
        self.assertEqual([row["id"] for row in self.claim(wait_ms=FOREVER_MS, **keys)], [job])

    def test_a_claim_gets_an_available_job(self) -> None:
        self.assertEqual(self.claim(), [])
        self.check_claim()

    def test_a_session_can_repeat_its_rejected_claim(self) -> None:
        session = "5" * 32
        self.good(send("PUT", f"/v1/sessions/{session}", {"ttl_ms": FOREVER_MS}))
        self.check_claim(session=session, number=1)

    def test_an_sqs_receive_gets_an_available_message(self) -> None:
        url = sqs("CreateQueue", QueueName=self.queue)[1]["QueueUrl"]
        self.assertEqual(sqs("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=20)[0], 503)
        sqs("SendMessage", QueueUrl=url, MessageBody="hello")
        self.assertEqual(sqs("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=20)[1]["Messages"][0]["Body"], "hello")

    def test_a_finished_job_or_batch_is_returned(self) -> None:
        batch = self.good(post("/v1/batches", {}), 201)["id"]
        for path, action in (f"/v1/jobs/{self.make()}", "cancel"), (f"/v1/batches/{batch}", "close"):
            self.refused(get(f"{path}?{WAIT}"), 503, "overloaded")
            self.good(post(f"{path}/{action}"))
            self.good(get(f"{path}?{WAIT}"))
        self.refused(get(f"/v1/jobs/{'7' * 32}?{WAIT}"), 404, "not_found")

    def test_a_page_with_events_or_after_a_long_scan_is_returned(self) -> None:
        cursor = self.good(get("/v1/events?cursor=now"))["cursor"]
        page = f"/v1/events?{WAIT}&queue={self.queue}&cursor={cursor}"
        store(1, queue="other")
        self.refused(get(page), 503, "overloaded")
        store(1000, queue="other")
        self.assertGreater(int(self.good(get(page))["cursor"]), int(cursor))
        job = self.make()
        self.assertEqual([event["job"] for event in self.good(get(page))["events"]], [job])

    def test_a_stream_is_told_to_retry_and_counted(self) -> None:
        counter = 'http_limit_reached_total{limit="long_polls"}'
        before = metric(counter)
        self.assertIn(b"retry: ", get("/v1/events", Accept="text/event-stream").raw)
        self.assertEqual(metric(counter), before + 1)


if __name__ == "__main__":
    unittest.main()
