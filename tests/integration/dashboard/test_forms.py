"""Forms change only what the user changed, and explain their errors. Each test also runs as a user with a queue prefix."""
import uuid

import own_cluster
from browser import Keys
from own_cluster import HOUR_MS

# Delivers the next change to the node, and loses its response.
LOSE_RESPONSE = """const real = fetch;
    window.fetch = async (url, options) => {
      const response = await real(url, options);
      if (options.method === "GET" || options.body?.includes('"dry"')) return response;
      window.fetch = real;
      throw new TypeError("The connection was reset.");
    };"""
# Lets another client delete the schedule between the form's read and its write.
DELETE_FIRST = """const real = fetch;
    window.fetch = async (url, options) => {
      if (options.body?.includes('"revision"')) await real(url, {method: "DELETE"});
      return real(url, options);
    };"""
# Imitates a lagging node, which has yet to learn of any dependent.
WITHHOLD_DEPENDENTS = """const real = fetch;
    window.fetch = async (url, options) => {
      if (!url.includes("/dependents") || !url.includes("stale=true")) return real(url, options);
      return Response.json({jobs: [], hidden: 0, whole: true});
    };"""
# Types into two filters at once, and returns whether the bulk action is disabled afterward.
TYPE_BOTH = """for (const [name, value] of Object.entries(arguments[0])) {
      Object.assign(document.querySelector("#by-" + name), {value}).dispatchEvent(new Event("input"));
    }
    return document.querySelector("main button.careful").disabled;"""


