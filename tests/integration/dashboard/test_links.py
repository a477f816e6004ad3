"""Links open whatever the order of the responses, and a deletion returns to the list that the user came from."""
from browser import DESK, BrowserTest, ask

# Holds the first JSON response whose URL contains the given text, until release() is called.
HOLD = """{
  const {json} = Response.prototype;
  Response.prototype.json = async function() {
    const body = await json.call(this);
    if (!window.release && this.url.includes("%s")) await new Promise((resolve) => window.release = resolve);
    return body;
  };
}"""
# Records whether an error ever replaces the page.
WATCH = """new MutationObserver(() => window.trouble ||= /Cannot read|is not a function/.exec(document.body?.innerText)?.input)
  .observe(document, {childList: true, subtree: true, characterData: true});"""


class LinksTest(BrowserTest):
    def test_a_page_opens_before_the_shared_data_has_arrived(self):
        job = ask(DESK, "POST", "jobs", {"worker": "linked", "queue": "linked", "args": "order-7", "lease_ms": 3600000})["id"]
        ask(DESK, "POST", "jobs/claim", {"queues": ["linked"]})
        script = self.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": HOLD % "v1/cluster?" + WATCH})
        self.addCleanup(self.browser.execute_cdp_cmd, "Page.removeScriptToEvaluateOnNewDocument", script)
        self.addCleanup(self.browser.get, "about:blank")
        self.browser.get("about:blank")
        for page in ("jobs?text=order-7", "jobs/" + job, "queues", "queues/linked", "tasks", "tasks/linked", "errors", "schedules", "batches",
                     "workers", "cluster", "events", "users"):
            self.open(DESK, page)
            self.assertIsNone(self.js("return window.trouble"), page)
        self.js("release()")
        self.open(DESK, "constructor")

    def test_a_late_response_does_not_reach_the_next_page(self):
        self.open(DESK, "users")
        self.js(HOLD % "v1/events" + "location.hash = '#/events'")
        self.until(lambda: self.js("return Boolean(window.release)"))
        self.open(DESK, "batches")
        self.browser.execute_async_script("release(); setTimeout(arguments[0])")
        self.js("document.querySelector('.menu-button').click()")  # This redraws the page, and tearDown() finds a script error.

    def test_the_sample_jobs_of_a_bulk_retry_can_arrive_after_it_has_finished(self):
        ask(DESK, "POST", "jobs", {"worker": "sampled", "queue": "sampled"})
        [job] = ask(DESK, "POST", "jobs/claim", {"queues": ["sampled"]})["jobs"]
        ask(DESK, "POST", f"jobs/{job['id']}/fail", {"token": job["token"], "reason": "Timeout", "permanent": True})
        self.addCleanup(ask, DESK, "POST", f"jobs/{job['id']}/cancel")
        self.browser.get("about:blank")
        self.addCleanup(self.browser.get, "about:blank")
        self.open(DESK, "errors?worker=sampled")
        self.record_messages()
        self.js(HOLD % "v1/jobs/search")
        self.button("Retry…").click()
        self.until(lambda: self.js("return Boolean(window.release)"))
        self.button("Retry 1 job").click()
        self.until_message("1 job was retried")
        self.browser.execute_async_script("release(); setTimeout(arguments[0])")
        self.assertEqual(self.errors(), [])

    def test_deleting_a_job_keeps_the_filters_of_the_list(self):
        job = ask(DESK, "POST", "jobs", {"worker": "unwanted", "queue": "unwanted", "tags": ["old"]})["id"]
        ask(DESK, "POST", f"jobs/{job}/cancel")
        page = "jobs?queue=unwanted&tag=old&order=oldest"
        self.open(DESK, page)
        self.find("tbody a.lead").click()
        self.button("Delete…").click()
        self.find("dialog [type=submit]").click()
        self.until(lambda: job not in self.browser.current_url)
        self.assertEqual(self.js("return location.hash"), "#/" + page)
        self.assertEqual([error for error in self.errors() if "404" not in error], [])  # A refresh can follow the deletion.
