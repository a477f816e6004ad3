"""A program for the API that release 0.4.0 added. It uses only the documented API, and must pass with every later package and node."""
import queue
import time
import unittest
from datetime import datetime, timezone

import kathikon
from kathikon import Client, Discard, Retry, Snooze, Worker, current, task
from kathikon.testing import node, recorded

FAR = datetime(2999, 1, 1, tzinfo=timezone.utc)
posted, charged, reported, started = [], [], [], queue.Queue()


@task("echo", queue="work")
def echo(n):
    if n < 0:
        raise Discard("negative")
    return n


@task("total", queue="work")
def total():
    return sum(one.result for one in current().before() if one.state == "completed")


@task("report", queue="work")
def report():
    reported.extend(one.result for one in current().before())


@task("crawl", queue="work")
def crawl(depth):
    if depth < 3:
        crawl.options(batch=current().batch, key=current().id).enqueue(depth + 1)
    return depth


@task("split", queue="work")
def split():
    with client.batch(then=total.job(), outer=current().batch) as inner:
        inner.enqueue_many(echo.job(n) for n in (10, 20))
    return 100


@task("post", queue="work", group_ordered=True)
def post(n):
    posted.append(n)
    if n == 1 and current().attempt == 1:
        raise Retry("busy", after=0.05)
    return current().group


def charge():
    charged.append(current().id)
    return {"receipt": 7}


@task("checkout", queue="work")
def checkout():
    receipt = current().step("charge", charge)
    if current().attempt == 1:
        raise Retry("the mail server is down", after=0)
    return receipt


@task("checkout.async", queue="work")
async def checkout_async():
    async def charge_async():
        return charge()

    receipt = await current().step_async("charge", charge_async)
    if current().attempt == 1:
        raise Retry("the mail server is down", after=0)
    return receipt


@task("resume.async", queue="work")
async def resume_async():
    saved = await current().load_checkpoint_async()
    if saved is None:
        await current().save_checkpoint_async([4])
        raise Snooze(0)
    return saved


@task("export", queue="exports")
def export():
    saved = current().load_checkpoint()
    if saved is not None:
        return [saved, current().attempt]
    started.put(current().stopping)
    while not current().stopping:
        time.sleep(0.01)
    current().save_checkpoint({"row": 500})
    raise Snooze(0)


@task("unstorable", queue="work")
def unstorable(large):
    return "x" * 70000 if large else object()


@task("wrapped", queue="work", max_attempts=1)
def wrapped():
    raise RuntimeError("cannot charge") from OSError("the bank is down")


idle = echo.options(queue="idle")  # no worker serves this queue


def setUpModule():
    global client
    client = unittest.enterModuleContext(Client(unittest.enterModuleContext(node(timeout=600))))


class Producer(unittest.TestCase):
    def test_options(self):
        stored = client.get(idle.options(group="shop-7", group_limit=2, group_rate=(100, 60), expires_at=FAR).enqueue(1).id)
        wanted = {"group": "shop-7", "group_limit": 2, "group_rate_count": 100, "group_rate_period_ms": 60000,
                  "expires_at_ms": FAR.timestamp() * 1000}
        self.assertEqual({key: stored[key] for key in wanted}, wanted)
        self.assertRaises(TypeError, idle.options, tenant="shop-7")

    def test_expiry(self):
        stored = client.get(idle.options(expires_in=3600).enqueue(1).id)
        self.assertEqual(stored["expires_at_ms"] - stored["inserted_at_ms"], 3600000)
        with self.assertRaises(kathikon.JobFailed) as caught:
            idle.options(expires_in=0.01).enqueue(1).result()
        self.assertEqual(caught.exception.job["state"], "cancelled")

    def test_duplicate_in_a_batch(self):
        unique = idle.options(unique="report")
        unique.enqueue(1)
        with client.batch() as batch:
            self.assertEqual(batch.enqueue(unique.job(2)).outcome, "duplicate")
        self.assertEqual(batch.wait()["members"], 0)
        with self.assertRaises(kathikon.Conflict), client.batch(duplicates="error") as batch:
            batch.enqueue(unique.job(3))

    def test_recorded(self):
        with recorded() as jobs:
            with client.batch(then=report.job()) as batch:
                batch.enqueue_many(echo.options(group="shop-7").job(n) for n in (2, 3))
            jobs.run(callbacks=True)
        self.assertEqual((jobs[0].options.group, [job.worker for job in jobs.callbacks]), ("shop-7", ["report"]))
        self.assertEqual(reported, [2, 3])


