"""Tests that objects in other users' queues are treated as nonexistent when a request names them."""
import uuid

from api import ApiTest
from accounts import People, good


class NamesTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People()
        cls.tokens = {name: cls.people.make("names-" + name, *rights) for name, rights in
                      {"a": ["enqueue:na"], "both": ["enqueue:na", "enqueue:nb"]}.items()}
        cls.people.close()

    @classmethod
    def tearDownClass(cls):
        cls.people.open()

    def ask(self, user, method, target, body=None):
        return self.people.send(method, target, body, Authorization="Bearer " + self.tokens[user])

    def alike(self, method, target, make, own):
        """Checks that an object in another user's queue gets the same response as a nonexistent one, apart from its id."""
        told = []
        for thing in (own, uuid.uuid4().hex):
            answer = self.ask("a", method, target, make(thing))
            self.assertEqual(answer.status, 404, answer.raw)
            told.append({key: value for key, value in answer.json.items() if key not in ("job", "request")})
        self.assertEqual(*told)
        self.assertLess(self.ask("both", method, target, make(own)).status, 300)

    def test_jobs_join_and_wait_for_what_one_may_know(self):
        job = good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": "nb"}))["id"]
        batch = good(self.people.send("POST", "/v1/batches", {"job": {"worker": "end", "queue": "nb"}}))["id"]
        new = {"worker": "w", "queue": "na"}
        self.alike("POST", "/v1/jobs", lambda thing: {**new, "after": [thing]}, job)
        self.alike("POST", "/v1/jobs", lambda thing: {**new, "batch": thing}, batch)
        self.alike("POST", "/v1/batches", lambda thing: {"outer": thing}, batch)

    def test_who_enqueues_waits_for_the_end_and_reads_nothing(self):
        job = good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": "na", "args": {"secret": 1}, "meta": "secret"}))["id"]
        self.assertEqual(self.ask("a", "GET", f"/v1/jobs/{job}").status, 403)
        answer = self.ask("a", "GET", f"/v1/jobs/{job}?wait_ms=1")
        self.assertEqual((answer.status, answer.json["state"]), (200, "available"))
        self.assertNotIn(b"secret", answer.raw)
