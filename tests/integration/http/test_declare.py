"""Tests declared queue settings and schedules, and the lookup of a unique key."""
import os
import random
from concurrent.futures import ThreadPoolExecutor

from api import LINES, ApiTest, get, post, send

RARELY = {"cron": "30 4 29 2 *", "job": {"worker": "report"}}


class DeclareTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.prefix = self.queue + "."
        self.addCleanup(self.declare, {})

    def declare(self, schedules, settings=None, **more):
        body = {"prefix": self.prefix, "schedules": schedules, "queues": {self.queue: settings} if settings else {}, **more}
        changes = self.good(post("/v1/declare", body))["changes"]
        return {one["name"].removeprefix(self.prefix) if one["kind"] == "schedule" else "queue": one["action"] for one in changes}

    def test_a_dry_run_predicts_the_changes(self):
        self.declare(dict.fromkeys("abc", RARELY), {"max_attempts": 3})
        schedules = {"d": RARELY, "b": {**RARELY, "job": {"worker": "report", "args": 1}}, "a": RARELY}
        changes = {"queue": "changed", "b": "changed", "c": "deleted", "d": "created"}
        for dry, wanted in ((True, changes), (False, changes), (True, {}), (False, {})):
            self.assertEqual(self.declare(schedules, {"waiting_max": 9}, dry=dry), wanted)

    def test_other_schedules_stay(self):
        paths = [f"/v1/schedules/{self.queue}{rest}" for rest in ("", "-a", "a.a")]
        for path in paths:
            self.good(send("PUT", path, RARELY), 201)
        self.assertEqual(self.declare({}), {})
        self.assertEqual(self.good(post("/v1/declare", {})), {"changes": []})
        for path in paths:
            self.good(send("DELETE", path))

    def test_pauses_and_unnamed_settings_stay(self):
        queue, schedule = f"/v1/queues/{self.queue}", f"/v1/schedules/{self.prefix}a"
        self.declare({"a": RARELY}, {"completed_ms": 5000, "max_attempts": 3, "dead_letter_queue": "0", "dead_letter_after": 2})
        self.good(post(queue + "/pause", {"reason": "incident"}))
        self.good(post(schedule + "/pause"))
        before = self.good(get(queue))
        self.declare({"a": {**RARELY, "cron": "@yearly"}}, {"completed_count": 7, "max_attempts": None, "dead_letter_after": 4})
        self.assertEqual(self.good(get(queue)), {**before, "completed_count": 7, "max_attempts": 0, "dead_letter_after": 4})
        self.assertEqual([self.good(get(schedule))[key] for key in ("cron", "paused")], ["@yearly", True])

    def test_a_low_cap_never_defeats_a_declared_base(self):
        self.declare({}, {"backoff": "fixed", "backoff_base_ms": 1, "backoff_cap_ms": 1})
        for dry in True, False:
            reply = post("/v1/declare", {"queues": {self.queue: {"backoff_base_ms": 10000, "backoff_cap_ms": 1}}, "dry": dry})
            self.assertEqual((reply.status, b"backoff_cap_ms" in reply.raw), (400, True))
        for wanted in {"queue": "changed"}, {}:
            self.assertEqual(self.declare({}, {"backoff_base_ms": 10000}), wanted)
        self.assertEqual(self.good(get(f"/v1/queues/{self.queue}"))["backoff_cap_ms"], 10000)

    def test_invalid_input_changes_nothing(self):
        self.declare({"old": RARELY})
        valid = {"prefix": self.prefix, "schedules": {"a": RARELY}, "queues": {self.queue: {"max_attempts": 3}}}
        schedules = [{"cron": "0 0 * 13 *"}, {"zone": "Europe/Berlim"}, {"job": None}, {"job": {"worker": "w", "queue": "a b"}}, {"dry": True}, {"paused": False}]
        queues = [{"paused": False}, {"completed_count": 0}, {"lease_ms": 1}, {"rate_count": 5}, {"dead_letter_after": 1}, {"odd": 1}, {}]
        cases = [({"schedules": {"a": RARELY, "z": {**RARELY, **bad}}}, f"schedule '{self.prefix}z': ") for bad in schedules]
        cases += [({"queues": {**valid["queues"], "zz": bad}}, "queue 'zz': ") for bad in queues]
        cases += [({"schedules": bad}, "schedules") for bad in (None, [], {"a": 1}, {"": RARELY}, {"a\0": RARELY}, {"a" * 120: RARELY})]
        cases += [({"prefix": bad}, "prefix") for bad in (None, "", self.queue, "a b.", "." * 128)]
        for bad, words in cases:
            with self.subTest(bad):
                self.assertIn(words, self.refused(post("/v1/declare", {**valid, **bad}), 400, "invalid", done="no"))
        self.assertIn("twice", self.refused(post("/v1/declare", '{"queues": {"a": {}, "\\u0061": {}}}'), 400, "invalid"))
        self.assertEqual(self.declare({"old": RARELY}, {"max_attempts": 3}), {"queue": "created"})

    def test_obsolete_schedules_can_fill_several_pages(self):
        schedules = {str(number): RARELY for number in range(1000)}
        self.refused(post("/v1/declare", {"prefix": self.prefix, "schedules": {**schedules, "z": RARELY}}), 413, "too_large")
        self.assertEqual(self.declare(schedules), dict.fromkeys(schedules, "created"))
        self.good(send("PUT", f"/v1/schedules/{self.prefix}z", RARELY), 201)
        self.assertEqual(self.declare({}), dict.fromkeys([*schedules, "z"], "deleted"))

    def test_simultaneous_declarations_leave_one_of_them_whole(self):
        def declare(number):
            schedule = {**RARELY, "job": {"worker": "report", "priority": number}}
            self.declare(dict.fromkeys(["shared", f"own{number}"], schedule), {"max_attempts": number})

        for _ in range(10):
            with ThreadPoolExecutor(3) as pool:
                list(pool.map(declare, (1, 2, 3)))
            winner = self.good(get(f"/v1/queues/{self.queue}"))["max_attempts"]
            left = {one["name"]: one["job"]["priority"] for one in self.good(get("/v1/schedules"))["schedules"] if self.prefix in one["name"]}
            self.assertEqual(left, {f"{self.prefix}shared": winner, f"{self.prefix}own{winner}": winner})

    def test_the_limit_of_schedules_applies_to_the_whole_declaration(self):
        free = 10000 - len(get("/v1/schedules", Accept=LINES).lines) - 1
        for first in range(0, free, 1000):
            prefix, schedules = f"{self.queue}-{first}.", dict.fromkeys(map(str, range(min(1000, free - first))), RARELY)
            self.addCleanup(post, "/v1/declare", {"prefix": prefix, "schedules": {}})
            self.good(post("/v1/declare", {"prefix": prefix, "schedules": schedules}))
        for dry in True, False:
            body = {"prefix": self.prefix, "schedules": {"a": RARELY, "b": RARELY}, "dry": dry}
            self.assertIn("limit of 10000", self.refused(post("/v1/declare", body), 507, "schedules", done="no"))
        self.assertEqual(self.declare({"a": RARELY}), {"a": "created"})
        for dry in True, False:
            self.assertEqual(self.declare({"b": RARELY}, dry=dry), {"b": "created", "a": "deleted"})

    def test_a_schedule_can_have_large_arguments(self):
        large = {"a": {**RARELY, "job": {"worker": "report", "args": random.Random(1).randbytes(500000).hex()}}}
        self.assertEqual([self.declare(large), self.declare(large)], [{"a": "created"}, {}])


