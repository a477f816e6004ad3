"""Tests keyed batches, growing batches and duplicates in batches against a real node."""
import os
import unittest

import jobs_of_tests as jobs
from kathikon import Attempt, Client, Conflict, NewJob, Worker
from kathikon._handler.attempt import running
from kathikon.testing import node

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))


def setUpModule():
    global client
    unittest.enterModuleContext(node())
    client = unittest.enterModuleContext(Client())
    unittest.enterModuleContext(Worker(client, ["python"]))


def idle(n, **options):
    return NewJob("idle", {"n": n}).with_options(queue="idle", **options)


def record(batch):
    return client.request("GET", f"/v1/batches/{batch.id}")


class KeyedBatchTest(unittest.TestCase):
    def fill(self, fails):
        with client.batch(idle(0), key="Müller\r\n1") as batch:
            first = idle(1)
            outcomes = [batch.enqueue(first).outcome, batch.enqueue(idle(2, after=[first])).outcome]
            with batch.batch() as nested:
                outcomes.append(nested.enqueue(idle(3)).outcome)
            if fails:
                raise KeyError("halfway")
            made = batch.enqueue_many([idle(4), idle(5, key="own key")])
        return batch, outcomes, (made.new, made.exists)

    def test_each_attempt_continues_the_batch_and_adds_every_member_once(self):
        self.assertRaises(KeyError, self.fill, fails=True)
        self.assertEqual(self.fill(fails=False)[1:], (["exists"] * 3, (2, 0)))
        batch, *repeated = self.fill(fails=False)
        self.assertEqual(repeated, [["exists"] * 3, (0, 2)])
        self.assertEqual((record(batch)["state"], record(batch)["members"]), ("closed", 5))

    def test_a_closed_batch_accepts_only_its_own_jobs(self):
        for _ in range(2):
            with client.batch(key="short") as batch:
                first = batch.enqueue(idle(1))
                batch.enqueue_many([idle(n).with_options(unique="repeated") for n in (2, 3)])
        self.assertEqual(client.get_batch(batch.id)["members"], 2)
        self.assertRaisesRegex(Conflict, "was closed without job", batch.enqueue, idle(4))
        self.assertRaises(Conflict, client.batch(key="short").enqueue_many, [idle(1).with_options(key="another")])
        client.cancel(first.id)
        client.delete(first.id)
        batch = client.batch(key="short")
        self.assertEqual(batch.enqueue(idle(1)).outcome, "exists")
        self.assertRaises(Conflict, batch.enqueue, idle(1), key="another")

    def test_ids_follow_the_formula_that_all_packages_share(self):
        by_header = client.transport.call("POST", "/v1/batches", {}, headers={"Idempotency-Key": "shared"})
        batch, job = client.batch(key="shared"), idle(0)
        self.assertEqual(batch.id, by_header["id"])
        own = NewJob("idle", {}, id="1" * 32)
        ids = [batch.enqueue(member).id for member in (own, job, job, idle(1))]
        self.assertEqual(ids, [own.id, *(idle(0, key=f"batch:{batch.id}:{n}").id for n in (0, 0, 1))])

    def test_a_cancelled_batch_cannot_be_opened_again(self):
        client.batch(key="cancelled").cancel()
        with self.assertRaisesRegex(Conflict, "was cancelled"):
            client.batch(key="cancelled")


