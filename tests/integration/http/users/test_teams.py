"""Tests that declarations, redrives, carried claims, lists of dependents and lookups of unique keys keep teams apart."""
import uuid

from accounts import People, bearer, good
from api import ApiTest, post, send


class TeamsTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People("teams")

    def user(self, name, *rights):
        return bearer(self.people.make(name, *rights))

    def test_each_team_finds_its_own_holder(self):
        def find(user, rest=""):
            return good(send("GET", "/v1/unique?key=teams" + rest, None, user))["job"] or {"id": None}

        def enqueue(user, queue):
            return good(post("/v1/jobs", {"worker": "w", "queue": queue, "unique_key": "teams", "args": "secret"}, user))["id"]

        red, blue = self.user("red", "enqueue:red.*"), self.user("blue", "enqueue:blue.*", "inspect:*")
        users = [red, blue, self.user("watch", "inspect:blue.*"), bearer(self.people.admin)]
        first = enqueue(red, "red.a")
        self.assertEqual([find(user)["id"] for user in users], [first, None, None, first])
        self.assertEqual([find(user, "&queue=red.a")["id"] for user in users], [first, first, None, first])
        second, third = enqueue(blue, "blue.a"), enqueue(users[3], "green")
        self.assertEqual([find(user)["id"] for user in users], [first, second, second, third])
        self.assertEqual([find(user).get("args") for user in (red, blue)], [None, "secret"])

    def test_the_dependents_of_other_teams_are_counted_but_not_named(self):
        def enqueue(queue, **options):
            return good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": queue, **options}))["id"]

        root = enqueue("pink.a")
        last = enqueue("pink.b", after=[enqueue("gray", after=[root])])
        enqueue("gray", after=[root], if_failed="run")
        self.assertEqual(good(send("GET", f"/v1/jobs/{root}/dependents", None, self.user("pink", "manage:pink.*"))),
                         {"jobs": [{"id": last, "queue": "pink.b", "task": "w", "direct": False, "cancelled_too": True}], "hidden": 1, "whole": True})
        whole = good(self.people.send("GET", f"/v1/jobs/{root}/dependents"))
        self.assertEqual((len(whole["jobs"]), whole["hidden"]), (3, 0))

    def test_a_retry_resumes_the_jobs_of_other_teams_without_naming_them(self):
        def enqueue(queue, **options):
            return good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": queue, **options}))["id"]

        def ask(user, method, path):
            return good(send(method, "/v1/jobs/" + path, None, user))

        lime, plum = self.user("lime", "manage:lime"), self.user("plum", "manage:plum")
        root = enqueue("lime")
        middle = enqueue("plum", after=[root])
        last = enqueue("lime", after=[middle])
        ask(lime, "POST", root + "/cancel")
        self.assertEqual(ask(lime, "GET", root + "/dependents"), {"hidden": 0, "hidden_stopped": 1, "whole": True, "jobs": [
            {"id": last, "queue": "lime", "task": "w", "direct": False, "cancelled_too": False, "resumes": True}]})
        for user, job, cause in (plum, middle, root), (lime, last, middle):
            self.assertEqual(good(self.people.send("GET", f"/v1/jobs/{job}"))["link"], {"kind": "dependency", "job": cause, "resumes": True})
            self.assertEqual(good(self.people.send("GET", f"/v1/jobs/{job}/cause"))["job"], cause)
            self.assertEqual(ask(user, "GET", job)["link"], {"kind": "dependency", "resumes": True})
            explanation = ask(user, "GET", job + "/cause")
            self.assertEqual((explanation["cause"], sorted(explanation)), ("stopped", ["cause", "message", "queue"]))
        self.assertNotRegex(str(ask(lime, "POST", root + "/retry")), f"plum|{middle}")
        self.assertEqual([ask(user, "GET", job)["state"] for user, job in ((plum, middle), (lime, last))], ["scheduled"] * 2)

    def test_a_redrive_returns_only_the_dead_letters_of_queues_that_the_user_may_enqueue_to(self):
        def admin(method, path, body=None):
            return good(self.people.send(method, "/v1/" + path, body))

        jobs = [admin("POST", "jobs", {"worker": "w", "queue": queue})["id"] for queue in ("teal.a", "navy", "teal.dead")]
        for queue in "teal.a", "navy":
            admin("PATCH", "queues/" + queue, {"dead_letter_queue": "teal.dead", "dead_letter_after": 1})
            [job] = admin("POST", "jobs/claim", {"queues": [queue]})["jobs"]
            admin("POST", f"jobs/{job['id']}/fail", {"token": job["token"]})
        step = good(post("/v1/jobs/redrive", {"where": {"queue": "teal.dead", "state": "available"}}, self.user("teal", "manage,enqueue:teal.*")))
        self.assertIn("may not enqueue to queue 'navy'", step["detail"])
        self.assertEqual([admin("GET", "jobs/" + job)["queue"] for job in jobs], ["teal.a", "teal.dead", "teal.dead"])

    def test_a_completion_carries_only_the_claims_that_its_user_may_make(self):
        def open_session(user):
            session = uuid.uuid4().hex
            good(send("PUT", f"/v1/sessions/{session}", {}, user))
            return session

        def carry(queue, session, number):
            """Completes a new job of the worker, and returns the result of the claim."""
            good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": "carry.done"}))
            [job] = good(post("/v1/jobs/claim", {"queues": ["carry.done"]}, worker))["jobs"]
            claim = {"queues": ["carry.next", queue], "session": session, "number": number, "count": 9}
            response = self.good(post("/v1/jobs/complete", {"jobs": [{"id": job["id"], "token": job["token"]}], "claim": claim}, worker))
            self.assertEqual(response["jobs"][0]["state"], "completed")
            self.assertEqual(response["claim"], post("/v1/jobs/claim", claim, worker).json)
            return response["claim"]

        worker, other = self.user("carrier", "claim:carry.*"), self.user("bystander", "claim:carry.*")
        ids = [good(self.people.send("POST", "/v1/jobs", {"worker": "w", "queue": queue}))["id"] for queue in ("carry.next", "forbidden")]
        own = open_session(worker)
        self.assertLessEqual({"status": 403, "queue": "forbidden"}.items(), carry("forbidden", own, 1).items())
        self.assertNotIn("jobs", carry("carry.more", open_session(other), 1))
        self.assertEqual([job["id"] for job in carry("carry.more", own, 2)["jobs"]], ids[:1])

    def test_a_missing_permission_changes_nothing(self):
        def schedule(queue):
            return {"cron": "30 4 29 2 *", "job": {"worker": "w", "queue": queue, "unique_key": "gets a namespace"}}

        team = self.user("gold", "manage:gold.*", "enqueue:gold.*", "inspect:*")
        good(self.people.send("PUT", "/v1/schedules/silver.a", schedule("silver")))
        own = {"prefix": "gold.", "schedules": {"a": schedule("gold.a")}, "queues": {"gold.a": {"max_attempts": 3}}}
        for foreign in ({"schedules": {"a": schedule("silver")}}, {"prefix": "silver.", "schedules": {}}, {"queues": {"silver": {"max_attempts": 3}}},
                        {"queues": {"gold.a": {"dead_letter_queue": "silver", "dead_letter_after": 1}}}):
            self.assertIn("silver", self.refused(post("/v1/declare", {**own, **foreign}, team), 403, "refused", done="no"))
        self.assertEqual([one["action"] for one in good(post("/v1/declare", own, team))["changes"]], ["created"] * 2)
        self.assertEqual(good(post("/v1/declare", own, team))["changes"], [])
