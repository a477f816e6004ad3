"""Tests two teams that use the same ids and idempotency keys."""
import json
import uuid
from concurrent.futures import ThreadPoolExecutor

from api import ApiTest, send
from accounts import People, good

TEAMS = ("shop", "mail")


class CollisionsTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People()
        cls.tokens = {team: cls.people.make("collide-" + team, f"enqueue,manage:collide.{team}") for team in TEAMS}

    @classmethod
    def tearDownClass(cls):
        # Each test class adds an access token to this user, and a user can have only four.
        good(send("DELETE", "/v1/users/admin"))

    def ask(self, team, method, target, body=None, **headers):
        return good(self.people.send(method, target, body, Authorization="Bearer " + self.tokens[team], **headers))

    def upload(self, team, jobs):
        lines = "".join(json.dumps({"worker": "w", "queue": "collide." + team, **job}) + "\n" for job in jobs)
        return self.ask(team, "POST", "/v1/jobs", lines, **{"Content-Type": "application/x-ndjson"})

    def stored(self, job):
        return good(self.people.send("GET", f"/v1/jobs/{job}"))

    def test_the_response_has_the_stored_id(self):
        key = {"Idempotency-Key": uuid.uuid4().hex}
        for team in TEAMS:
            job = {"worker": "w", "queue": "collide." + team}
            first, again = (self.ask(team, "POST", "/v1/jobs", job, **key) for _ in range(2))
            self.assertEqual((first["outcome"], again["outcome"], again["id"]), ("new", "exists", first["id"]))
            self.assertEqual(self.stored(first["id"])["queue"], job["queue"])

    def test_the_callback_job_of_a_nested_batch_joins_the_outer_batch_of_its_own_team(self):
        outer, inner = uuid.uuid4().hex, uuid.uuid4().hex
        for team in TEAMS:
            job = {"worker": "w", "queue": "collide." + team}
            stored = self.ask(team, "POST", "/v1/batches", {"id": outer, "job": job})["id"]
            self.assertEqual(stored == outer, team == TEAMS[0])
            first, again = (self.ask(team, "POST", "/v1/batches", {"id": inner, "outer": id, "job": job}) for id in (outer, stored))
            self.assertEqual(first, again)
            self.ask(team, "POST", f"/v1/batches/{inner}/close")
            self.assertEqual(self.stored(first["job_id"])["batch"], stored)

    def test_a_members_row_does_not_overtake_the_rows_of_a_rejected_command(self):
        ordered = {"worker": "w", "queue": "collide.mail", "group": uuid.uuid4().hex, "group_ordered": True}
        lease = {"member": uuid.uuid4().hex, "member_token": "1"}
        first = {**ordered, "id": uuid.uuid4().hex, "unique_key": ordered["group"]}
        jobs = [{"worker": "w", "queue": "collide.shop"}, first, {**first, **lease, "id": uuid.uuid4().hex}]
        rows = self.ask("mail", "POST", "/v1/jobs/enqueue", {"jobs": jobs})["jobs"]
        self.assertEqual([row.get("status") or row["outcome"] for row in rows], [403, "new", 409])

    def test_a_bulk_enqueue_has_stored_ids_and_rejects_only_forbidden_rows(self):
        taken = self.ask("shop", "POST", "/v1/jobs", {"worker": "w", "queue": "collide.shop"})["id"]
        forbidden = (0, 17, 18, 39)
        jobs = [{"worker": "w", "queue": "collide." + ("shop" if number in forbidden else "mail")} for number in range(40)]
        jobs[5]["id"] = jobs[6]["id"] = taken
        rows = self.ask("mail", "POST", "/v1/jobs/enqueue", {"jobs": jobs})["jobs"]
        wanted = [403 if number in forbidden else "exists" if number == 6 else "new" for number in range(40)]
        self.assertEqual([row.get("status") or row["outcome"] for row in rows], wanted)
        self.assertEqual((rows[6]["id"], self.stored(rows[5]["id"])["queue"]), (rows[5]["id"], "collide.mail"))

    def test_an_upload_lists_up_to_1000_ids_that_differ(self):
        taken = [{"id": uuid.uuid4().hex} for _ in range(1001)]
        self.assertNotIn("ids", self.upload("shop", taken))
        summary = self.upload("mail", [{}] + taken)
        self.assertEqual(summary["new"], 1002)
        self.assertEqual([row["line"] for row in summary["ids"]], list(range(2, 1002)))
        self.assertEqual(self.stored(summary["ids"][0]["id"])["queue"], "collide.mail")

    def test_two_teams_send_chains_under_the_same_ids_at_once(self):
        with ThreadPoolExecutor(len(TEAMS)) as pool:
            for _ in range(20):
                ids = [uuid.uuid4().hex for _ in range(3)]
                chain = [{"id": ids[0]}] + [{"id": id, "after": [before]} for before, id in zip(ids, ids[1:])]
                for team, summary in zip(TEAMS, list(pool.map(self.upload, TEAMS, (chain, chain)))):
                    self.assertEqual(summary["new"], 3, summary)
                    scoped = {row["line"]: row["id"] for row in summary.get("ids", ())}
                    own = [scoped.get(line, id) for line, id in enumerate(ids, 1)]
                    jobs = [self.stored(id) for id in own]
                    self.assertEqual({job["queue"] for job in jobs}, {"collide." + team})
                    self.assertEqual([job["after"] for job in jobs[1:]], [own[:1], own[1:2]])
                    self.assertEqual(self.upload(team, chain)["exists"], 3)
