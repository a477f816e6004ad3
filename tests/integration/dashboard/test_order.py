"""Bulk actions use a safe order however the list is sorted, and name a missing permission."""
import hashlib
import os
import secrets
import subprocess

from browser import DESK, WAIT_S, BrowserTest, ask

ORDERED = {"group": "account", "group_ordered": True}
HOUR_MS = 3600000
# Records the body of each change. The argument, unless it is null, replaces the first response.
RECORD = """const real = fetch;
    const [first] = arguments;
    window.bodies = [];
    window.fetch = async (url, options) => {
      if (options.method !== "POST" || options.body.includes('"dry"')) return real(url, options);
      return bodies.push(JSON.parse(options.body)) === 1 && first ? Response.json(first, {status: first.status}) : real(url, options);
    };"""


class OrderTest(BrowserTest):
    def setUp(self):
        super().setUp()
        self.queue = "order-" + secrets.token_hex(4)

    def enqueue(self, **options):
        return ask(DESK, "POST", "jobs", {"worker": "post", "queue": self.queue, **options})["id"]

    def run_next(self, verb="complete", **body):
        [job] = ask(DESK, "POST", "jobs/claim", {"queues": [self.queue]})["jobs"]
        ask(DESK, "POST", f"jobs/{job['id']}/{verb}", {"token": job["token"], **body})
        return job["id"]

    def select_all(self, state):
        self.open(DESK, f"jobs?state={state}&queue={self.queue}")
        self.find("thead input").click()

    def apply(self, label, message, response=None):
        """Presses a button, waits for its message, and returns the bodies of its requests."""
        self.record_messages()
        self.js(RECORD, response)
        self.button(label).click()
        self.until_message(message)
        return self.js("return bodies")

    def test_a_cancel_and_a_retry_keep_the_order_of_a_group_with_a_retried_follower(self):
        retried, head, *others = [self.enqueue(**ORDERED) for _ in range(4)]
        self.run_next("fail", permanent=True)
        ask(DESK, "POST", f"jobs/{retried}/retry")
        self.select_all("available")
        self.run_next("fail", retry_in_ms=HOUR_MS)  # The head leaves the list, but stays selected.
        bodies = self.apply("Cancel 4 selected", "4 jobs were cancelled")
        self.assertEqual([[job["id"] for job in body["jobs"]] for body in bodies], [[*others, retried], [head]])
        self.select_all("cancelled")
        self.apply("Retry 4 selected", "4 jobs were retried")
        self.assertEqual([self.run_next() for _ in range(4)], [head, *others, retried])

    def test_a_redriven_head_stays_at_the_end_of_its_new_group(self):
        redriven = self.enqueue(**ORDERED)
        self.run_next("release")
        dead, self.queue = self.queue, self.queue + "-source"
        first = self.enqueue(**ORDERED)
        subprocess.check_output([os.environ["KTH_CLI"], "--nodes", os.environ["KTH_DESK_NODES"], "--timeout", f"{WAIT_S}s",
                                 "queues", "redrive", dead, "--to", self.queue])
        for job in first, redriven:
            ask(DESK, "POST", f"jobs/{job}/cancel")
        self.select_all("cancelled")
        self.apply("Retry 2 selected", "2 jobs were retried")
        self.assertEqual([self.run_next() for _ in range(2)], [first, redriven])

    def test_a_selection_across_pages_is_retried_in_order(self):
        ids = [self.enqueue(**ORDERED) for _ in range(2)]
        self.run_next("fail", permanent=True)
        ask(DESK, "POST", "jobs", [{"worker": "filler", "queue": self.queue, "priority": 1}] * 49)
        fillers = ask(DESK, "POST", "jobs/claim", {"queues": [self.queue], "count": 49})["jobs"]
        ask(DESK, "POST", "jobs/fail", {"jobs": [{"id": job["id"], "token": job["token"], "permanent": True} for job in fillers]})
        self.run_next("fail", permanent=True)
        self.open(DESK, f"jobs?state=discarded&queue={self.queue}")
        self.find("[aria-label='Select post']").click()
        self.button("Next page").click()
        self.button("First page")
        self.find("[aria-label='Select post']").click()
        self.apply("Retry 2 selected", "2 jobs were retried")
        self.assertEqual([self.run_next() for _ in ids], ids)

    def test_a_cancel_takes_cleanups_first_and_stops_after_a_failure(self):
        root = self.enqueue(schedule_in_ms=HOUR_MS)
        dependent = self.enqueue(after=[root])
        cleanups = [self.enqueue(after=[dependent], if_failed="run", **ORDERED) for _ in range(2)]
        last = self.enqueue(after=cleanups, if_failed="run")
        self.select_all("scheduled")
        timeout = {"jobs": [{"type": "urn:kathikon:timeout", "status": 504, "title": "timed out"}]}
        self.assertEqual(len(self.apply("Cancel 5 selected", "interrupted", timeout)), 1)
        self.button("Cancel 5 selected").click()
        self.until_message("5 jobs were cancelled")
        self.assertEqual(self.js("return bodies.slice(1).map(({jobs}) => jobs.map(({id}) => id))"), [[last], cleanups, [dependent], [root]])
        self.select_all("cancelled")
        self.apply("Retry 5 selected", "5 jobs were retried")
        for job in root, dependent, *cleanups, last:
            self.until(lambda job=job: ask(DESK, "GET", "jobs/" + job)["state"] == "available")
            self.assertEqual(self.run_next(), job)

    def test_a_cleanup_that_was_cancelled_first_keeps_its_place_in_a_retry(self):
        root = self.enqueue()
        dependents = [self.enqueue(after=[root], if_failed=rule, **ORDERED) for rule in ("cancel", "run")]
        for job in reversed(dependents):
            ask(DESK, "POST", f"jobs/{job}/cancel")
        self.select_all("cancelled")
        self.apply("Retry 2 selected", "2 jobs were retried")
        self.assertEqual([self.run_next() for _ in range(3)], [root, *dependents])

    def test_scheduled_jobs_run_now_in_the_order_of_their_times(self):
        second, first, third = [self.enqueue(schedule_in_ms=hours * HOUR_MS, **ORDERED) for hours in (2, 1, 3)]
        self.select_all("scheduled")
        self.apply("Run 3 selected now", "3 jobs were rescheduled")
        self.assertEqual([self.run_next() for _ in range(3)], [first, second, third])

    def test_several_states_are_one_request(self):
        discarded, head = [self.enqueue(**ORDERED) for _ in range(2)]
        self.run_next("fail", reason="down", permanent=True)
        self.run_next("fail", reason="down", retry_in_ms=HOUR_MS)
        self.open(DESK, "errors?queue=" + self.queue)
        self.button("Retry…").click()
        filters = [body["where"] for body in self.apply("Retry 2 jobs", "2 jobs were retried") if "where" in body]
        self.assertEqual([where["states"] for where in filters], [["retryable", "discarded"]])
        self.assertEqual([self.run_next(), self.run_next()], [head, discarded])

    def test_a_cancel_of_one_state_asks_for_the_safe_order(self):
        self.enqueue(after=[self.enqueue(schedule_in_ms=HOUR_MS)], if_failed="run")
        self.open(DESK, "jobs?state=scheduled&queue=" + self.queue)
        self.button("Cancel all 2 jobs…").click()
        self.assertEqual(self.apply("Cancel 2 jobs", "2 jobs were cancelled")[0], {"where": {"queue": self.queue, "states": ["scheduled"]}})

    def test_a_cancel_counts_the_dependents_of_the_jobs_that_its_dialog_does_not_show(self):
        for _ in range(12):
            self.enqueue(after=[self.enqueue()])
        self.open(DESK, "jobs?state=available&queue=" + self.queue)
        self.button("Cancel all 12 jobs…").click()
        self.until(lambda: "At least 12 other jobs depend on the matching jobs." in self.find("dialog").text)
        self.apply("Cancel 12 jobs", "12 jobs were cancelled")

    def test_running_jobs_are_not_reported_as_cancelled(self):
        for _ in range(2):
            self.enqueue(lease_ms=HOUR_MS)
        jobs = ask(DESK, "POST", "jobs/claim", {"queues": [self.queue], "count": 2})["jobs"]
        self.select_all("executing")
        self.apply("Request cancellation of 2 selected", "2 jobs were asked to stop")
        self.open(DESK, "jobs?state=executing&queue=" + self.queue)
        self.button("Request cancellation of all 2 jobs…").click()
        self.apply("Cancel 2 jobs", "2 jobs were asked to stop")
        for job in jobs:
            ask(DESK, "POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
            self.assertEqual(ask(DESK, "GET", "jobs/" + job["id"])["state"], "completed")

    def test_a_missing_permission_is_named(self):
        def allow(queue):
            ask(DESK, "PUT", "users/teller", {"rights": ["inspect:*", "manage:" + queue]})

        job, token = self.enqueue(), "kth_" + secrets.token_hex(32)
        missing = f"You lack the operate permission on queue {self.queue}."
        ask(DESK, "PUT", "users/anonymous", {"rights": ["cluster"]})
        allow(self.queue)
        secret = hashlib.sha256((token + b"kathikon".hex()).encode()).hexdigest()
        ask(DESK, "POST", "users/teller/tokens", {"hash": hashlib.sha256(secret.encode()).hexdigest()})
        self.open(DESK, "users")
        self.addCleanup(self.js, "localStorage.removeItem('session')")
        self.addCleanup(self.browser.delete_all_cookies)
        self.browser.execute_async_script("""const [token, done] = arguments;
            import(location.origin + "/ui/api.js").then(async ({keep, send}) => done(keep((await send("POST", ["login"], {token})).session)))""", token)
        self.browser.get("about:blank")
        self.select_all("available")
        allow("other")
        self.apply("Cancel 1 selected", "No job was cancelled. " + missing)
        self.until_text(missing + " Bulk actions that need it are hidden.")
        allow(self.queue)
        self.browser.refresh()
        self.button("Cancel 1 job…").click()
        self.until(lambda: self.find("dialog .much").text == "1 job")
        allow("other")
        self.record_messages()
        self.find("dialog [type=submit]").click()
        self.until_message("1 was rejected. " + missing)
        self.assertEqual(ask(DESK, "GET", "jobs/" + job)["state"], "available")