class FormsTest(own_cluster.OwnClusterTest):
    def edit_schedule(self, **job):
        self.path = "schedules/" + self.queue
        self.api("PUT", self.path, {"cron": "0 3 29 2 *", "job": {"worker": "report", "queue": self.queue, **job}})
        self.show(self.path)
        self.button("Edit…").click()

    def test_retention_has_an_age_and_a_count_and_says_what_it_deletes(self):
        self.finish(12, "complete")
        self.cli("queues", "set", self.queue, "--keep-discarded", "500")
        self.show("queues/" + self.queue)
        self.assertEqual(self.fact("Keep discarded at most"), "500 jobs")
        self.button("Settings…").click()
        self.fill(completed_ms="10")
        self.submit()
        self.assertIn("Keep completed for: enter a duration", self.error_at("completed_ms"))
        for age, count, lost in (("1 ms", "", 12), ("", "10", 2)):
            self.fill(completed_ms=age, completed_count=count)
            self.submit()
            self.until_dialog(f"deletes {lost} completed jobs")
            self.assertEqual(self.counts(), {"completed": 12})
        self.check("retention-warning")
        self.save()
        self.until(lambda: self.counts() == {"completed": 10})
        self.until(lambda: self.fact("Keep completed at most") == "10 jobs")
        self.button("Settings…").click()
        self.fill(completed_ms="30 d")
        self.save()
        queue = self.api("GET", "queues/" + self.queue)
        self.assertEqual([queue[key] for key in ("completed_ms", "completed_count", "discarded_count")], [720 * HOUR_MS, 10, 500])

    def test_errors_appear_beside_their_field_with_its_label(self):
        self.api("PATCH", "queues/" + self.queue, {"max_attempts": 3})
        self.show("queues/" + self.queue)
        self.button("Settings…").click()
        self.fill(lease_ms="2 ms")
        self.submit()
        self.assertIn("Lease is out of range; it must be 1 s to 1 d", self.error_at("lease_ms"))
        self.fill(lease_ms="", rate_count="3")
        self.submit()
        self.assertIn("Rate limit period is out of range", self.error_at("rate_period_ms"))
        self.api("DELETE", "queues/" + self.queue)
        self.fill(rate_period_ms="1 s")
        self.submit()
        self.until_dialog("has been deleted, so nothing was saved")

    def test_the_filters_that_are_shown_are_those_that_apply(self):
        for worker in "mail", "mail", "report":
            self.finish(1, "complete", {"worker": worker})
        queue, self.queue = self.queue, self.queue + "-other"
        self.finish(1, "complete")
        self.show("jobs?state=completed")
        self.button("Delete all")
        self.assertTrue(self.js(TYPE_BOTH, {"worker": "mail", "queue": queue}))
        self.button("Delete all 2 jobs").click()
        self.button("Delete 2 jobs").click()
        self.until_message("2 jobs were deleted")
        self.assertEqual((self.counts(queue), self.counts()), ({"completed": 1}, {"completed": 1}))

    def test_a_typo_in_a_filter_keeps_the_form(self):
        job = self.enqueue()
        self.show("jobs")
        self.find("#by-queue").send_keys("my queue")
        self.until(lambda: self.error_at("queue").startswith("Queue: ") and self.find("#by-queue").get_property("value") == "my queue")
        self.check("filter-typo")
        self.find("#by-queue").send_keys(Keys.CONTROL + "a" + Keys.NULL + self.queue)
        self.find(f"tbody a[href$='{job}']")

    def test_search_finds_an_id_that_is_written_as_a_uuid(self):
        text = str(uuid.UUID(self.enqueue()))
        self.enqueue(args={"parent": text})
        self.enqueue()
        self.show("jobs?text=" + text.upper())
        self.assertEqual(len(self.rows()), 2)

    def test_a_new_schedule_has_a_preview_a_trimmed_task_and_valid_json(self):
        self.show("schedules")
        self.button("New schedule").click()
        self.fill(name=self.queue, worker=" report ", queue=self.queue, cron="0 3 * 13 *", args_text="{to: 1}")
        self.assertIn("month", self.error_at("cron"))
        self.fill(cron="0 3 29 2 *")
        self.find(".next-times li")
        self.submit()
        self.assertIn("not valid JSON", self.error_at("args_text"))
        self.fill(args_text='{"to": 1}')
        self.save()
        job = self.api("GET", "schedules/" + self.queue)["job"]
        self.assertEqual((job["worker"], job["args"]), ("report", {"to": 1}))

    def test_a_schedule_keeps_the_changes_of_another_client(self):
        self.edit_schedule()
        self.cli("cron", "set", self.queue, "0 3 29 2 *", "--task", "invoice", "--args", "1", "--zone", "Asia/Tokyo", "--priority", "7")
        self.fill(cron="0 4 29 2 *", worker="mail")
        self.submit()
        self.assertIn("changed this to “invoice”", self.error_at("worker"))
        self.fill(worker="report")
        self.save()
        saved = self.api("GET", self.path)
        self.assertEqual((saved["cron"], saved["zone"], saved["job"]["worker"], saved["job"]["priority"]), ("0 4 29 2 *", "Asia/Tokyo", "invoice", 7))

    def test_a_deleted_schedule_does_not_return(self):
        self.edit_schedule()
        self.fill(cron="0 4 29 2 *")
        self.js(DELETE_FIRST)
        for words in "has just changed the schedule", "has been deleted":
            self.submit()
            self.until_dialog(words)
            self.assertEqual(self.nodes[0].request("GET", "/v1/" + self.path)[0], 404)

    def test_the_page_of_a_schedule_shows_all_its_settings(self):
        self.edit_schedule(priority=7, max_attempts=3, lease_ms=90000, tags=["nightly"], unique_key="once", group="ada", group_limit=2,
                           expires_in_ms=HOUR_MS, args={"of": "today"}, meta={"by": "ops"})
        self.press(Keys.ESCAPE)
        facts = {"Priority": "7", "Max attempts": "3", "Lease": "90 s", "Tags": "nightly", "Unique key": "once", "Group": "ada limit 2", "Expires after": "1 h"}
        self.assertEqual({name: self.fact(name).strip() for name in facts}, facts)
        self.assertRegex(self.text(), '(?s){"of": "today"}.*{"by": "ops"}')
        self.check("schedule-settings")

    def test_escape_asks_before_it_discards_edits(self):
        self.show("jobs/" + self.enqueue())
        self.button("Edit…").click()
        self.fill(priority="7")
        for is_asked in True, False, True:
            self.press(Keys.ESCAPE)
            self.assertEqual("Discard your changes?" in self.dialog(), is_asked)
        self.assertEqual(self.find("dialog [name=priority]").get_property("value"), "7")
        self.button("Discard").click()
        self.until(lambda: not self.dialog())
        self.button("Edit…").click()
        self.press(Keys.ESCAPE)
        self.until(lambda: not self.dialog())

    def test_a_tag_with_a_comma_survives_an_edit(self):
        self.show("jobs/" + self.enqueue(tags=["Smith, Ada"]))
        self.button("Copy and edit").click()
        self.find("dialog [name=tags]").send_keys(Keys.END, Keys.ENTER, "urgent")
        self.save()
        self.assertEqual([job["tags"] for job in self.api("GET", "jobs?state=available&queue=" + self.queue)["jobs"]],
                         [["Smith, Ada"], ["Smith, Ada", "urgent"]])

    def test_every_form_calls_an_unknown_outcome_unknown(self):
        job = self.enqueue()
        self.api("PUT", "schedules/" + self.queue, {"cron": "0 3 29 2 *", "job": {"worker": "report", "queue": self.queue}})
        for page, label, values in (("jobs/" + job, "Edit…", {"priority": "7"}), ("queues/" + self.queue, "Settings…", {"max_attempts": "3"}),
                                    ("queues/" + self.queue, "Enqueue a job", {"worker": "mail"}), ("queues/" + self.queue, "Pause…", {}),
                                    ("schedules/" + self.queue, "Edit…", {"worker": "mail"}), ("schedules/" + self.queue, "Delete…", {})):
            self.browser.get("about:blank")
            self.show(page)
            self.button(label).click()
            self.fill(**values)
            self.js(LOSE_RESPONSE)
            self.submit()
            self.until_dialog("The outcome is unknown")
        queue = self.api("GET", "queues/" + self.queue)
        self.assertEqual((queue["max_attempts"], queue["paused"], self.counts()), (3, True, {"available": 2}))
        self.assertEqual(self.api("GET", "jobs/" + job)["priority"], 7)

    def test_a_cancel_names_the_dependents_first(self):
        root = self.enqueue()
        resize = self.enqueue(worker="resize", after=[root])
        self.enqueue(worker="publish", after=[resize, self.enqueue(worker="scan", after=[root])])
        self.enqueue(worker="cleanup", after=[root], if_failed="run")
        self.show("jobs?state=available&queue=" + self.queue)
        self.find("thead input").click()
        self.button("Cancel 1 selected").click()
        self.until_dialog("also cancels 3 dependent jobs")
        self.button("Back").click()
        self.show("jobs/" + root)
        self.assertRegex(self.text(), "(?s)Dependents.*resize.*scan.*cleanup")
        self.button("Cancel").click()
        self.until_dialog("also cancels 3 dependent jobs")
        self.assertRegex(self.dialog(), "(?s)resize.*scan.*publish")
        self.assertNotIn("cleanup", self.dialog())
        self.check("cancel-dependents")
        self.save()
        self.until_message("The job and 3 dependent jobs were cancelled.")
        self.assertEqual(self.counts(), {"cancelled": 4, "available": 1})
        self.until_text("A retry of this job resumes 3 stopped jobs.")

    def test_a_cancel_counts_the_dependents_of_other_teams_even_if_this_node_lags(self):
        root = self.enqueue()
        self.enqueue(worker="invoice", queue="billing", after=[root])
        self.show("jobs/" + root)
        self.until_text("the cluster cancels 1 dependent job.")
        self.js(WITHHOLD_DEPENDENTS)
        self.button("Cancel").click()
        self.until_dialog("also cancels 1 dependent job:")
        self.assertIn("1 job that you may not see" if self.rights else "invoice", self.dialog())
        self.button("Back").click()
        self.until(lambda: not self.dialog())

    def test_a_cancel_by_filter_names_the_dependents_of_its_sample(self):
        for jobs, dependents in (1, "1 dependent job"), (6, "at least 5 dependent jobs"):
            for _ in range(jobs):
                self.enqueue(worker="resize", after=[self.enqueue()])
            self.show("queues/" + self.queue)
            self.button("Cancel available jobs").click()
            self.until_dialog(f"This also cancels {dependents}:")
            self.assertIn("resize", self.dialog())
            self.save()
            self.until_message(f"cancelled. That also cancels {dependents}.")
        self.assertEqual(self.counts(), {"cancelled": 14})

    def test_a_delete_names_the_jobs_that_wait_for_a_retry(self):
        root = self.enqueue()
        self.enqueue(worker="publish", after=[self.enqueue(worker="resize", after=[root], if_failed="wait")])
        self.show("jobs/" + root)
        self.button("Cancel").click()
        self.until_text("If this job is deleted, the cluster cancels 2 dependent jobs.")
        self.button("Delete…").click()
        self.until_dialog("also cancels 2 dependent jobs")
        self.button("Back").click()
        self.show("jobs?state=cancelled&queue=" + self.queue)
        self.find("thead input").click()
        self.button("Delete 1 selected").click()
        self.until_dialog("also cancels 2 dependent jobs")
        self.save()
        self.until(lambda: self.counts() == {"cancelled": 2})

    def test_dead_letters_are_one_click_from_the_overview_and_can_be_redriven(self):
        dead = self.queue + "-dead"
        self.api("PATCH", "queues/" + self.queue, {"dead_letter_queue": dead, "dead_letter_after": 1})
        self.finish(3, "fail", reason="Error: no route")
        self.finish(2, "fail", reason="Error: bad address")
        self.enqueue(queue=dead, worker="stranger", schedule_in_ms=HOUR_MS)
        self.show()
        self.find(f".problem a.button[href*='errors?queue={dead}']").click()
        self.until_text("5 jobs, 2 errors.")
        self.button("Redrive…").click()
        self.button("Redrive 3 jobs").click()
        self.until_message("3 jobs were redriven.")
        self.assertEqual(self.counts(), {"available": 3})
        self.show("queues/" + dead)
        self.button("Redrive…").click()
        self.button("Redrive 2 jobs").click()
        self.until_message("2 jobs were redriven.")
        self.assertEqual([job["attempts"] for job in self.api("GET", "jobs?state=available&queue=" + self.queue)["jobs"]], [0] * 5)
        self.assertEqual(self.counts(dead), {"scheduled": 1})


