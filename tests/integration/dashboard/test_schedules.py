"""The form that creates a schedule. Each test also runs as a user with a queue prefix."""
import own_cluster


class SchedulesTest(own_cluster.OwnClusterTest):
    def test_an_interval_is_previewed_with_seconds_and_listed_without_a_zone(self):
        self.show("schedules")
        self.button("New schedule").click()
        self.fill(name="team.poll", worker="poll", queue=self.queue, cron="@every 300d1s")
        self.until(lambda: self.find(".next-times li").text.count(":") == 2, "the preview has no seconds")
        self.save()
        self.assertEqual(self.find("tr:has(a[href$='/team.poll']) td:has(code)").text, "@every 300d1s")

    def test_a_new_schedule_needs_a_free_name_and_an_edit_keeps_the_other_settings(self):
        self.show("schedules")
        self.button("New schedule").click()
        job = {"worker": "invoice", "queue": self.queue, "max_attempts": 1, "unique_key": "invoice"}
        self.api("PUT", "schedules/team.taken", {"cron": "0 3 29 2 *", "job": job})
        job = self.api("GET", "schedules/team.taken")["job"]
        self.fill(name="team.taken", worker="cache", queue=self.queue, cron="0 4 29 2 *")
        self.submit()
        self.assertIn("Schedule team.taken already exists.", self.error_at("name"))
        self.assertEqual(self.api("GET", "schedules/team.taken")["job"], job)
        self.fill(name="team.free")
        self.save()
        self.assertEqual(self.api("GET", "schedules/team.free")["job"]["worker"], "cache")
        self.show("schedules/team.taken")
        self.button("Edit").click()
        self.fill(worker="receipt")
        self.save()
        self.assertEqual(self.api("GET", "schedules/team.taken")["job"], {**job, "worker": "receipt"})


class PrefixSchedulesTest(SchedulesTest):
    rights = ["manage,enqueue:team.*"]

    def test_a_name_or_a_queue_outside_the_prefix_is_rejected_beside_its_field(self):
        self.show("schedules")
        self.button("New schedule").click()
        for field in "name", "queue":
            self.fill(**{"name": self.queue, "worker": "report", "queue": self.queue, field: "other"})
            self.submit()
            self.assertIn("'other'", self.error_at(field))
