"""The form that creates a schedule."""
from browser import DESK, BrowserTest, ask


class SchedulesTest(BrowserTest):
    def test_an_interval_is_previewed_with_seconds_and_listed_without_a_zone(self):
        self.open(DESK, "schedules")
        self.button("New schedule").click()
        for name, text in {"name": "poll", "worker": "poll", "queue": "polls", "cron": "@every 300d1s"}.items():
            self.js("arguments[0].focus(); arguments[0].select()", self.find(f"dialog [name={name}]"))
            self.browser.execute_cdp_cmd("Input.insertText", {"text": text})
        self.until(lambda: self.find(".next-times li").text.count(":") == 2, "the preview has no seconds")
        self.button("Save").click()
        self.assertEqual(self.find("tr:has(a[href$='/poll']) td:has(code)").text, "@every 300d1s")
        self.open(DESK, "queues")
        ask(DESK, "DELETE", "schedules/poll")
