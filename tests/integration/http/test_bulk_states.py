"""Tests the order and the selection of actions by filter."""
import re
from collections import Counter
from uuid import uuid4

from api import FOREVER_MS, HOUR_MS, LINES, ApiTest, get, post, send, store

WAITING = ["scheduled", "available", "retryable"]


class StatesTest(ApiTest):
    def step(self, verb, body):
        """Handles as few jobs as one request can."""
        return self.good(post(f"/v1/jobs/{verb}?run_ms=0&timeout_ms={FOREVER_MS}", body))

    def start(self, verb, states, **fields):
        """Handles the first page. The first response to a delete has only the continuation token."""
        first = self.step(verb, {"where": {"queue": self.queue, "states": states}, **fields})
        return self.step(verb, {"next": first["next"]}) if verb == "delete" else first

    def start_idle(self, verb):
        """Starts an action whose first request changes no job, because it looks for cleanups. The action later takes one more job."""
        self.make(after=[self.make(queue=self.queue + ".upstream")])
        first = self.step(verb, {"where": {"queue": self.queue, "states": WAITING}})
        self.assertEqual(first["done"], 0)
        return first

    def finish(self, verb, first):
        """Returns the sums of `done` and `refused`."""
        steps = [first]
        while steps[-1]["more"]:
            self.assertLess(len(steps), 100)
            steps.append(self.step(verb, {"next": steps[-1]["next"]}))
        return sum(step["done"] for step in steps), sum(step["refused"] for step in steps)

    def pass_cutoff(self):
        """Waits until the cluster's clock has advanced, so that further changes count as later than the action's start."""
        times = (self.show(self.make(queue="clock"))["inserted_at_ms"] for _ in range(10000))
        now = next(times)
        self.assertTrue(any(time > now for time in times))

    def test_invalid_states_and_empty_values_change_nothing(self):
        job = self.make()
        for field, value in [*((key, "") for key in ("queue", "worker", "task", "tag", "group", "text", "error", "batch", "session")),
                             ("tag", None),
                             *(("states", states) for states in ([], "available", ["available", "ready"], [None], [["available"]]))]:
            with self.subTest(field, value=value):
                self.refused(post("/v1/jobs/cancel", {"where": {"queue": self.queue, "states": WAITING, field: value}}), 400, "invalid", field=field)
        self.refused(post("/v1/jobs/cancel", {"where": {"state": "available", "states": WAITING}}), 400, "invalid", field="states")
        self.refused(post("/v1/jobs/cancel", {"where": {"queue": self.queue, "states": WAITING}, "dry": None}), 400, "invalid", field="dry")
        self.assertEqual(self.show(job)["state"], "available")

    def test_every_kind_of_filter_rejects_an_empty_value(self):
        batch = post("/v1/batches", {}).json["id"]
        job = self.make(batch=batch)
        for where in {"state": "available"}, {"batch": batch}:
            for field, value in ("tag", ""), ("tag", None), ("queue", None), ("until_ms", None), ("state", None), ("states", []):
                self.refused(post("/v1/jobs/delete", {"where": {"queue": self.queue, **where, field: value}}), 400, "invalid", field=field)
        for path in "jobs?state=available&tag", "jobs/search?queue", "jobs/errors?state=discarded&task", "events?job", "tasks?worker":
            self.refused(get(f"/v1/{path}="), 400, "invalid", field=path.replace("?", "&").split("&")[-1])
        self.assertEqual([one["id"] for one in self.good(get(f"/v1/jobs?state=available&queue={self.queue}&cursor="))["jobs"]], [job])

    def test_a_delete_takes_a_selected_job_that_an_interrupted_request_has_cancelled(self):
        for where in {"state": "available"}, {"states": ["available"]}:
            earlier, selected = self.make(), self.make()
            self.good(post(f"/v1/jobs/{earlier}/cancel"))
            first = self.step("delete", {"where": {"queue": self.queue, **where}})
            self.assertEqual(self.show(selected)["state"], "available")
            self.good(post(f"/v1/jobs/{selected}/cancel"))
            self.assertEqual(self.finish("delete", first), (1, 0))
            self.assertEqual([get(f"/v1/jobs/{job}").status for job in (earlier, selected)], [200, 404])

    def test_a_selection_without_a_queue_needs_one_read_for_each_queue(self):
        def requests():
            return int(re.search(r"(?m)^kathikon_client_requests_total (\d+)", get("/metrics").raw.decode())[1])

        jobs = [{"worker": "w", "queue": f"{self.queue}.{number:03}", "tags": [self.queue] * (number % 10 == 0)} for number in range(50)]
        for job in jobs:
            self.addCleanup(send, "DELETE", f"/v1/queues/{job['queue']}")
            self.addCleanup(post, "/v1/jobs/delete", {"where": {"state": "available", "queue": job["queue"]}})
        self.good(post("/v1/jobs/enqueue", {"jobs": jobs}))
        used = sum(queue["counts"]["available"] > 0 for queue in get("/v1/queues", Accept=LINES).lines)
        before, queues, cursor = requests(), [], ""
        while cursor is not None:
            page = self.good(get(f"/v1/jobs?state=available&tag={self.queue}&limit=2&cursor={cursor}"))
            self.assertLessEqual(len(page["jobs"]), 2)
            queues, cursor = queues + [job["queue"] for job in page["jobs"]], page["cursor"]
        self.assertEqual(queues, [job["queue"] for job in jobs if job["tags"]])
        self.assertLess(requests() - before, used + 20)

    def test_each_job_is_counted_once(self):
        self.held()
        self.make()
        self.make(schedule_in_ms=HOUR_MS)
        for verb, fields, expected in ("cancel", {"dry": True}, (3, 0)), ("change", {"priority": 1}, (2, 1)), ("delete", {}, (2, 1)):
            first = self.start(verb, [*WAITING, "executing"], **fields)
            self.pass_cutoff()
            self.assertEqual(self.finish(verb, first), expected, verb)

    def test_a_fast_change_takes_a_job_once_even_if_it_has_just_been_changed(self):
        self.make()
        for turn in range(300):
            change = {"where": {"queue": self.queue, "state": "available"}, "priority": turn % 2 + 1}
            self.assertEqual(self.finish("change", self.good(post("/v1/jobs/change", change))), (1, 0))

    def test_an_action_follows_the_selected_jobs_and_no_others(self):
        running, token = self.held()
        selected = self.make()
        first = self.start_idle("cancel")
        self.pass_cutoff()
        self.good(post(f"/v1/jobs/{selected}/fail", {"token": self.claim()[0]["token"], "reason": "down"}))
        self.good(post("/v1/jobs/change", {"jobs": [{"id": selected, "priority": 1}]}))
        self.good(post(running + "/release", {"token": token}))
        self.make()
        self.assertEqual(self.finish("cancel", first), (2, 0))
        self.assertEqual(self.show(selected)["state"], "cancelled")

    def test_an_action_undoes_no_later_retry_and_deletes_no_job_that_moves_in(self):
        for verb, moved_state in ("cancel", "cancelled"), ("delete", "available"):
            retried, moved = self.make(), self.make(queue=self.queue + ".other")
            first = self.start_idle(verb)
            self.pass_cutoff()
            self.good(post(f"/v1/jobs/{retried}/cancel"))
            self.good(post(f"/v1/jobs/{retried}/retry"))
            self.good(post("/v1/jobs/change", {"jobs": [{"id": moved, "queue": self.queue}]}))
            self.finish(verb, first)
            self.assertEqual([self.show(job)["state"] for job in (retried, moved)], ["available", moved_state], verb)

    def test_a_cleanup_outside_the_states_runs(self):
        self.make()
        job = self.claim()[0]
        self.good(post(f"/v1/jobs/{job['id']}/fail", {"token": job["token"], "reason": "down", "retry_in_ms": HOUR_MS}))
        cleanup = self.make(after=[job["id"]], if_failed="run")
        first = self.start("cancel", ["available", "retryable"])
        self.pass_cutoff()
        self.assertEqual(self.finish("cancel", first), (1, 0))
        self.assertEqual(self.show(cleanup)["state"], "available")

    def test_a_repeated_pass_spares_a_job_that_the_action_unblocks(self):
        for verb in "cancel", "delete":
            cleanup = self.make(after=[self.make()], if_failed="run")
            self.finish(verb, self.start(verb, ["available"]))
            self.assertEqual(self.show(cleanup)["state"], "available")

    def test_a_request_ends_with_its_run_time_even_if_its_pages_take_longer_than_their_commands(self):
        # A page searches at most 8 MiB of text.
        store(60, queue=self.queue, args="x" * 500000 + "needle")
        first = self.step("cancel", {"where": {"queue": self.queue, "state": "available", "text": "needle", "any_case": True}})
        self.assertLess(first["done"], 20)
        self.assertEqual(self.finish("cancel", first), (60, 0))

    def test_a_token_of_the_previous_release_gets_advice(self):
        body = b'{"where":{"state":"available"}}'
        token = (1800000000000).to_bytes(6, "little") + b"\3\20\6\0cancel" + len(body).to_bytes(4, "little") + body
        self.assertIn("start again", self.good(post("/v1/jobs/cancel", {"next": token.hex()}), 400)["detail"])

    def test_a_dry_run_counts_the_dependents_outside_the_selection(self):
        jobs = [self.make(), self.make()]
        self.make(after=jobs[:1])
        self.make(queue=self.queue + ".other", after=jobs)
        step = self.good(post("/v1/jobs/cancel", {"where": {"queue": self.queue, "states": WAITING}, "dry": True}))
        self.assertEqual((step["done"], step["dependents_at_least"]), (3, 1))

    def test_a_script_may_resend_its_body_while_more_remains(self):
        self.make(after=[self.make()])  # This dependent gives the first passes of a cancel or a delete a row.
        for verb, fields in ("cancel", {}), ("delete", {}), ("change", {"queue": self.queue + ".new"}):
            store(1500, queue=self.queue, schedule_in_ms=HOUR_MS, tags=["selected"])
            body = {"where": {"queue": self.queue, "state": "scheduled", "tag": "selected"}, **fields}
            self.assertTrue(any(not self.good(post(f"/v1/jobs/{verb}", body))["more"] for _ in range(100)), verb)
            self.assertEqual(self.good(get(f"/v1/jobs?queue={self.queue}&state=scheduled&tag=selected"))["jobs"], [], verb)

    def test_without_dependents_the_first_page_takes_effect(self):
        self.make(queue=self.queue + ".other", after=[self.make(queue=self.queue + ".other")])
        for verb in "cancel", "delete":
            store(1500, queue=self.queue, schedule_in_ms=HOUR_MS)
            first = self.start(verb, ["scheduled"])
            self.assertEqual((first["done"], self.finish(verb, first)), (1000, (1500, 0)), verb)

    def test_a_cancel_takes_a_delayed_job_whose_dependency_has_completed(self):
        upstream, token = self.held()
        job = self.make(after=[upstream.rsplit("/", 1)[1]], schedule_in_ms=HOUR_MS)
        self.good(post(upstream + "/complete", {"token": token}))
        self.finish("cancel", self.step("cancel", {"where": {"queue": self.queue, "state": "scheduled"}}))
        self.assertEqual(self.show(job)["state"], "cancelled")

    def chain(self, **options):
        """Returns a delayed job, its cleanup and the cleanup's dependent."""
        root = self.make(schedule_in_ms=HOUR_MS, **options)
        cleanup = self.make(after=[root], if_failed="run", **options)
        return [root, cleanup, self.make(after=[cleanup], **options)]

    def delete(self, **where):
        return self.finish("delete", self.step("delete", {"where": {"queue": self.queue, **where}}))

    def test_a_delete_takes_the_dependents_that_it_cancels_but_none_that_were_cancelled_before(self):
        for states in {"state": "scheduled"}, {"states": ["scheduled"]}:
            for batch in {}, {"batch": post("/v1/batches", {}).json["id"]}:
                with self.subTest(**states, **batch):
                    jobs = self.chain(**batch)
                    earlier = self.make(after=jobs[:1], **batch)
                    self.good(post(f"/v1/jobs/{earlier}/cancel"))  # The time of this last write becomes the cutoff.
                    self.assertEqual(self.delete(**states, **batch), (3, 0))
                    self.assertEqual([get(f"/v1/jobs/{job}").status for job in (*jobs, earlier)], [404, 404, 404, 200])

    def test_a_delete_takes_a_chain_that_is_longer_than_a_page(self):
        ids = [uuid4().hex for _ in range(1100)]
        links = [{"id": job, "after": [earlier]} for earlier, job in zip(ids, ids[1:])]
        self.good(post("/v1/jobs/enqueue", {"jobs": [{"worker": "w", "queue": self.queue, **job} for job in [{"id": ids[0]}, *links[:999]]]}))
        self.good(post("/v1/jobs/enqueue", {"jobs": [{"worker": "w", "queue": self.queue, **job} for job in links[999:]]}))
        self.assertEqual(self.delete(states=["scheduled", "available"]), (1100, 0))
        self.assertEqual(get(f"/v1/jobs/search?queue={self.queue}").json["jobs"], [])

    def test_a_cancel_of_the_members_of_a_batch_spares_its_callback_job(self):
        for number, where in enumerate([{"states": [*WAITING, "executing"]}, {"state": "available"}]):
            queue = f"{self.queue}.{number}"
            batch = post("/v1/batches", {"when": "ended", "job": {"worker": "report", "queue": queue}}).json
            self.make(batch=batch["id"], queue=queue)
            self.good(post(f"/v1/batches/{batch['id']}/close"))
            self.assertEqual(self.finish("cancel", self.step("cancel", {"where": {"queue": queue, **where}})), (1, 0))
            self.assertEqual(self.show(batch["job_id"])["state"], "available")

    def test_a_delete_judges_a_dependent_by_its_time_before_the_delete(self):
        for states in {"state": "scheduled"}, {"states": ["scheduled"]}, {"states": ["scheduled", "cancelled"]}:
            with self.subTest(**states):
                self.pass_cutoff()
                jobs = self.chain()
                self.pass_cutoff()
                later, cancelled = self.make(after=jobs[1:2]), self.make()
                self.good(post(f"/v1/jobs/{cancelled}/cancel"))
                since, until = (self.show(job)["inserted_at_ms"] for job in (jobs[0], later))
                self.assertEqual(self.delete(**states, since_ms=since, until_ms=until), (3, 0))
                self.assertEqual([get(f"/v1/jobs/{job}").status for job in (*jobs, later, cancelled)], [404, 404, 404, 200, 200])

    def run_all(self, verb, where, **fields):
        """Returns the nonzero counts of an action on the test's queue."""
        totals, body = Counter(), {"where": {"queue": self.queue, **where}, **fields}
        for _ in range(100):
            step = self.step(verb, body)
            totals += {name: step.get(name, 0) for name in ("done", "refused", "given_up", "resumed", "stopped", "expired")}
            if not step["more"]:
                return dict(totals)
            body = {"next": step["next"]}
        self.fail("the action does not end")

    def fail_next(self):
        [job] = self.claim()
        self.good(post(f"/v1/jobs/{job['id']}/fail", {"token": job["token"], "reason": "down", "permanent": True}))

    def test_a_cancel_of_waiting_jobs_gives_up_the_matching_stopped_jobs(self):
        for verb in "cancel", "delete":
            charge = self.make()
            withdrawn, other = self.make(after=[charge], tags=[verb]), self.make(after=[charge])
            self.fail_next()
            where = {"tag": verb, "state": "available"}
            self.assertEqual(self.run_all(verb, where, dry=True), {"given_up": 1})
            self.assertEqual(self.run_all(verb, where), {"given_up": 1})
            self.assertEqual(self.good(post(f"/v1/jobs/{charge}/retry"))["resumed"], 1)
            self.assertEqual([self.show(job)["state"] for job in (withdrawn, other)], ["cancelled", "scheduled"])
            self.assertEqual(self.run_all("cancel", {"state": "available"}), {"done": 1, "given_up": 1})

    def test_a_retry_by_filter_counts_the_jobs_that_it_does_not_run(self):
        charge = self.make()
        self.make(after=[charge])
        self.fail_next()
        self.show(self.make(expires_in_ms=1), f"?wait_ms={FOREVER_MS}")
        self.assertEqual(self.run_all("retry", {"state": "cancelled"}), {"stopped": 1, "expired": 1})
        self.assertEqual(self.run_all("retry", {"state": "discarded"}), {"done": 1, "resumed": 1})

    def test_a_list_of_ids_runs_an_expired_dependent(self):
        charge = self.make()
        ship = self.make(after=[charge], expires_in_ms=1)
        self.show(ship, f"?wait_ms={FOREVER_MS}")
        self.fail_next()
        self.good(post("/v1/jobs/retry", {"jobs": [{"id": ship}, {"id": charge}]}))
        job = self.show(ship)
        self.assertEqual((job["state"], job.get("expires_at_ms")), ("scheduled", None))

    def test_a_redrive_counts_the_expired_dead_letters(self):
        source = self.queue + ".source"
        self.good(send("PATCH", f"/v1/queues/{source}", {"dead_letter_queue": self.queue, "dead_letter_after": 1}))
        for _ in range(100):  # The job can expire before its claim.
            job = self.make(queue=source, expires_in_ms=300)
            for lease in self.claim(queues=[source]):
                post(f"/v1/jobs/{job}/fail", {"token": lease["token"], "reason": "down"})
            if self.show(job, f"?wait_ms={FOREVER_MS}")["queue"] == self.queue:
                break
        self.assertEqual(self.run_all("redrive", {"states": WAITING}), {"expired": 1})
