"""Tests the parts of the management calls that the conformance rows cannot express."""
import asyncio
import unittest
from datetime import timedelta
from unittest import mock

from kathikon import Client, Cron, NewJob, task
from kathikon.testing import recorded


class ManagementTest(unittest.TestCase):
    def test_changes_are_recorded_but_a_count_needs_a_node(self):
        with recorded() as jobs:
            self.assertEqual(Client().declare(queues={"mail": {"lease": timedelta(minutes=1)}}), [])
            self.assertEqual(Client().jobs(tag="a").retry_all().done, 0)
            self.assertRaisesRegex(RuntimeError, "real response", Client().jobs().count)
            self.assertRaisesRegex(TypeError, "unknown option 'lease_ms'; did you mean 'lease'", Client().declare, queues={"mail": {"lease_ms": 5000}})
        self.assertEqual([path for _, path, _ in jobs.calls], ["/v1/declare", "/v1/jobs/retry"])
        self.assertEqual(jobs.calls[0][2]["queues"], {"mail": {"lease_ms": 60000}})
        self.assertEqual(jobs.calls[1][2]["where"], {"tag": "a", "states": ["discarded"]})

    def test_an_async_bulk_enqueue_is_recorded(self):
        with recorded() as jobs:
            asyncio.run(Client().enqueue_many_async([NewJob("report", {})]))
        self.assertEqual(len(jobs), 1)

    def test_a_selection_is_true_if_any_page_has_a_job(self):
        for last in ([], [{"id": "7"}]):
            with mock.patch.object(Client, "request", side_effect=[{"jobs": [], "cursor": "01"}, {"jobs": last, "cursor": None}]):
                self.assertEqual(bool(Client().jobs(states=["available"])), bool(last))

    def test_an_interval_or_a_single_delay_gets_an_example_of_the_right_form(self):
        self.assertRaisesRegex(TypeError, "cron expression", Cron, timedelta(minutes=5), NewJob("report", {}))
        self.assertRaisesRegex(TypeError, "list of delays", task, "report", backoff=60)
