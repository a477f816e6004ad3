"""The dashboard uses the API's terms, and shows the arguments of Rails jobs instead of their envelope."""
import json

from browser import BUSY, EMPTY, BrowserTest, ask

ENVELOPE = json.dumps({
    "job_class": "InvoiceMailerJob", "job_id": "0b7e6c1e-52c4-4a3e-9d3b-6f1f0c8a7d21", "provider_job_id": None, "queue_name": "rails", "priority": None,
    "arguments": [{"_aj_globalid": "gid://shop/Order/42"}, 1970670598291982290, {"note": "<b>]}</b>", "_aj_ruby2_keywords": ["note"]},
                  {"_aj_serialized": "ActiveJob::Serializers::SymbolSerializer", "value": "daily"}, {"_aj_serialized": "Money", "value": 5}],
    "executions": 0, "locale": "en"}, separators=(",", ":"))
ARGUMENTS = '["gid://shop/Order/42", 1970670598291982290, {"note": "<b>]}</b>"}, "daily", {"_aj_serialized": "Money", "value": 5}]'


class TermsTest(BrowserTest):
    def test_states_have_the_names_of_the_api_and_a_kind_of_job_is_a_task(self):
        self.open(EMPTY, "jobs")
        tabs = self.js("return Array.from(document.querySelectorAll('.tabs a'), (tab) => tab.innerText.split(/\\s/)[0].toLowerCase())")
        self.assertEqual(tabs, ["all", *ask(EMPTY, "GET", "cluster")["counts"]])
        self.assertEqual(self.find("label[for=by-worker]").text, "Task")

    def test_a_rails_job_shows_its_arguments(self):
        job = ask(BUSY, "POST", "jobs", {"worker": "InvoiceMailerJob", "queue": "rails", "args_text": ENVELOPE})["id"]
        ask(BUSY, "POST", "jobs", {"worker": "lookalike", "queue": "rails", "args_text": '{"job_class": 7, "arguments": [1]}'})
        self.open(BUSY, "jobs?queue=rails")
        self.assertIn(ARGUMENTS, self.text())
        self.assertIn('{"job_class": 7, "arguments": [1]}', self.text())
        self.check("rails-jobs")
        self.open(BUSY, "jobs/" + job)
        self.assertEqual(json.loads(self.find("pre[aria-label=Arguments]").text), json.loads(ARGUMENTS))
        self.assertNotIn("provider_job_id", self.text())
        self.check("rails-job")
        self.js("document.querySelector('[aria-label=\"Active Job envelope\"]').parentNode.open = true")
        self.until_text("provider_job_id")
