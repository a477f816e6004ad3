"""Reports the calls of services, the saves and the new members to interrupt.py."""
import os
import time
from urllib.request import urlopen

from kathikon import Attempt, Batch, current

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
