"""Lists refresh by themselves, but hold their rows in place while the user works with them."""
import time

from browser import DESK, BrowserTest, ask

ROWS = "return Array.from(document.querySelectorAll('tbody a.lead'), (link) => [link.hash, link.closest('tr').getBoundingClientRect().top])"


def start(queue, *args):
    """Enqueues and claims a job for each of the arguments."""
    ask(DESK, "POST", "jobs", [{"worker": "import.rows", "queue": queue, "args": one, "lease_ms": 3600000} for one in args])
    return ask(DESK, "POST", "jobs/claim", {"queues": [queue], "count": len(args)})["jobs"]


def report(job, verb, **body):
    ask(DESK, "POST", f"jobs/{job['id']}/{verb}", {"token": job["token"], **body})


class LiveListsTest(BrowserTest):
    def point_at(self, selector):
        box = self.js("return arguments[0].getBoundingClientRect()", self.find(selector))
        self.browser.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mouseMoved", "x": box["x"] + 5, "y": box["y"] + 5})

    def test_rows_under_the_pointer_are_updated_in_place(self):
        running, finished = start("hover", {"file": "a.csv"}, {"file": "b.csv", "rows": "x" * 9000})
        self.screen(1440, "light")
        self.open(DESK, "jobs?queue=hover&state=executing")
        self.assertRegex(self.text(), r"(?s)b\.csv.*a\.csv")
        self.point_at("tbody tr")
        rows = self.js(ROWS)
        start("hover", *range(60))  # These jobs push both rows off the first page.
        report(finished, "complete")
        report(running, "progress", percent=40, note="<b>row 400</b>")
        self.until_text("40% <b>row 400</b>")
        self.until(lambda: "61" in self.find(".tabs [aria-current]").text)
        self.assertRegex(self.find("tr.left").text, r"(?s)has changed.*b\.csv")
        self.assertEqual(self.js(ROWS), rows)
        self.point_at("h1")
        self.until(lambda: len(self.js(ROWS)) == 50)

    def test_a_selection_neither_gains_nor_loses_jobs(self):
        running, finished = start("picked", {"file": "a.csv"}, {"file": "b.csv"})
        self.open(DESK, "jobs?queue=picked&state=executing")
        self.find("thead input").click()
        [later] = start("picked", {"file": "c.csv"})
        report(finished, "complete")
        report(running, "progress", percent=75, note="row 7,500 of 10,000")
        self.until_text("75%")
        self.assertEqual(self.js("return Array.from(document.querySelectorAll('tbody input'), (box) => box.checked)"), [True, True])
        self.check("jobs-held")
        self.button("Request cancellation of 2 selected").click()
        self.until_text("c.csv")
        self.assertEqual([ask(DESK, "GET", "jobs/" + job["id"])["cancel_requested"] for job in (running, later)], [True, False])

    def test_a_deleted_queue_keeps_its_row_under_the_pointer(self):
        ask(DESK, "PATCH", "queues/abandoned", {"max_attempts": 5})  # The page would request a paused queue by name, and could log a 404.
        self.open(DESK, "queues")
        self.point_at("tbody tr")
        ask(DESK, "DELETE", "queues/abandoned")
        self.assertIn("abandoned", self.find("tr.left:first-child").text)
        self.point_at("h1")
        self.until(lambda: "abandoned" not in self.text())

    def test_growing_counts_do_not_move_the_rows(self):
        start("counted", 1)
        self.screen(1280, "light")
        self.open(DESK, "jobs?queue=counted")
        rows = self.js(ROWS)
        self.assertEqual(self.js("for (const count of document.querySelectorAll('.tabs .count')) count.textContent = '10,000,000';" + ROWS), rows)

    def test_a_failed_refresh_keeps_the_rows(self):
        start("overload", 1)
        self.browser.get("about:blank")
        self.addCleanup(self.browser.get, "about:blank")
        self.open(DESK, "jobs?queue=overload")
        rows = self.js(ROWS)
        self.js("window.real = fetch; window.fetch = async () => Response.json({type: 'urn:kathikon:overloaded'}, {status: 503})")
        self.until(lambda: "HTTP status 503" in self.find("body").text)
        self.assertEqual(self.js(ROWS), rows)
        self.js("window.fetch = real")
        self.button("Refresh").click()
        self.until(lambda: "HTTP status 503" not in self.find("body").text)

    def test_the_list_rests_after_a_slow_search(self):
        self.open(DESK, "jobs")
        script = "import(location.origin + '/ui/jobs.js').then((page) => arguments[0]([5, 2000].map(page.default.pace_ms)))"
        self.assertEqual(self.browser.execute_async_script(script), [2000, 40000])

    def test_the_overview_shows_the_progress_and_arguments_of_a_long_job(self):
        [job] = start("long", {"file": "huge.csv"})
        report(job, "progress", percent=12, note="parsing")
        self.open(DESK, "queues")
        self.addCleanup(self.browser.get, "about:blank")
        self.js("""const real = fetch;
            window.fetch = async (url, options) => {
              const response = await real(url, options);
              if (!url.includes("queue=long")) return response;
              return new Response((await response.text()).replace(/"started_at_ms":\\d+/, '"started_at_ms":' + arguments[0]));
            };""", int(time.time() - 3600) * 1000)
        self.open(DESK)
        self.until_text("huge.csv")
        self.assertIn("12% parsing", self.text())
