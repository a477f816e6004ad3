"""Tests that error responses explain how to fix the request."""
import http.client

from api import ADDRESS, HANG_S, JSON, LINES, ApiTest, get, post, send

# A key, a value that it may not have, and words that say so.
WRONG = (
    ("priority", 65536, "from 0 to 65535"),
    ("priority", "high", "an integer"),
    ("priority", 1.5, "an integer"),
    ("max_attempts", 0, "from 1 to"),
    ("lease_ms", 999, "from 1000 to 86400000"),
    ("schedule_in_ms", -1, "an integer"),
    ("worker", 5, "a string"),
    ("worker", "w" * 256, "255 bytes"),
    ("queue", "q" * 129, "128 bytes"),
    ("id", "4711", "32 hex digits or a UUID; for any other value, use the option key"),
    ("id", "0" * 32, "32 hex digits"),
    ("tags", "eu", "an array"),
    ("tags", ["t" * 65], "64 bytes"),
    ("tags", [""], "1 to 64"),
    ("meta", "m" * 4096, "4096 bytes"),
    ("unique_key", "k" * 256, "255 bytes"),
    ("unique_until", "later", "a duration such as"),
    ("unique_until", "10m", "unique_key is missing"),
    ("unique_replace", "yes", "true or false"),
    ("after", "4711", "an array"),
    ("after", [5], "32 hex digits"),
    ("if_failed", "run", "after is missing"),
    ("member_token", "5", "member is missing"),
)
NO_OBJECTS = (
    "", "{", "[1]", "5", "[" * 100, '{"worker":"a",}', '{"worker":"a"} x', '{"worker":"a","worker":"b"}',
    b'{"worker":"\xff"}',
)


class ErrorsTest(ApiTest):
    def test_a_key_that_is_not_known_is_named_with_the_others(self):
        words = self.refused(post("/v1/jobs", {"worker": "test", "max_attemps": 3}), 400, "invalid")
        self.assertIn("max_attemps: no such key", words)
        self.assertIn("max_attempts", words)
        words = self.refused(get("/v1/queues?limits=3"), 400, "invalid")
        self.assertIn("limits", words)
        self.assertIn("limit cursor stale", words)

    def test_a_wrong_value_is_named_with_what_is_wanted(self):
        for key, value, wanted in WRONG:
            with self.subTest(key, value=value):
                answer = post("/v1/jobs", {"worker": "test", key: value})
                self.assertIn(wanted, answer.json["detail"])
                self.assertIn(answer.status, (400, 413))
                self.assertIn(answer.json["field"], (key, "after", "member", "unique_key"))

    def test_a_body_that_is_no_json_object_is_refused(self):
        for body in NO_OBJECTS:
            with self.subTest(body):
                answer = post("/v1/jobs", body, {"Content-Type": JSON})
                self.assertEqual(answer.status, 400)
                self.assertGreater(len(answer.json["detail"]), 10)
        self.refused(post("/v1/jobs", {}), 400, "invalid", field="worker")

    def test_what_is_not_there_is_not_found(self):
        job = "/v1/jobs/" + "0" * 31 + "c"
        for path in ("/v2", "/v1/", "/v1/jobs/a/b/c", job):
            self.refused(get(path), 404, "not_found")
        for verb in ("cancel", "complete"):
            self.refused(post(f"{job}/{verb}", {"token": "1"} if verb == "complete" else None), 404, "not_found")
        self.refused(get("/v1/jobs/4711"), 400, "invalid", field="id")

    def test_a_method_that_is_not_taken_is_answered_with_those_that_are(self):
        for method, path, allow in (("PUT", "/v1/jobs", "GET, HEAD, POST"), ("GET", "/v1/jobs/claim", "POST"),
                                    ("POST", "/v1/queues/a", "GET, HEAD, PATCH, DELETE")):
            answer = send(method, path)
            self.refused(answer, 405, "method")
            self.assertEqual(sorted(answer.headers["Allow"].split(", ")), sorted(allow.split(", ")))

    def test_a_request_for_another_cluster_has_no_effect(self):
        own = get("/v1/queues").headers["Kathikon-Cluster"]
        self.assertRegex(own, r"^[0-9a-f]{16}$")
        predecessor, successor, unrelated = (f"{(int(own, 16) + step) % 2**64:016x}" for step in (-1, 1, 2**63))
        job = {"id": "c1" * 16, "worker": "test", "queue": "identity"}
        for other in (successor, unrelated):
            answer = post("/v1/jobs", job, {"Kathikon-Cluster": other})
            self.refused(answer, 421, "cluster")
            self.assertEqual(answer.headers["Kathikon-Cluster"], own)
        for malformed in (own[1:], own + "0", "-" + own[1:]):
            self.refused(post("/v1/jobs", job, {"Kathikon-Cluster": malformed}), 400, "invalid")
        self.refused(get("/v1/jobs/" + job["id"]), 404, "not_found")
        self.good(post("/v1/jobs", job, {"Kathikon-Cluster": own}), 201)
        self.good(post("/v1/jobs", job, {"Kathikon-Cluster": predecessor}), 200)

    def test_a_body_that_is_too_large_or_of_another_type_is_refused(self):
        for kind in ("text/plain", "application/x-www-form-urlencoded"):
            self.refused(post("/v1/jobs", "worker=test", {"Content-Type": kind}), 415, "media_type")
        answer = post("/v1/jobs", " " * (4 * 1024 * 1024) + "{}")
        self.assertEqual(answer.status, 413)
        self.assertIn("the limit is 4 MiB", answer.json["detail"])
        self.refused(post("/v1/jobs/delete", {"jobs": [{}] * 1001}), 413, "too_large", field="jobs")

    def test_the_error_for_deep_nesting_names_the_limit(self):
        def enqueue(levels):
            return post("/v1/jobs", '{"worker":"test","queue":"nesting","args":' + "[" * levels + "]" * levels + "}", {"Content-Type": JSON})

        self.assertEqual(enqueue(63).status, 201)
        self.assertEqual(enqueue(64).status, 400)
        self.assertIn("the limit is 64 levels", enqueue(64).json["detail"])

    def test_the_head_of_a_stream_leaves_nothing_behind(self):
        for path, kind in (("/v1/queues", LINES), ("/v1/events?cursor=now", "text/event-stream"), ("/v1/cluster/backup", "*/*")):
            connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
            self.addCleanup(connection.close)
            for method, target in (("HEAD", path), ("GET", "/healthz")):
                connection.request(method, target, headers={"Accept": kind})
                answer = connection.getresponse()
                answer.read()
                self.assertEqual(answer.status, 200, path)

    def test_a_head_is_answered_without_a_body(self):
        whole, head = get("/v1"), send("HEAD", "/v1")
        self.assertEqual((head.status, head.raw, head.headers["Content-Length"]), (200, b"", str(len(whole.raw))))
