"""Places orders through the view, and checks what a running worker makes of them."""
import os
from unittest import TestCase

from django.core.management.base import BaseCommand
from django.test import Client
from kathikon import NotFound

from shop.models import Payment
from shop.tasks import client, count, count_in_process, report

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))


class Command(BaseCommand):
    def handle(self, **options):
        check = TestCase()

        def order(email, cents):
            job = Client().post("/orders/", {"email": email, "cents": cents}).json()["job"]
            client.wait(job, DEADLINE)
            return client.get(job)

        check.assertRaises(NotFound, order, "rolled-back@example.org", 0)
        check.assertEqual(order("ada@example.org", 1999)["attempts"], 1)
        check.assertIn("Caused by: ConnectionError: the bank is unreachable", order("flaky@example.org", 500)["errors"][0]["reason"])
        check.assertEqual(Payment.objects.count(), 2)
        check.assertEqual(client.result(report.enqueue().result(DEADLINE), DEADLINE, coming=True), 2499)
        for task in count, count, count_in_process, count_in_process:
            check.assertEqual(task.enqueue().result(DEADLINE), 2)
