"""Tests cron schedules."""
import datetime
import zoneinfo

from api import ApiTest, get, post, send

BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")


class SchedulesTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.path = "/v1/schedules/" + self.queue
        self.keys = {"cron": "30 4 29 2 *", "zone": "Europe/Berlin",
                     "job": {"worker": "report", "queue": self.queue, "args": {"of": "yesterday"}}}

    def put(self, status=200, **keys):
        return self.good(send("PUT", self.path, {**self.keys, **keys}), status)

    def test_a_dry_one_answers_its_next_times_and_stores_nothing(self):
        times = self.put(dry=True, cron="30 4 * * *")["due_at_ms"]  # daylight saving time skips 2:30
        local = [datetime.datetime.fromtimestamp(at / 1000, BERLIN) for at in times]
        self.assertEqual([(at.hour, at.minute) for at in local], [(4, 30)] * 10)
        self.assertEqual([at.date() for at in local], [local[0].date() + datetime.timedelta(days) for days in range(10)])
        self.refused(get(self.path), 404, "not_found")

    def test_a_wrong_text_is_named_with_its_place(self):
        for dry in (True, False):
            with self.subTest(dry=dry):
                words = self.refused(send("PUT", self.path, {**self.keys, "cron": "30 2 * 13 *", "dry": dry}), 400, "invalid")
                self.assertIn("month", words)
                self.assertIn("at character 8 of", words)
                wrong = send("PUT", self.path, {**self.keys, "zone": "Europe/Berlim", "dry": dry})
                self.assertIn("Europe/Berlim", self.refused(wrong, 400, "invalid"))
                self.assertEqual(wrong.json.get("field"), "zone" if dry else None)
        self.refused(get(self.path), 404, "not_found")

    def test_the_same_again_changes_nothing(self):
        made = self.put(201, skip_overlap=True, missed="all")
        self.assertEqual((made["name"], made["outcome"]), (self.queue, "created"))
        self.assertEqual(self.put(skip_overlap=True, missed="all"), {**made, "outcome": "same"})
        self.assertEqual(self.put(cron="0 3 * * *"), {**made, "outcome": "changed", "revision": made["revision"] + 1})
        shown = self.good(get(self.path))
        self.assertEqual((shown["cron"], shown["zone"], shown["missed"]), ("0 3 * * *", "Europe/Berlin", "once"))
        self.assertEqual((shown["job"]["args"], shown["skip_overlap"]), ({"of": "yesterday"}, False))

    def test_a_revision_rejects_a_change_to_another_revision(self):
        revision = self.put(201, revision=0)["revision"]
        self.assertEqual(self.good(get(self.path))["revision"], revision)
        self.put(cron="0 3 * * *", revision=revision)
        for old in 0, revision:
            self.refused(send("PUT", self.path, {**self.keys, "revision": old}), 409, "conflict")

    def test_what_is_shown_can_be_sent_back(self):
        job = {"worker": "night", "queue": self.queue, "unique_key": "night", "unique_replace": True, "tags": ["a"]}
        self.put(201, job=job)
        shown = self.good(get(self.path))["job"]
        self.assertEqual({key: shown[key] for key in job}, job)
        self.assertEqual(self.put(job=shown)["outcome"], "same")

    def test_a_run_under_a_key_makes_one_job(self):
        self.put(201)
        self.good(post(self.path + "/pause"))
        self.assertTrue(self.good(get(self.path))["paused"])
        runs = [self.good(post(self.path + "/run", headers={"Idempotency-Key": "today"})) for _ in range(2)]
        self.assertEqual(runs[0], runs[1])
        self.assertEqual([(job["id"], job["args"]) for job in self.claim(count=10)], [(runs[0]["id"], {"of": "yesterday"})])
        other = "0" * 31 + "d"
        self.assertEqual(self.good(post(self.path + "/run", {"id": other}))["id"], other)
        self.assertEqual([past["job"] for past in self.good(get(self.path))["past"]], [runs[0]["id"], other])
        self.good(post(self.path + "/resume"))
        self.assertFalse(self.good(get(self.path))["paused"])

    def test_its_job_has_no_keys_that_only_a_job_of_today_has(self):
        for key, value in (("id", "0" * 31 + "e"), ("schedule_in_ms", 5), ("after", ["0" * 31 + "e"]), ("batch", "0" * 31 + "e")):
            with self.subTest(key):
                answer = send("PUT", self.path, {**self.keys, "job": {"worker": "report", key: value}})
                self.assertGreater(len(self.refused(answer, 400, "invalid")), 10)
        self.refused(send("PUT", self.path, {"cron": "* * * * *", "job": None}), 400, "invalid", field="job")

    def test_a_deleted_one_is_gone_and_its_jobs_stay(self):
        self.put(201)
        job = self.good(post(self.path + "/run"))["id"]
        self.assertEqual(self.good(send("DELETE", self.path)), {"deleted": True})
        self.refused(get(self.path), 404, "not_found")
        self.refused(post(self.path + "/run"), 404, "not_found")
        self.assertEqual(self.show(job)["state"], "available")
