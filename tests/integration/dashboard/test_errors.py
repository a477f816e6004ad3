"""The Errors page finds dead letters, and deletes only the jobs that it has counted."""
from browser import FLEET, BrowserTest, ask


def fail_job(queue, **options):
    ask(FLEET, "POST", "jobs", {"worker": queue, "queue": queue, **options})
    [job] = ask(FLEET, "POST", "jobs/claim", {"queues": [queue]})["jobs"]
    ask(FLEET, "POST", f"jobs/{job['id']}/fail", {"token": job["token"], "reason": "Boom: no route"})
    return job["id"]


class ErrorsTest(BrowserTest):
    def test_a_job_that_fails_after_the_count_is_not_deleted(self):
        fail_job("counted", max_attempts=1)
        self.open(FLEET, "errors?worker=counted")
        self.screen(1440, "light")
        self.record_messages()
        self.button("Delete…").click()
        confirm = self.button("Delete 1 job")
        later = fail_job("counted", max_attempts=1)
        confirm.click()
        self.until_message("deleted")
        self.assertEqual([job["id"] for job in ask(FLEET, "GET", "jobs?queue=counted&state=discarded")["jobs"]], [later])

    def test_the_errors_of_a_task_lead_to_its_dead_letters(self):
        ask(FLEET, "PATCH", "queues/letters-dead", {"max_attempts": 5})
        ask(FLEET, "PATCH", "queues/letters", {"dead_letter_queue": "letters-dead", "dead_letter_after": 1})
        job = fail_job("letters")
        self.addCleanup(ask, FLEET, "POST", f"jobs/{job}/cancel")
        self.open(FLEET, "errors?worker=letters")
        self.button("available jobs").click()
        self.until_text("Boom: no route")
        self.check("errors-dead-letters")
        self.open(FLEET, "jobs/" + job)
        self.until_text("kathikon queues redrive")
        self.addCleanup(self.browser.get, "about:blank")
        self.button("Copy and edit").click()
        self.assertEqual(self.find("dialog [name=queue]").get_property("value"), "letters")
