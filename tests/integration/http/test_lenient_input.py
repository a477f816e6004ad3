"""Tests that input from people, editors and spreadsheets is either accepted or rejected with the reason."""
import json

from api import LINES, ApiTest, post

MARK = b"\xef\xbb\xbf"


class TypedTest(ApiTest):
    def test_a_byte_order_mark_is_no_part_of_a_body(self):
        body = json.dumps({"worker": "test", "queue": self.queue}).encode()
        self.good(post("/v1/jobs", MARK + body), 201)
        answer = self.good(post("/v1/jobs", MARK + body + b"\r\n" + body, {"Content-Type": LINES}))
        self.assertEqual(answer["new"], 2)

    def test_blanks_at_the_end_of_a_key_make_no_second_job(self):
        body = {"worker": "test", "queue": self.queue}
        made = [self.good(post("/v1/jobs", body, {"Idempotency-Key": key}), status)
                for key, status in (("typed-1", 201), ("typed-1 ", 200))]
        self.assertEqual(made[0]["id"], made[1]["id"])

    def test_an_empty_key_is_none(self):
        job = {"worker": "test", "queue": self.queue}
        made = [self.good(post("/v1/jobs", job, {"Idempotency-Key": ""}), 201)["id"] for _ in range(2)]
        self.assertNotEqual(made[0], made[1])

    def test_what_may_mean_two_things_is_refused_with_its_cause(self):
        job = {"worker": "test", "queue": self.queue}
        wide = json.dumps(job).encode("utf-16")
        self.assertIn("UTF-16", self.refused(post("/v1/jobs", wide), 400, "format"))
