"""An admin turns on access control. A user who can inspect only one queue sees no other data and no forbidden actions."""
import http.server
import json
import re
import threading
import urllib.error
import urllib.request

from browser import CLUB, PICTURES, WAIT_S, BrowserTest, Keys, ask

PAGES = ("", "queues", "queues/mail", "jobs?state=discarded", "tasks", "errors", "schedules", "schedules/mail", "batches", "events", "users")
READS = {"Refresh", "Pause updates"}  # Buttons that change nothing. BUTTONS already skips sorting and row expansion.
BUTTONS = """return Array.from(document.querySelectorAll('main button:not(.by, .unfold), main a.button, main input[type=checkbox]'),
  (one) => one.getAttribute('aria-label') || one.innerText)"""


def sqs(action, **members):
    request = urllib.request.Request(CLUB, json.dumps(members).encode(), {"X-Amz-Target": "AmazonSQS." + action})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


class UsersTest(BrowserTest):
    def tearDown(self):
        """Ignores 401 responses, which this test causes on purpose, and the response that tells the form that a name is free."""
        self.assertEqual([message for message in self.errors() if not re.search("status of 401|stale=false.*status of 404", message)], [])

    def dialog(self):
        return self.js("return document.querySelector('dialog')?.innerText || ''")

    def fill(self, **values):
        """Fills in the open dialog and submits it."""
        for name, value in values.items():
            field = self.find(f"dialog [name={name}]")
            field.send_keys(Keys.CONTROL + "a" + Keys.NULL + Keys.DELETE + value)
        self.find("dialog button[type=submit]").click()

    def keep_token(self):
        """Completes the dialog for a new access token, and returns the token."""
        self.until(lambda: "New access token" in self.dialog())
        self.fill(days="3")
        token = self.until(lambda: self.js("return document.querySelector('dialog pre')?.innerText"))
        self.fill()
        self.until(lambda: token not in self.js("return document.body.innerText"))
        return token

    def sign_in(self, name, token):
        self.until(lambda: self.js("return document.querySelector('dialog [name=token]')"))
        self.fill(token=token)
        self.until(lambda: "Sign out " + name in self.js("return document.body.innerText"))

    def look_elsewhere(self):
        """A server on another port of this host also receives the cookie, but the cookie alone grants no access."""
        told = []

        class Other(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                told.append(self.headers.get("Cookie"))
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Other) as other:
            threading.Thread(target=other.serve_forever).start()
            self.browser.get(f"http://127.0.0.1:{other.server_port}/")
            other.shutdown()
        self.open(CLUB, "cluster")
        self.until(lambda: "Sign out boss" in self.js("return document.body.innerText"), "the user was signed out after returning")
        self.assertIn("kathikon=", told[0])
        self.assertNotIn("kth_", told[0])
        request = urllib.request.Request(CLUB + "/v1/whoami", headers={"Cookie": told[0]})
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(request, timeout=WAIT_S)
        self.assertEqual(refused.exception.code, 401)

    def walk(self, pages):
        """Opens each page, and yields it with the names of its actions."""
        for page in pages:
            self.open(CLUB, page)
            yield page, set(self.js(BUTTONS)) - READS

    def look_as_monitor(self, token: str) -> None:
        """The pages without jobs work, and have no error text and no link to another page."""
        self.sign_in("wall", token)
        self.until_text("100% of 20 attempts failed")
        self.assertEqual(re.findall("[A-Z][a-z]+", self.find("#menu").text), ["Now", "Queues", "Tasks", "Workers", "Cluster", "Users"])
        for page, names in self.walk(("queues", "queues/mail", "tasks", "tasks/mail.send", "workers", "cluster", "users", "")):
            self.assertLessEqual(names, {"View mail", "View pay", "View refunds", "View users"}, page)
            self.assertNotIn("is down", self.text(), page)
            self.assertNotRegex(self.js("return Array.from(document.links).join()"), "#/(jobs|errors|schedules|batches|events)", page)
            if PICTURES:
                self.check("monitor-" + (page.replace("/", "-") or "now"))
        self.button("Sign out wall").click()

    def look_as_operator(self, token: str, pages: tuple[str, ...], job: str) -> None:
        """Every page works, hides the arguments, and offers only the allowed actions."""
        self.sign_in("oncall", token)
        actions = {}
        for page, actions[page] in self.walk(pages):
            self.assertNotIn("card-4242", self.text(), page)
            self.assertNotRegex(" ".join(actions[page]), "Delete|Edit|Copy and edit|Settings|Run now|Cancel…", page)
            self.assertEqual("Hidden" in self.text(), page.startswith(("jobs", "schedules/")), page)
        self.assertEqual(actions["jobs/" + job], {"Retry now", "Run a copy"})
        self.assertEqual(actions["schedules/mail"], {"Pause: mail"})
        self.assertIn("Retry 1 job…", actions["jobs?state=discarded"])
        self.assertIn("Resume: mail", actions["queues"])
        for text, shown in (("card", "requires the inspect permission"), (job, "mail is down")):
            self.open(CLUB, "jobs?text=" + text)
            self.until_text(shown)
        self.open(CLUB, "jobs/" + job)
        self.button("Run a copy").click()
        self.until_text("Copy of")
        self.check("operator-job")
        self.button("Sign out oncall").click()

    def look_with_mixed_permissions(self, token: str, message: str) -> None:
        """A hidden SQS message shows its task name, and only its id finds it."""
        self.sign_in("mix", token)
        for page in ("jobs?queue=refunds", "jobs/" + message, "jobs?text=" + message):
            self.open(CLUB, page)
            self.until(lambda: "RefundJob" in self.text() and "Hidden" in self.text())
            self.assertNotIn("card-4242", self.text(), page)
        self.open(CLUB, "jobs?text=card")
        self.until_text("skipped the queues that you may not inspect")
        self.button("Sign out mix").click()

    def test_users_are_turned_on_and_one_who_reads_a_queue_sees_that_alone(self):
        for queue in ("pay", "mail"):
            ask(CLUB, "POST", "jobs", [{"worker": queue + ".send", "queue": queue, "args": "card-4242"}] * 21)
            job, *others = ask(CLUB, "POST", "jobs/claim", {"queues": [queue], "count": 20})["jobs"]
            ends = [{"id": one["id"], "token": one["token"], "reason": queue + " is down"} for one in others]
            ask(CLUB, "POST", "jobs/fail", {"jobs": [{"id": job["id"], "token": job["token"], "reason": queue + " is down", "permanent": True}, *ends]})
            ask(CLUB, "PUT", "schedules/" + queue, {"cron": "0 0 1 1 *", "job": {"worker": queue + ".yearly", "queue": queue}})
            ask(CLUB, "POST", f"queues/{queue}/pause")
        batch = ask(CLUB, "POST", "batches", {"job": {"worker": "mail.done", "queue": "mail"}})["id"]
        ask(CLUB, "POST", "jobs", [{"worker": queue + ".member", "queue": queue, "batch": batch} for queue in ("pay", "mail")])
        ask(CLUB, "POST", "jobs/cancel", {"where": {"batch": batch}})
        message = sqs("SendMessage", QueueUrl=sqs("CreateQueue", QueueName="refunds")["QueueUrl"],
                      MessageBody='{"job_class": "RefundJob", "arguments": ["card-4242"]}')["MessageId"].replace("-", "")
        pages = PAGES + ("jobs/" + job["id"], "batches/" + batch)
        self.screen(1440, "light")
        self.open(CLUB, "users")
        self.until_text("Access control is off")
        self.assertNotIn("Sign in", self.js("return document.body.innerText"))
        self.button("New user…").click()
        self.until(lambda: "New administrator" in self.dialog())
        self.fill(name="boss")
        tokens = {"boss": self.until(lambda: self.js("return document.querySelector('dialog pre')?.innerText"))}
        self.fill()
        self.until(lambda: "Sign out boss" in self.js("return document.body.innerText"))
        self.until(lambda: "Access control is off" not in self.text() and "no access" in self.text())
        for name, rights in (("reader", "inspect:mail"), ("wall", "monitor:*"), ("oncall", "operate,enqueue:mail"),
                             ("mix", "operate:refunds\ninspect:mail")):
            self.button("New user…").click()
            self.fill(name=name, lines=rights)
            tokens[name] = self.keep_token()
        self.until_text("expires in 2 d")
        self.check("users-some")

        self.button("Sign out boss").click()
        self.until(lambda: self.js("return document.querySelector('dialog [name=token]')"))
        self.find("dialog [name=token]").send_keys("kth_" + "0" * 64, Keys.ENTER)
        self.until(lambda: "no user has access token" in self.dialog())
        self.sign_in("boss", tokens["boss"])
        for page, names in self.walk(pages):
            self.assertTrue(names or page in ("tasks", "batches", "events"), page)

        self.open(CLUB, "cluster")
        self.js("const make = URL.createObjectURL; URL.createObjectURL = (file) => (window.saved = file.size, make(file))")
        self.button("Download a backup").click()
        self.until(lambda: self.js("return window.saved > 500"), "no backup is saved")
        self.look_elsewhere()

        self.js("sessionStorage.setItem('run', 'null')")
        self.button("Sign out boss").click()
        self.until(lambda: self.js("return document.querySelector('dialog [name=token]')"))
        left = self.js("return document.body.innerText + location.hash + JSON.stringify(sessionStorage)")
        for word in ("boss", "mail", "pay", "run"):
            self.assertNotIn(word, left)

        self.look_as_monitor(tokens["wall"])
        self.look_as_operator(tokens["oncall"], pages, job["id"])
        self.look_with_mixed_permissions(tokens["mix"], message)
        self.sign_in("reader", tokens["reader"])
        self.until_text("Queue mail is paused.")
        self.until_text("Queue mail is failing: 100% of 20 attempts failed in the last 5 min. Latest error: “mail is down”.")
        self.assertNotIn("Cluster", self.find("#menu").text)
        for page, names in self.walk(pages):
            self.assertLessEqual(names, {"View mail", "View errors"}, page)
            self.assertNotIn("pay", self.text(), page)
            self.assertEqual("mail.member" in self.text(), page == "batches/" + batch, page)
            if PICTURES or not page:
                self.check("reader-" + (page.replace("/", "-") or "now"))
        ask(CLUB, "DELETE", "users/reader", token=tokens["boss"])
        self.until(lambda: self.js("return document.querySelector('dialog [name=token]')"))
        self.assertNotIn("mail", self.js("return document.body.innerText"))
