"""Holds an application's jobs halfway, interrupts them all at once, and counts the rows, payments and members.

The application reports each event, such as a charge, with the request GET /KIND/SUBJECT/DETAIL. The status 500 makes it raise an
exception, and 202 makes it continue once its worker is stopping.
"""
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
import uuid
from concurrent.futures import Future
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
from kathikon import Client, NewJob

DEADLINE = 60 * int(os.environ["KTH_TIME_FACTOR"])
SHORT_LEASE = 3 * int(os.environ["KTH_TIME_FACTOR"])
client = Client()


def sql(query):
    with closing(psycopg2.connect("")) as database, database, database.cursor() as cursor:
        cursor.execute(query)
        return cursor.description and sorted(row[0] for row in cursor)


class Events(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.events.append(self.path.split("/")[1:])
        hold = self.server.holds.pop(self.path, None) or self.server.holds.pop(os.path.dirname(self.path), None)
        self.send_response_only(hold.result() if hold else 200)
        with suppress(ConnectionError):  # the worker may be dead
            self.end_headers()


class Services(ThreadingHTTPServer):
    request_queue_size = 32


class Application:
    """The tests. A subclass provides `command`, `hook_command`, `library_error` and the jobs."""

    queue = "default"
    worker = None

    @classmethod
    def setUpClass(cls):
        cls.services = Services(("127.0.0.1", int(os.environ["SERVICES_PORT"])), Events)
        threading.Thread(target=cls.services.serve_forever, daemon=True).start()
        for queue in cls.queue, "short":
            client.request("PATCH", f"/v1/queues/{queue}", {"backoff": "fixed", "backoff_base_ms": 1, "max_attempts": 5, "lease_ms": DEADLINE * 1000})
        cls.start_worker()

    @classmethod
    def start_worker(cls):
        with open("worker.log", "a") as log:
            cls.worker = subprocess.Popen(cls.command, stderr=log)

    @classmethod
    def tearDownClass(cls):
        cls.worker.kill()
        cls.worker.wait()
        with open("worker.log") as log:
            print(log.read())

    def setUp(self):
        self.services.events, self.services.holds = [], {}
        sql("TRUNCATE products, orders, bookings; INSERT INTO orders VALUES (1, 'single'), (2, 'single')")
        self.old_batches = client.request("GET", "/v1/batches")["batches"]

    def wait_until(self, condition):
        deadline = time.monotonic() + DEADLINE
        while not condition():
            self.assertLess(time.monotonic(), deadline, self.services.events)
            time.sleep(0.05)

    def finished_batches(self):
        def new():
            return [batch for batch in client.request("GET", "/v1/batches")["batches"] if batch not in self.old_batches]
        self.wait_until(lambda: all(batch["state"] in ("succeeded", "failed") for batch in new()))
        return [(batch["members"], batch["completed"]) for batch in new()]

    def details(self, kind, subject):
        return [event[2] for event in self.services.events if event[:2] == [kind, str(subject)]]

    def catalog(self, file):
        return NewJob("catalog", {"file": file, "pages": 6})

    def bills(self):
        """Returns the jobs that fill a batch, each under the first of its six orders."""
        return {10: NewJob("bill", {"email": "customer10"})}

    def hold_halfway(self):
        """Holds an import before and after its write, a payment in and after its step, and each batch before its fourth member."""
        self.import_status, self.other_status = Future(), Future()
        holds = self.services.holds
        holds.update(dict.fromkeys(["/read/1/3", "/save/2/4"], self.import_status))
        holds.update(dict.fromkeys(["/charge/1", "/mail/2"], self.other_status))
        for first in self.bills():
            sql(f"INSERT INTO orders SELECT generate_series({first}, {first + 5}), 'customer{first}'")
            holds[f"/member/{first + 3}"] = self.other_status
        self.imports = [client.enqueue(self.catalog(file)) for file in (1, 2)]
        self.others = [client.enqueue(job) for job in (self.pay(1), self.pay(2), *self.bills().values())]
        self.wait_until(lambda: not holds)
        # The first members finish, so the next attempt finds another list of unpaid orders.
        self.wait_until(lambda: all(batch["completed"] == batch["members"] for batch in client.request("GET", "/v1/batches")["batches"]))

    def check_counts(self):
        for job in self.imports + self.others:
            job.wait(timeout=DEADLINE)
        self.assertEqual(self.finished_batches(), [(6, 6)] * len(self.bills()))
        self.assertEqual(sql("SELECT id FROM products"), [*range(100, 160), *range(200, 260)])
        for file in 1, 2:
            self.assertEqual([page for page in self.details("read", file) if page != "3"], list("01245"), "only the held page may repeat")
        self.assertEqual(sql("SELECT id FROM orders WHERE NOT paid"), [])
        orders = sql("SELECT id FROM orders")
        keys = {order: self.details("charge", order) for order in orders}
        self.assertEqual({order: len(keys[order]) for order in orders}, {**dict.fromkeys(orders, 1), 1: 2}, "only the held charge repeats")
        self.assertEqual(keys[1][0], keys[1][1], "a repeated charge has the same idempotency key")
        self.assertEqual(len({keys[order][0] for order in orders}), len(orders), "each order has its own payment")

    def test_the_counts_are_exact_after_a_retry(self):
        self.hold_halfway()
        self.import_status.set_result(500)
        self.other_status.set_result(500)
        self.check_counts()

    def test_the_counts_are_exact_after_sigterm(self):
        self.hold_halfway()
        self.worker.terminate()
        self.import_status.set_result(202)
        self.wait_until(lambda: all(client.get(job.id)["state"] != "executing" for job in self.imports))
        self.worker.terminate()  # ends the grace period of the other jobs
        self.worker.wait(DEADLINE)
        self.assertEqual(sql("SELECT id FROM products WHERE id % 100 >= 40"), [], "the imports stop at the next page")
        self.start_worker()
        self.check_counts()

    def test_the_counts_are_exact_after_sigkill(self):
        self.hold_halfway()
        self.worker.kill()
        self.worker.wait()
        self.start_worker()
        self.check_counts()

    def reserve(self):
        return NewJob("reserve", {})

    @contextmanager
    def blocked_in_library(self, job):
        """Holds the job inside a library's call, after it has written an uncommitted row."""
        with closing(psycopg2.connect("")) as database:
            database.cursor().execute("SELECT pg_advisory_lock(1)")
            enqueued = client.enqueue(job)
            self.wait_until(lambda: sql("SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
            yield enqueued

    def restart_worker(self):
        self.worker.terminate()
        self.worker.wait(DEADLINE)
        self.start_worker()

    def check_reservation(self, job):
        job.wait(timeout=DEADLINE)
        record = client.get(job.id)
        self.assertEqual((record["attempts"], record["errors"]), (1, []))
        self.assertEqual(sql("SELECT attempt FROM bookings"), [1])
        self.assertEqual(len(self.details("reserve", 1)), 2)

    def test_sigterm_inside_a_library_costs_no_attempt(self):
        with self.blocked_in_library(self.reserve()) as job:
            self.restart_worker()
        self.check_reservation(job)

    def test_an_outage_inside_a_library_costs_no_attempt(self):
        node = int(os.environ["NODE_PID"])
        try:
            with self.blocked_in_library(self.reserve().with_options(lease=SHORT_LEASE)) as job:
                os.kill(node, signal.SIGSTOP)
                self.wait_until(lambda: self.details("stopped", 1))
        finally:
            os.kill(node, signal.SIGCONT)
        self.assertEqual(self.details("stopped", 1), [self.library_error])
        self.check_reservation(job)

    def test_the_transaction_hook_rolls_back_a_failed_attempt(self):
        worker = subprocess.Popen(self.hook_command)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        client.enqueue(NewJob("book", {}).with_options(queue="short")).result(timeout=DEADLINE)
        self.assertEqual(sql("SELECT attempt FROM bookings"), [2])


class Django(Application, unittest.TestCase):
    command = [sys.executable, "-m", "django", "worker", "--concurrency", "10"]
    hook_command = [sys.executable, "hook.py"]
    library_error = "InFailedSqlTransaction"

    def pay(self, order):
        return NewJob("pay", {"order_id": order})

    def test_the_worker_logs_that_it_has_started(self):
        client.enqueue(self.pay(1)).result(timeout=DEADLINE)
        with open("worker.log") as log:
            self.assertIn("serving queues default", log.read())


class Knex(Application, unittest.TestCase):
    command = ["node", "store.mjs"]
    hook_command = ["node", "hook.mjs"]
    library_error = "CanceledError"

    def pay(self, order):
        return NewJob("pay", {"id": order})

    @contextmanager
    def blocked_in_library(self, job):
        self.services.holds[f"/{job.worker}/1"] = status = Future()
        enqueued = client.enqueue(job)
        self.wait_until(lambda: not self.services.holds)
        yield enqueued
        status.set_result(200)

    def test_a_crash_in_the_callback_of_a_pooled_connection_is_counted_at_once_only_with_few_retries(self):
        for attempts, reasons in (3, ["the worker's process ended"]), (5, []):
            client.enqueue(self.reserve()).result(timeout=DEADLINE)
            job = client.enqueue(NewJob("poison", {}).with_options(max_attempts=attempts))
            self.worker.wait(DEADLINE)
            self.wait_until(lambda: client.get(job.id)["state"] != "executing")
            self.assertEqual([error["reason"] for error in client.get(job.id)["errors"]], reasons)
            job.cancel()
            self.start_worker()


class Pm2(Knex):
    """Runs the application with the manual's pm2 command. Only the tests that have "inside" in their names apply."""

    command = os.environ.get("PM2_COMMAND", "").split()

    def restart_worker(self):
        subprocess.run(["pm2", "restart", "all"], check=True, timeout=DEADLINE)

    def test_a_restart_inside_a_child_process_costs_no_attempt(self):
        with self.blocked_in_library(NewJob("download", {})) as job:
            self.restart_worker()
        job.result(timeout=DEADLINE)
        self.assertEqual((client.get(job.id)["attempts"], len(self.details("download", 1))), (1, 2))


class Rails(Application, unittest.TestCase):
    command = ["kathikon-ruby", "--queue", "shop_default", "--queue", "shop_payments", "--concurrency", "10"]
    hook_command = ["ruby", "hook.rb"]
    library_error = "ActiveRecord::QueryCanceled"
    queue = "shop_default"

    def job(self, name, *arguments):
        data = {"job_class": name, "job_id": str(uuid.uuid4()), "arguments": arguments, "queue_name": self.queue}
        return NewJob(name, data).with_options(queue=self.queue)

    def reserve(self):
        return self.job("ReserveJob")

    def orders(self, ids):
        return [{"_aj_globalid": f"gid://shop/Order/{order}"} for order in ids]

    def catalog(self, file):
        return self.job("CatalogJob", file, 6)

    def pay(self, order):
        return self.job("ChargeJob", *self.orders([order]))

    def bills(self):
        return {10: self.job("BillUnpaidJob", "customer10"), 20: self.job("BillJob", self.orders(range(20, 26)))}

    def test_a_rerun_fills_its_own_batch(self):
        job = client.enqueue(self.job("BillJob", self.orders([1, 2])))
        job.wait(timeout=DEADLINE)
        client.wait(subprocess.check_output(["kathikon", "rerun", job.id], text=True).strip(), timeout=DEADLINE)
        self.assertEqual(self.finished_batches(), [(2, 2)] * 2)


if __name__ == "__main__":
    unittest.main()
