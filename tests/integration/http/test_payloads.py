"""Tests that arguments, results and metadata are preserved byte for byte."""
import base64
import json

from api import JSON, LINES, ApiTest, get, post, send

# Values that a JSON parser would alter: large numbers, number formats, whitespace, key order, duplicate keys and escapes.
VALUES = (
    '{"id":1970670598291982290, "z":1.50,"a":-0 ,\t"e":1E+2, "a":[ ], "s":"\\u00e4\\/,}\\"{ä" }',
    "18446744073709551616", "null", '""', "[[],{}]", '[1,\n 2]',
)
TEXTS = ("", "plain", "tab\t, line\n, zero\0, escape\x1b, \u2028, \U0001f600", " 1", '{"a":', "1 2")
BYTES = (b"\xff\xfe\0\x01", bytes(range(256)), b"\xed\xa0\x80")


class PayloadsTest(ApiTest):
    def sent(self, key, text):
        """A job whose body has the text as it stands; its path."""
        body = '{"worker":"test", "queue":"%s", "%s": %s }' % (self.queue, key, text)
        return "/v1/jobs/" + self.good(post("/v1/jobs", body), 201)["id"]

    def test_json_keeps_its_bytes(self):
        for value in VALUES:
            with self.subTest(value):
                job = self.sent("args", value)
                self.assertIn(b'"args":' + value.encode() + b",", get(job).raw)
                self.assertEqual(get(job + "?payloads=text").json["args_text"], value)
                claimed = post("/v1/jobs/claim?payloads=text", {"queues": [self.queue]})
                self.assertEqual(claimed.json["jobs"][0]["args_text"], value)
                token = claimed.json["jobs"][0]["token"]
                self.good(post(job + "/complete", '{"token":"%s","result":%s}' % (token, value)))
                self.assertIn(b'"result":' + value.encode() + b"}", get(job).raw)

    def test_lines_keep_the_bytes_of_json(self):
        value = VALUES[0]
        line = '{"args":%s,"worker":"test","queue":"%s"}' % (value, self.queue)
        self.good(post("/v1/jobs", line, {"Content-Type": LINES}))
        self.assertIn(b'"args":' + value.encode() + b"}", post("/v1/jobs/claim", {"queues": [self.queue]}).raw)

    def test_text_comes_as_text(self):
        for text in TEXTS:
            with self.subTest(text):
                job = get(self.sent("args_text", json.dumps(text))).json
                self.assertEqual(job["args_text"], text)
        self.assertEqual(get(self.sent("args_text", '"[1]"')).json["args"], [1])  # the first name that fits

    def test_any_bytes_come_as_base64(self):
        for value in BYTES:
            with self.subTest(value):
                job = get(self.sent("args_base64", json.dumps(base64.b64encode(value).decode()))).json
                self.assertEqual(base64.b64decode(job["args_base64"], validate=True), value)
        self.assertEqual(get(self.sent("args_base64", '"aMOk"')).json["args_text"], "hä")

    def test_large_ones_arrive_whole(self):
        for text in ("x" * 1048574, "".join(map(str, range(150000)))):
            self.assertEqual(get(self.sent("args", f'"{text}"')).json["args"], text)
        self.refused(post("/v1/jobs", {"worker": "test", "args": "x" * 1048575}), 413, "too_large", field="args")

    def test_meta_keeps_its_bytes(self):
        for value in VALUES:
            job = self.sent("meta", value)
            self.assertIn(b'"meta":' + value.encode() + b",", get(job).raw)
        rows = get(f"/v1/jobs?state=available&queue={self.queue}", Accept=LINES).lines
        self.assertEqual([row["meta"] for row in rows], [json.loads(value) for value in VALUES])

    def test_a_schedule_s_payloads_come_as_text(self):
        path = "/v1/schedules/" + self.queue
        self.good(send("PUT", path, '{"cron":"0 0 1 1 *","job":{"worker":"test","args":%s,"meta":%s}}' % VALUES[:2]), 201)
        job = get(path + "?payloads=text").json["job"]
        self.assertEqual((job["args_text"], job["meta_text"]), VALUES[:2])
        self.refused(get(path + "?payloads=json"), 400, "invalid", field="payloads")

    def test_only_one_of_the_three_names_is_taken(self):
        values = {"args": None, "args_text": "a", "args_base64": "YQ=="}
        for left_out in values:
            keys = {key: value for key, value in values.items() if key != left_out}
            words = self.refused(post("/v1/jobs", {"worker": "test", **keys}), 400, "invalid", field="args")
            self.assertIn("only one of args, args_text and args_base64", words)
        for key, value in (("args_text", 5), ("args_base64", "a"), ("args_base64", "YQ"), ("args_base64", None)):
            self.refused(post("/v1/jobs", {"worker": "test", key: value}, {"Content-Type": JSON}), 400, "invalid", field=key)