class UniqueTest(ApiTest):
    def find(self, rest):
        return self.good(get(f"/v1/unique?key={self.queue}{rest}"))["job"]

    def test_only_the_holder_of_the_exact_key_is_found(self):
        self.make(unique_key=self.queue + "77")
        self.assertIsNone(self.find("7"))
        job = self.make(unique_key=self.queue + "7", args=random.Random(1).randbytes(50000).hex())
        self.assertEqual([self.find("7"), self.find(f"7&queue={self.queue}"), self.find("7&queue=other")], [self.show(job)] * 2 + [None])
        self.good(post(f"/v1/jobs/{job}/cancel"))
        self.assertIsNone(self.find("7"))

    def test_each_task_has_its_own_holder(self):
        sync, mail = (self.make(worker=task, unique_key=self.queue, unique_until="1d") for task in ("sync", "mail"))
        self.assertEqual([self.find(rest)["id"] for rest in ("", "&worker=sync", "&worker=mail")], [sync, sync, mail])
        self.assertIsNone(self.find("&worker=other"))
        self.good(post(f"/v1/jobs/{sync}/cancel"))
        self.assertIsNone(self.find("&worker=sync"))
        self.assertEqual(self.find("")["id"], mail)

    def test_at_most_1000_tasks_use_one_key(self):
        def post_elsewhere(target, body=None):  # so many names would displace the other tests' tasks from the node's history
            return send("POST", target, body, address=os.environ["KTH_HTTP_SMALL"])

        jobs = [{"worker": f"task{number}", "queue": self.queue, "unique_key": self.queue} for number in range(1001)]
        first = self.good(post_elsewhere("/v1/jobs", jobs[0]), 201)
        self.good(post_elsewhere("/v1/jobs/enqueue", {"jobs": jobs[1:1000]}))
        self.assertIn("limit of 1000 tasks", post_elsewhere("/v1/jobs", jobs[1000]).json["detail"])
        self.good(post_elsewhere(f"/v1/jobs/{first['id']}/cancel"))
        self.good(post_elsewhere("/v1/jobs", jobs[1000]), 201)

    def test_an_invalid_key_or_queue_is_rejected(self):
        for query in ("", "?key=" + "k" * 256, "?key=k&queue=*", "?key=k&worker=" + "w" * 256):
            self.refused(get("/v1/unique" + query), 400, "invalid")
