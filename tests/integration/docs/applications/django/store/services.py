"""Reports the calls of services, the saves and the new members to interrupt.py."""
import os
import time
from urllib.request import urlopen

from django.db import DatabaseError, connection, transaction
from kathikon import Attempt, Batch, current, task

from .models import Product


def report(kind, subject, detail=""):
    with urlopen(f"http://127.0.0.1:{os.environ['SERVICES_PORT']}/{kind}/{subject}/{detail}") as response:
        while response.status == 202 and not current().stopping:
            time.sleep(0.01)


def read_page(file, page):
    report("read", file, page)
    return [Product(id=100 * file + 10 * page + row) for row in range(10)]


def charge_card(order, idempotency_key):
    report("charge", order, idempotency_key)


def send_receipt(order):
    report("mail", order)


save, enqueue = Attempt.save_checkpoint, Batch.enqueue
Attempt.save_checkpoint = lambda job, page: report("save", job.args["file"], page) or save(job, page)
Batch.enqueue = lambda batch, job: report("member", job.args["order_id"]) or enqueue(batch, job)


@task("reserve")
def reserve():
    """Is stopped inside a query. The cleanup then fails, because the transaction is aborted."""
    try:
        with transaction.atomic(), connection.cursor() as cursor:
            current().when_stopped(connection.connection.cancel)
            cursor.execute("CREATE TEMPORARY TABLE staging (); INSERT INTO bookings VALUES (%s)", [current().attempt])
            report("reserve", 1)
            try:
                cursor.execute("SELECT pg_advisory_xact_lock(1)")
            finally:
                cursor.execute("DROP TABLE staging")
    except DatabaseError as error:
        report("stopped", 1, type(error.__cause__).__name__)
        raise