class PrefixFormsTest(FormsTest):
    rights = ["manage,enqueue:team.*"]


class UserFormsTest(own_cluster.OwnClusterTest):
    def edit(self, name):
        self.show("users")
        self.find(f"[aria-label='Permissions…: {name}']").click()

    def test_removing_your_own_cluster_permission_warns_and_reports_the_true_result(self):
        for name, script in ("ada", ""), ("bob", LOSE_RESPONSE):
            self.log_in(self.url, self.add_user(name, ["cluster"]))
            self.edit(name)
            self.fill(lines="manage:*")
            self.submit()
            self.until_dialog("You are removing your own cluster permission")
            self.assertEqual(self.api("GET", "users/" + name)["rights"], ["cluster"])
            self.js(script)
            self.save()
            self.until_message(f"The permissions for {name} were saved.")
            self.assertEqual(self.api("GET", "users/" + name)["rights"], ["manage:*"])
            self.js("localStorage.clear()")
            self.browser.get("about:blank")

    def test_the_form_does_not_undo_the_change_of_another_client(self):
        self.add_user("ci", ["enqueue:a"])
        self.edit("ci")
        self.fill(lines="enqueue:a\nclaim:a")
        for method, body, words in ("PUT", {"rights": []}, "Another client has changed"), ("DELETE", None, "has been deleted"):
            self.api(method, "users/ci", body)
            self.submit()
            self.until_dialog(words)

    def test_an_empty_lifetime_means_never(self):
        self.api("PUT", "users/robot", {"rights": []})
        self.show("users")
        self.find("[aria-label='New token…: robot']").click()
        self.fill(days="")
        self.submit()
        self.until_dialog("will not be shown again")
        self.assertEqual([token["expires_at_ms"] for token in self.api("GET", "users/robot")["tokens"]], [None])