class Working(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(Worker(client=client, queues=["work"], prefetch=16))

    def test_ordered_group(self):
        jobs = [post.options(group="account-7").job(n) for n in (1, 2, 3)]
        client.enqueue_many(jobs)
        self.assertEqual((client.result(jobs[2].id), posted), ("account-7", [1, 1, 2, 3]))

    def test_steps(self):
        for job in checkout.enqueue(), checkout_async.enqueue():
            self.assertEqual((job.result(), charged.count(job.id)), ({"receipt": 7}, 1))

    def test_async_checkpoint(self):
        self.assertEqual(resume_async.enqueue().result(), [4])

    def test_backlog_with_prefetch(self):
        with client.batch(then=total.job()) as batch:
            batch.enqueue_many(echo.job(n) for n in range(100))
        self.assertEqual(client.result(batch.job_id, coming=True), 4950)

    # A retry may run with a later package, which must derive the same ids.
    def test_batch_with_a_key(self):
        with self.assertRaises(ZeroDivisionError), client.batch(then=total.job(), key="payroll") as batch:
            batch.enqueue(echo.job(1))
            raise ZeroDivisionError
        for outcomes in ["exists", "new"], ["exists", "exists"]:
            with client.batch(then=total.job(), key="payroll") as batch:
                jobs = [batch.enqueue(echo.job(n)) for n in (1, 2)]
            self.assertEqual([job.outcome for job in jobs], outcomes)
        self.assertEqual([batch.id, jobs[1].id, batch.job_id], ["60f91a7424588e60a572f40dd7df0a12", "0a733fae119784118bb1dae024565a3c", "7b7bd45fc55a804993c23065922cd497"])
        self.assertEqual(client.result(batch.job_id, coming=True), 3)

    def test_nested_batches(self):
        with client.batch() as outer:
            with outer.batch() as inner:
                inner.enqueue_many(echo.job(n) for n in (1, 2))
            with client.batch(outer=outer.id) as inner:
                inner.enqueue(echo.job(-1))
        self.assertEqual([outer.wait()[key] for key in ("state", "members", "completed")], ["failed", 2, 1])

    def test_nested_batches_with_callback_jobs(self):
        for _ in range(2):
            with client.batch(then=total.job(), key="regions") as outer:
                with outer.batch(then=total.job()) as inner:
                    inner.enqueue_many(echo.job(n) for n in (1, 2))
                outer.enqueue(split.job())
            self.assertEqual(client.result(outer.job_id, coming=True), 133)
        self.assertEqual(sorted(one.result for one in outer.results()), [3, 30, 100])

    def test_batch_that_needs_one_member(self):
        with client.batch(need=1) as batch:
            batch.enqueue_many(echo.job(n) for n in (1, -1))
        self.assertEqual([batch.wait()[key] for key in ("state", "discarded")], ["succeeded", 1])
        self.assertEqual([one.args for one in batch.results()], [{"n": 1}, {"n": -1}])

    def test_member_adds_jobs(self):
        with client.batch() as batch:
            batch.enqueue(crawl.job(1))
        self.assertEqual(batch.wait()["completed"], 3)

    def test_result_that_cannot_be_stored(self):
        self.assertEqual([unstorable.enqueue(large).result() for large in (False, True)], [None, None])

    def test_error_includes_its_cause(self):
        self.assertRaises(kathikon.JobFailed, (job := wrapped.enqueue()).result)
        self.assertIn("the bank is down", client.get(job.id)["errors"][0]["reason"])


class Shutdown(unittest.TestCase):
    def test_another_worker_resumes_from_the_checkpoint(self):
        job = export.enqueue()
        with Worker(client=client, queues=["exports"], grace=600):
            self.assertFalse(started.get())
            kathikon.stop_workers()
            with Worker(client=client, queues=["exports"]):
                self.assertEqual(job.result(), [{"row": 500}, 1])
