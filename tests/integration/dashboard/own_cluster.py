"""The base class for browser tests that need a separate cluster, because they sign in, stop nodes or count all jobs."""
import hashlib
import secrets
import subprocess

from browser import WAIT_S, BrowserTest, Keys, ask
from harness import BUILD, ELECTION_MS, Cluster

HOUR_MS = 3600000


class OwnClusterTest(BrowserTest):
    size = 1
    options = {}
    rights = None  # The permissions of the browser's user. None leaves the browser anonymous, with full access.

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.nodes = cls.enterClassContext(Cluster(cls.size, election_timeout=ELECTION_MS, **cls.options))
        cls.url = cls.nodes[0].url
        cls.api("PUT", "users/anonymous", {"rights": ["cluster"]})
        cls.token = cls.rights and cls.add_user("tester", cls.rights)

    def setUp(self):
        super().setUp()
        self.screen(1440, "light")
        self.queue = "team." + secrets.token_hex(4)
        self.addCleanup(self.browser.get, "about:blank")
        self.addCleanup(self.js, "if (location.host) { localStorage.clear(); sessionStorage.clear() }")
        if self.token:
            self.log_in(self.url, self.token)

    def errors(self):
        """Ignores failed requests, which these tests cause on purpose."""
        return [message for message in super().errors() if "Failed to load resource" not in message]

    @classmethod
    def api(cls, method, path, body=None):
        return ask(cls.url, method, path, body)

    @classmethod
    def add_user(cls, name, rights):
        """Creates a user, and returns its access token."""
        token = "kth_" + secrets.token_hex(32)
        secret = hashlib.sha256((token + b"kathikon".hex()).encode()).hexdigest()
        cls.api("PUT", "users/" + name, {"rights": rights, "hash": hashlib.sha256(secret.encode()).hexdigest()})
        return token

    def cli(self, *arguments):
        command = [BUILD / "kathikon", "--nodes", self.nodes[0].client, "--timeout", f"{WAIT_S}s", *arguments]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=WAIT_S).stdout

    def log_in(self, url, token):
        self.open(url, "batches")
        self.button("Sign in").click()
        self.fill(token=token)
        self.submit()
        self.button("Sign out")
        self.browser.get("about:blank")

    def show(self, page=""):
        self.open(self.url, page)
        self.record_messages()

    def enqueue(self, **options):
        return self.api("POST", "jobs", {"worker": "mail", "queue": self.queue, **options})["id"]

    def finish(self, count, verb, options=None, **outcome):
        """Enqueues and claims jobs, and reports the same outcome for each. Returns their ids."""
        self.api("POST", "jobs", [{"worker": "mail", "queue": self.queue, **(options or {})}] * count)
        jobs = self.api("POST", "jobs/claim", {"queues": [self.queue], "count": count})["jobs"]
        self.api("POST", "jobs/" + verb, {"jobs": [{"id": job["id"], "token": job["token"], **outcome} for job in jobs]})
        return [job["id"] for job in jobs]

    def counts(self, queue=None):
        return {state: number for state, number in self.api("GET", "queues/" + (queue or self.queue))["counts"].items() if number}

    def dialog(self):
        return self.js("return document.querySelector('dialog')?.innerText ?? ''")

    def until_dialog(self, words):
        self.until(lambda: words in self.dialog(), f"the dialog lacks '{words}'")

    def fill(self, **values):
        for name, text in values.items():
            self.js("arguments[0].focus(); arguments[0].select()", self.find(f"dialog [name={name}]"))
            if text:
                self.browser.execute_cdp_cmd("Input.insertText", {"text": text})
            else:
                self.press(Keys.DELETE)

    def submit(self):
        self.find("dialog [type=submit]:enabled").click()

    def save(self):
        self.submit()
        self.until(lambda: not self.dialog(), "the dialog stays open")

    def error_at(self, name):
        """Waits for the error beside a field, and returns its text."""
        return self.until(lambda: self.find(f":has(> :is([name={name}], #by-{name})) > [role=alert]").text)

    def fact(self, name):
        return self.js("return Array.from(document.querySelectorAll('dt')).find((term) => term.innerText === arguments[0])?.nextSibling.innerText", name)

    def rows(self):
        return self.js("return Array.from(document.querySelectorAll('tbody tr'), (row) => row.innerText)")
