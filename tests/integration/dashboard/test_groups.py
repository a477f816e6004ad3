"""Groups, expiry and checkpoints on the pages of a queue and a job."""
from browser import FLEET, BrowserTest, ask

MARKUP = '<img src=x onerror="window.hit=1">'
ROWS = "return Array.from(document.querySelectorAll('[aria-label=\"Groups\"] tbody tr'), (row) => row.innerText)"
RULES = {"account-17": {"group_ordered": True}, "tenant-4": {"group_limit": 1},
         MARKUP: {"group_rate_count": 1, "group_rate_period_ms": 3600000}}


class GroupsTest(BrowserTest):
    def test_the_pages_say_what_blocks_a_group(self):
        ids = [ask(FLEET, "POST", "jobs", {"worker": "ledger.post", "queue": "ledger", "group": group, "lease_ms": 3600000,
                                           "expires_in_ms": 3600000, **RULES[group]})["id"] for group in list(RULES) * 2]
        self.addCleanup(ask, FLEET, "POST", "queues/ledger/pause")
        first, *others = ask(FLEET, "POST", "jobs/claim", {"queues": ["ledger"], "count": 6})["jobs"]
        for job in others:
            self.addCleanup(ask, FLEET, "POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
        ask(FLEET, "PUT", f"jobs/{ids[0]}/checkpoint", {"token": first["token"], "number": 1, "checkpoint": {"charge": "r_1"}})
        ask(FLEET, "POST", f"jobs/{ids[0]}/fail", {"token": first["token"], "reason": "timeout", "retry_in_ms": 1800000})

        self.open(FLEET, "queues/ledger")
        self.until_text("3 groups: 0 ready, 3 blocked.")
        for row, wanted in zip(self.js(ROWS), ("account-17.*job .*ordered", "tenant-4.*1 executing job.*limit 1", MARKUP + ".*rate limit"),
                               strict=True):
            self.assertRegex(row, "(?s)" + wanted)
        self.check("queue-groups")

        self.open(FLEET, "jobs/" + ids[3])
        self.until_text("Group 'account-17' is ordered, and an earlier job has not finished.")
        self.open(FLEET, "jobs/" + ids[0])
        self.until_text('"charge": "r_1"')
        self.assertRegex(self.text(), r"Group\s+account-17 ordered\s+Expires")
        self.check("job-checkpoint")

        self.find("dd a[href*='group=']").click()
        self.until(lambda: self.text().count("ledger.post") == 2)
        self.check("jobs-group")

    def test_a_button_ends_the_throttle_of_a_group(self):
        for _ in range(2):
            ask(FLEET, "POST", "jobs", {"worker": "crm.fetch", "queue": "throttled", "group": "shop/7"})
        self.addCleanup(ask, FLEET, "POST", "queues/throttled/pause")
        [job] = ask(FLEET, "POST", "jobs/claim", {"queues": ["throttled"]})["jobs"]
        ask(FLEET, "POST", f"jobs/{job['id']}/snooze", {"token": job["token"], "delay_ms": 3600000, "throttle": "group"})
        self.open(FLEET, "queues/throttled")
        self.until_text("1 group: 0 ready, 1 blocked.")
        self.find("[aria-label='End throttle: shop/7']").click()
        self.until_text("1 group: 1 ready, 0 blocked.")

    def test_a_group_without_a_waiting_job_is_counted(self):
        ask(FLEET, "POST", "jobs", {"worker": "ledger.post", "queue": "single", "group": "a", "group_limit": 2, "lease_ms": 3600000})
        [job] = ask(FLEET, "POST", "jobs/claim", {"queues": ["single"]})["jobs"]
        self.addCleanup(ask, FLEET, "POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
        self.open(FLEET, "queues/single")
        self.until_text("1 group: 0 ready, 0 blocked, 1 without a due job.")
        self.assertIn("no due job", self.js(ROWS)[0])