class MemberTest(unittest.TestCase):
    def test_a_member_adds_jobs_and_batches_to_its_closed_batch(self):
        for task in jobs.grow, jobs.grow_in_process:
            with self.subTest(task.name):
                jobs.ping.enqueue().result(DEADLINE)  # a queue must exist before it can be paused
                client.request("POST", "/v1/queues/python/pause")
                with client.batch() as batch:
                    job = batch.enqueue(task.job())
                client.request("POST", "/v1/queues/python/resume")
                self.assertEqual(job.result(DEADLINE), 3)
                self.assertEqual(batch.wait(DEADLINE)["completed"], 5)

    def running_member(self, queue):
        """Make this thread run the only member of a closed batch, and return the batch and the claimed job."""
        with client.batch() as batch:
            batch.enqueue(NewJob("idle", {}).with_options(queue=queue, lease=3600))
        [claimed] = client.request("POST", "/v1/jobs/claim", {"queues": [queue]})["jobs"]
        self.addCleanup(running.reset, running.set(Attempt(claimed)))
        return batch, claimed

    def test_a_members_bulk_enqueue_counts_resent_jobs_and_duplicates(self):
        batch, _ = self.running_member("resends")
        members = [idle(1, unique="twin"), idle(2, unique="twin"), idle(3)]
        summaries = [batch.enqueue_many(members) for _ in range(2)]
        duplicates = {members[1].id: members[0].id}
        self.assertEqual([(made.new, made.exists, made.duplicates) for made in summaries], [(2, 0, duplicates), (0, 2, duplicates)])
        self.assertEqual(record(batch)["members"], 3)

    def test_a_new_batch_waits_for_any_holder_but_the_job_that_fills_it(self):
        outside = client.enqueue(idle(1, unique="outside"))
        filler = client.enqueue(idle(1, unique="filler").with_options(queue="filler", lease=3600))
        [claimed] = client.request("POST", "/v1/jobs/claim", {"queues": ["filler"]})["jobs"]
        self.addCleanup(running.reset, running.set(Attempt(claimed)))
        with client.batch() as batch:
            self.assertEqual(batch.enqueue(idle(2, unique="filler")).id, filler.id)
            self.assertNotEqual(batch.enqueue(idle(2, unique="outside")).id, outside.id)
        self.assertEqual(record(batch)["members"], 1)

    def test_a_refill_skips_the_key_of_the_job_that_filled_the_batch(self):
        client.enqueue(idle(1, unique="refiller").with_options(queue="refiller", lease=3600))
        [claimed] = client.request("POST", "/v1/jobs/claim", {"queues": ["refiller"]})["jobs"]
        self.addCleanup(running.reset, running.set(Attempt(claimed)))
        for _ in range(2):
            with client.batch(key="own key") as own, client.batch(key="other key") as other:
                own.enqueue_many([idle(2, unique="refiller"), idle(3)])
                other.enqueue(idle(2, unique="not held"))
        self.assertEqual(record(own)["members"], 1)
        self.assertRaisesRegex(Conflict, "was closed without job", own.enqueue, idle(4))
        self.assertRaisesRegex(Conflict, "was closed without job", other.enqueue, idle(4, unique="extra"))

    def test_a_refill_skips_a_key_that_a_member_took_while_the_batch_was_open(self):
        first = client.batch(key="crawl")
        first.enqueue(idle(1).with_options(queue="crawl", lease=3600))
        [claimed] = client.request("POST", "/v1/jobs/claim", {"queues": ["crawl"]})["jobs"]
        as_member = running.set(Attempt(claimed))
        client.enqueue(idle(2, unique="found early", batch=first.id))
        running.reset(as_member)
        for _ in range(2):
            with client.batch(key="crawl") as batch:
                batch.enqueue_many([idle(1).with_options(queue="crawl", lease=3600), idle(2, unique="found early")])
        self.assertEqual(record(batch)["members"], 2)

    def test_a_members_bulk_enqueue_needs_its_lease_and_its_own_batch(self):
        with client.batch() as other:
            other.enqueue(idle(0))
        batch, claimed = self.running_member("outsiders")
        foreign, late = idle(1, batch=other.id), idle(2, batch=batch.id)
        self.assertRaisesRegex(Conflict, f"job {foreign.id} .*closed", client.enqueue_many, [foreign, idle(3, batch=batch.id)])
        client.request("POST", f"/v1/jobs/{claimed['id']}/release", {"token": claimed["token"]})
        self.assertRaisesRegex(Conflict, f"job {late.id} .*closed", client.enqueue_many, [late])
        self.assertEqual((record(other)["members"], record(batch)["members"]), (1, 2))

    def test_a_duplicate_waits_for_the_holder_or_is_an_error(self):
        holder, member = client.enqueue(idle(0, unique="held")), idle(1, unique="held")
        stored = client.batch().enqueue(member)
        self.assertEqual((stored.outcome, stored.id, client.get(stored.id)["state"]), ("duplicate", member.id, "scheduled"))
        single, bulk = client.batch(duplicates="error"), client.batch(duplicates="error")
        for enqueue in single.enqueue, lambda job: bulk.enqueue_many([job]):
            with self.assertRaises(Conflict) as caught:
                enqueue(idle(1, unique="held"))
            self.assertEqual(caught.exception.holder, holder.id)

    def test_a_batch_succeeds_with_the_members_that_it_needs_and_names_its_callback_job(self):
        with client.batch(jobs.ping.job(), need=1, when="succeeded") as batch:
            batch.enqueue_many([jobs.greet.job("ada"), jobs.say.job("never")])
        self.assertEqual(batch.wait(DEADLINE)["state"], "succeeded")
        self.assertEqual(client.result(batch.job_id, DEADLINE), "pong")
        self.assertEqual([one.args for one in batch.results()], [{"to": "ada"}, {"what": "never"}])
