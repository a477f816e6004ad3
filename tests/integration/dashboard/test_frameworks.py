"""The dashboard shows the task inside an SQS message."""
import base64
import json
import urllib.parse
import urllib.request

from browser import FLEET, BrowserTest, ask

TASK, TASK_ID, ARGUMENTS = "tasks.<b>mail</b>", "0b5c1d52-7a0e-4d43-9c55-3f1f6f0a9e11", "('<i>ada</i>',)"


def sqs(action, **members):
    request = urllib.request.Request(FLEET, json.dumps(members).encode(), {"X-Amz-Target": "AmazonSQS." + action})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


class FrameworksTest(BrowserTest):
    def test_a_celery_task_is_found_by_its_id_and_shown_as_text(self):
        url = sqs("CreateQueue", QueueName="celery", Attributes={"VisibilityTimeout": "1800"})["QueueUrl"]
        self.addCleanup(sqs, "DeleteQueue", QueueUrl=url)
        self.addCleanup(self.browser.get, "about:blank")
        envelope = {"body": "", "headers": {"task": TASK, "id": TASK_ID, "argsrepr": ARGUMENTS}, "properties": {}}
        sqs("SendMessage", QueueUrl=url, MessageBody=base64.b64encode(json.dumps(envelope).encode()).decode())
        [message] = sqs("ReceiveMessage", QueueUrl=url)["Messages"]
        sqs("DeleteMessage", QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        self.open(FLEET, "jobs?text=" + TASK_ID)
        for words in TASK, ARGUMENTS:
            self.until_text(words)
        self.open(FLEET, "jobs/" + message["MessageId"].replace("-", ""))
        self.until_text("this task may have failed")
        self.assertIn(TASK, self.find("h1").text)
        self.assertEqual(self.find("pre[aria-label=Arguments]").text, ARGUMENTS)
        self.assertRegex(self.text(), r"Visibility timeout\s+30\smin")
        self.check("celery-job")
        self.open(FLEET, "jobs?" + urllib.parse.urlencode({"worker": TASK}))
        self.until_text(ARGUMENTS)
        self.open(FLEET, "queues/celery")
        self.until_text("the default if a native worker fails a job")

    def test_a_list_fetches_each_envelope_once(self):
        url = sqs("CreateQueue", QueueName="envelopes")["QueueUrl"]
        self.addCleanup(sqs, "DeleteQueue", QueueUrl=url)
        self.addCleanup(self.browser.get, "about:blank")
        padding = {"trace": "é" * 200}
        laravel = {**padding, "displayName": "Charge", "job": "call", "data": {"command": 'O:6:"Charge":1:{s:4:"card";s:6:"visa-1";}'}}
        celery = {**padding, "body": "", "headers": {"task": TASK, "argsrepr": ARGUMENTS}, "properties": {}}
        rails = {**padding, "job_class": "MailJob", "arguments": ["welcome"]}
        sqs("SendMessage", QueueUrl=url, MessageBody=json.dumps(laravel))
        unlabelled = {"worker": "envelopes", "meta_text": '{"sqs":{"sender":"ada"}}', "args_text": base64.b64encode(json.dumps(celery).encode()).decode()}
        jobs = [unlabelled, {"worker": "MailJob", "args_text": json.dumps(rails, ensure_ascii=False)}, {"worker": "large", "args": padding}]
        ask(FLEET, "POST", "jobs", [{**job, "queue": "envelopes"} for job in jobs])
        self.open(FLEET, "jobs?queue=envelopes")
        for words in "visa-1", ARGUMENTS, '["welcome"]':
            self.assertIn(words, self.text())
        self.js("const real = fetch; window.urls = ''; window.fetch = (url, options) => (urls += url, real(url, options))")
        ask(FLEET, "POST", "jobs", {"worker": "large", "queue": "envelopes", "args": {"newer": padding}})
        self.button("Refresh").click()
        self.until_text("newer")
        self.assertNotIn("payloads=text", self.js("return urls"))

    def test_the_errors_of_one_task_lead_only_to_its_jobs(self):
        url = sqs("CreateQueue", QueueName="sqs-reports")["QueueUrl"]
        self.addCleanup(sqs, "DeleteQueue", QueueUrl=url)
        self.addCleanup(self.browser.get, "about:blank")
        ask(FLEET, "PATCH", "queues/sqs-reports", {"max_attempts": 1})
        for body in ['{"job_class": "ReportJob", "arguments": []}'] * 20 + ["plain"]:
            sqs("SendMessage", QueueUrl=url, MessageBody=body)
        for job in ask(FLEET, "POST", "jobs/claim", {"queues": ["sqs-reports"], "count": 21})["jobs"]:
            ask(FLEET, "POST", f"jobs/{job['id']}/fail", {"token": job["token"], "reason": "Timeout"})
        self.open(FLEET, "errors?queue=sqs-reports")
        self.until_text("21 jobs, 1 error.")
        self.button("Timeout").click()
        self.until_text("21 jobs, 2 messages.")
        for row, jobs in (1, "20 jobs"), (2, "1 job"):
            self.find(f"tbody tr:nth-child({row}) button").click()
            self.until(lambda jobs=jobs: self.find("dialog .much").text == jobs)
            self.browser.refresh()
        self.open(FLEET)
        self.until_text("Task ReportJob is failing")
        self.assertNotIn("Task sqs-reports", self.text())
