"""Tests what a client with a spool sends to the cluster and writes to disk."""
import asyncio
import json
import os
import stat
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import kathikon
from kathikon import errors
from kathikon._producer.client import Client
from kathikon._producer.job import NewJob, Options
from kathikon._transport.transport import JSON, Transport


class SpoolTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.client = Client("http://127.0.0.1:1", spool=self.folder)
        self.asked = []
        self.answer = errors.Unavailable("nobody there")
        self.clock = 100.0
        self.patch("kathikon._producer.client.time.monotonic", lambda: self.clock)
        test = self

        async def ask(transport, way, method, path, body=None, **more):
            test.asked.append((body if more["headers"] != JSON else json.loads(body), more.get("timeout")))
            if isinstance(test.answer, Exception):
                raise test.answer
            return test.answer

        patched = mock.patch.object(Transport, "ask", ask)
        patched.start()
        self.addCleanup(patched.stop)

    def patch(self, name, value):
        patched = mock.patch(name, value)
        patched.start()
        self.addCleanup(patched.stop)

    def lines(self):
        return [json.loads(line) for file in sorted(Path(self.folder).glob("*.jobs")) for line in file.read_text().splitlines()]

    def test_a_job_is_spooled_even_if_the_tracer_fails(self):
        self.patch("kathikon._handler.trace.here", mock.Mock(side_effect=RuntimeError))
        id = kathikon.Spool(self.folder).enqueue(NewJob("w", {}))
        self.assertEqual([line["id"] for line in self.lines()], [id])

    def test_a_job_that_no_node_took_is_written_as_it_was_sent(self):
        job = self.client.enqueue(NewJob("w", {"a": 1}, Options(delay=5, meta={"x": "ä"}, unique="k", unique_until=60)))
        self.assertEqual(job.outcome, "spooled")
        sent, written = self.asked[0][0], self.lines()[0]
        self.assertEqual(written.pop("meta_base64"), "eyJ4Ijoiw6QifQ==")
        self.assertEqual({**written, "meta": {"x": "ä"}}, sent)
        self.assertEqual(sent["schedule_in_ms"], 5000)
        self.assertEqual({stat.S_IMODE(os.stat(os.path.join(self.folder, name)).st_mode) for name in os.listdir(self.folder)}, {0o640})

    def test_while_no_node_answers_one_call_a_second_tries_for_a_moment(self):
        for _ in range(3):
            self.client.enqueue(NewJob("w", {}))
        self.assertEqual([timeout for _, timeout in self.asked], [None])
        self.clock += 1.1
        self.answer = errors.OutcomeUnknown("cut off")
        for _ in range(3):
            asyncio.run(self.client.enqueue_async(NewJob("w", {})))
        self.assertEqual([timeout for _, timeout in self.asked], [None, 1.0])
        self.clock += 1.1
        self.answer = {"id": "1", "state": "available", "outcome": "new"}
        for _ in range(3):
            self.assertEqual(self.client.enqueue(NewJob("w", {})).outcome, "new")
        self.assertEqual([timeout for _, timeout in self.asked], [None, 1.0, 1.0, None, None])
        self.assertEqual(len(self.lines()), 6)

    def test_many_jobs_are_few_files_and_those_without_room_are_written_alone(self):
        self.assertEqual(self.client.enqueue_many(NewJob("w", {"n": n}) for n in range(2500)).spooled, 2500)
        self.assertEqual([line["args"]["n"] for line in self.lines()], list(range(2500)))
        self.assertEqual(len(os.listdir(self.folder)), 3)
        self.clock += 2
        self.answer = {"new": 1, "exists": 0, "errors": [{"line": 2, "status": 507, "detail": "full"}]}
        made = self.client.enqueue_many([NewJob("w", {"n": -1}), NewJob("w", {"n": -2})])
        self.assertEqual((made.new, made.spooled, self.lines()[-1]["args"]), (1, 1, {"n": -2}))

    def test_ordered_jobs_do_not_follow_an_unordered_job(self):
        self.answer = {"new": 999, "exists": 0, "errors": [{"line": 1000, "status": 507, "detail": "full"}]}
        made = self.client.enqueue_many(NewJob("w", {}, Options(group="g", group_ordered=n != 999)) for n in range(2000))
        self.assertEqual(made.spooled, 2)

    def test_ordered_jobs_follow_a_spooled_job_of_the_same_call(self):
        self.answer = {"new": 999, "exists": 0, "errors": [{"line": 1000, "status": 507, "detail": "full"}]}
        made = self.client.enqueue_many(NewJob("w", {"n": n}, Options(group="g", group_ordered=True)) for n in range(2000))
        self.assertEqual((made.new, [line["args"]["n"] for line in self.lines()]), (999, list(range(999, 2000))))

    def enqueue_ordered(self, queue=None):
        self.answer = {"id": "1", "state": "available", "outcome": "new"}
        return self.client.enqueue(NewJob("w", {}, Options(queue=queue, group="g", group_ordered=True))).outcome

    def test_stale_markers_divert_jobs_only_until_they_are_removed(self):
        self.patch("kathikon._producer.spool_order.SCAN_FILES", 3)
        kathikon.Spool(self.folder).enqueue(NewJob("w", {}, Options(group="g", group_ordered=True)))
        self.assertEqual([self.enqueue_ordered(queue) for queue in ("default", "", None, "other")], ["spooled"] * 3 + ["new"])
        for outcome in "spooled", "new":  # a relay of 0.11.0 leaves the markers
            for file in Path(self.folder).glob("*.jobs"):
                file.unlink()
            self.assertEqual(self.enqueue_ordered(), outcome)
        self.assertEqual(os.listdir(self.folder), [])

    def test_a_job_that_cannot_follow_a_spooled_job_is_not_sent(self):
        kathikon.Spool(self.folder).enqueue(NewJob("w", {}, Options(group="g", group_ordered=True)))
        self.patch("kathikon._producer.spool.os.statvfs", lambda folder: SimpleNamespace(f_blocks=100, f_bavail=9, f_files=0, f_favail=0))
        with self.assertLogs("kathikon"), self.assertRaisesRegex(errors.Unavailable, "must follow"):
            self.enqueue_ordered()
        self.assertEqual(self.asked, [])

    def test_what_is_refused_or_of_a_batch_or_finds_no_room_is_not_written(self):
        with self.assertRaises(errors.Unavailable):
            self.client.enqueue(NewJob("w", {}, Options(batch="1")))
        with self.assertRaises(errors.Invalid):
            kathikon.Spool(self.folder).enqueue(NewJob("w", {}, Options(batch="1")))
        self.patch("kathikon._producer.spool.os.statvfs", lambda folder: SimpleNamespace(f_blocks=100, f_bavail=50, f_files=100, f_favail=9))
        with self.assertLogs("kathikon"), self.assertRaises(errors.Unavailable):
            self.client.enqueue(NewJob("w", {}))
        self.answer = errors.Refused("not you")
        with self.assertLogs("kathikon"), self.assertRaises(errors.Refused):
            self.client.enqueue(NewJob("w", {}))
        self.assertEqual(self.lines(), [])

    def times(self):
        return [int(name[:13]) for name in sorted(os.listdir(self.folder))]

    def test_a_file_is_named_after_the_start_of_its_call_and_names_increase(self):
        kathikon._producer.spool._naming.get().time_ms = 0
        self.patch("kathikon._producer.spool.time.time_ns", lambda: (5000 + 10000 * len(self.asked)) * 1_000_000)  # a request takes 10 s
        self.client.enqueue(NewJob("w", {}))
        for n in range(10):
            kathikon.Spool(self.folder).enqueue(NewJob("w", {"n": n}))
        self.assertEqual(self.times(), [5000] + [15000] * 10)
        self.assertEqual([line["args"]["n"] for line in self.lines()[1:]], list(range(10)))

    def test_a_file_stays_within_the_size_that_the_relay_accepts(self):
        self.patch("kathikon._producer.spool.FILE_BYTES", 300)
        self.client.enqueue_many(NewJob("w", {"n": n, "text": "x" * 50}) for n in range(5))
        self.assertEqual([line["args"]["n"] for line in self.lines()], list(range(5)))
        self.assertEqual([time - self.times()[0] for time in self.times()], [0, 0, 0])

    def test_a_failed_sync_of_the_directory_is_an_unknown_outcome(self):
        self.patch("kathikon._producer.spool.os.fsync", mock.Mock(side_effect=OSError("I/O error")))
        job = NewJob("w", {})
        for enqueue in (self.client.enqueue, self.client.enqueue, kathikon.Spool(self.folder).enqueue):
            with self.assertRaisesRegex(errors.OutcomeUnknown, job.id) as caught:
                enqueue(job)
            self.assertIs(caught.exception.job, job)
        self.assertIsInstance(caught.exception, OSError)
        self.assertEqual(len(self.lines()), 3)

    def test_a_bulk_enqueue_returns_the_scoped_ids_of_the_response(self):
        self.answer = {"new": 2, "exists": 0, "errors": [], "ids": [{"line": 2, "id": "scoped"}]}
        jobs = [NewJob("w", {}), NewJob("w", {})]
        self.assertEqual(self.client.enqueue_many(jobs).ids, {jobs[1].id: "scoped"})

    def test_a_forgotten_relay_shows_at_the_start(self):
        with self.assertRaisesRegex(errors.Invalid, "kathikon relay --spool creates it"):
            Client("http://127.0.0.1:1", spool=os.path.join(self.folder, "none"))
