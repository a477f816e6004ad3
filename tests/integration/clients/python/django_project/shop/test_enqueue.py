"""Tests the Django guide's examples of enqueueing after a commit."""
from django.test import TestCase
from kathikon import OutcomeUnknown, Unavailable
from kathikon.testing import recorded

from .checkout import place
from .models import Order
from .resend import resend_pending, send


class EnqueueTest(TestCase):
    def test_the_job_is_enqueued_only_after_the_commit(self):
        order = Order(email="ada@example.org", cents=5)
        with recorded() as jobs, self.captureOnCommitCallbacks(execute=True):
            place(order)
            self.assertEqual(len(jobs), 0)
        self.assertEqual([job.args for job in jobs], [{"number": order.id}])

    def test_resending_a_failed_enqueue_results_in_one_job(self):
        for error in (Unavailable, OutcomeUnknown):
            with self.subTest(error), recorded() as jobs:
                order = Order.objects.create(email="ada@example.org", cents=5)
                jobs.fail_next(error)
                send(order)
                resend_pending()
                self.assertEqual([job.args for job in jobs], [{"number": order.id}])
                self.assertFalse(Order.objects.filter(enqueued=False))
