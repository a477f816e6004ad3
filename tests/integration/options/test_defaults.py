"""Checks how each package combines a call's options with its task's defaults.

A program in producers/ reads one step per line, as a JSON object. For each step, it prints "id ID" or "raises", after any warnings.

    task, defaults  The name and the options of a task. Durations are in seconds, and the text "undefined" is JavaScript's undefined.
    call            The options with which the program builds the task's job.
    path, late      How the program sends the job. "single", "bulk" and "schedule" send it unchanged. "set" first sets the options in
                    `late` on the built job, "beside" passes them beside the job, and "hash" does so in a positional Hash.
"""
import itertools
import json
import re
import subprocess
import time
import unittest
from collections import namedtuple
from pathlib import Path

from harness import ENVIRONMENT, HANG_S, ROOT, Cluster

PRODUCERS = Path(__file__).resolve().parent / "producers"
DAY = 86_400
# Each option has the task's value, the call's value, the job's key and its value without the option.
Option = namedtuple("Option", "default call key unset")
OPTIONS = {"queue": Option("a", "b", "queue", "default"), "priority": Option(5, 7, "priority", 0),
           "max_attempts": Option(1, 3, "max_attempts", 20), "lease": Option(60, 90, "lease_ms", 30_000),
           "tags": Option(["a"], ["b"], "tags", []), "meta": Option({"a": 1}, {"b": 2}, "meta", None), "group": Option("a", "b", "group", None)}
DEFAULTS = {name: option.default for name, option in OPTIONS.items()}
Result = namedtuple("Result", "job warnings")  # The job is None if the package raised an error.
numbers = itertools.count()


def stored(name, value):
    return value * 1000 if name == "lease" else value


STORED = {name: stored(name, value) for name, value in DEFAULTS.items()}


def step(defaults, call=None, path="single", late=None):
    return {"task": f"task{next(numbers)}", "defaults": defaults, "call": call or {}, "path": path, "late": late or {}}


class PackageTests:
    """The tests for every package. A subclass has a method that returns the producer's command and variables."""

    has_zero_values = False  # whether null, 0 and false mean that an option is omitted
    late_paths = ("set", "beside")  # how the package can change a built job

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, segment_size="8M"))
        cls.node = cls.cluster[0]
        cls.command, cls.variables = cls.producer()

    def run_steps(self, steps):
        """Runs the steps in one process, and returns their results."""
        environment = {**ENVIRONMENT, "KATHIKON_URL": self.node.url, "KATHIKON_TIMEOUT": f"{HANG_S}s", **self.variables}
        run = subprocess.run(self.command, input="".join(json.dumps(one) + "\n" for one in steps), env=environment, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=5 * HANG_S, check=False)
        answers = re.findall(r"(.*?)^(?:id (\w+)|raises)\n", run.stdout, re.M | re.S)
        self.assertEqual((run.returncode, len(answers)), (0, len(steps)), run.stdout)
        return [Result(self.job(one, job_id) if job_id else None, warnings.strip()) for one, (warnings, job_id) in zip(steps, answers)]

    def job(self, one, job_id):
        if one["path"] == "schedule":
            job_id = self.node.call("POST", f"/v1/schedules/{one['task']}/run")["id"]
        return self.node.call("GET", f"/v1/jobs/{job_id}")

    def test_an_option_replaces_only_its_own_default(self):
        cases = list(itertools.product([{}, *({name: option.call} for name, option in OPTIONS.items())], ("single", "bulk", "schedule")))
        for (call, path), result in zip(cases, self.run_steps([step(DEFAULTS, call, path) for call, path in cases])):
            with self.subTest(call=call, path=path):
                self.assertEqual(result.warnings, "")
                self.assertEqual({name: result.job.get(option.key) for name, option in OPTIONS.items()},
                                 {name: stored(name, value) for name, value in (DEFAULTS | call).items()})

    def test_either_form_of_unique_until_replaces_the_other(self):
        cases = [(600, "done", "done"), (600, "start", "start"), ("start", 600, 600_000), (600, 900, 900_000), (600, None, 600_000)]
        steps = [step({"unique": f"key{next(numbers)}", "unique_until": default}, call and {"unique_until": call}) for default, call, _ in cases]
        self.assertEqual([result.job["unique_until"] for result in self.run_steps(steps)], [wanted for _, _, wanted in cases])

    def stored_options(self, steps):
        """Runs the steps, which must log nothing, and returns the options of their jobs."""
        results = self.run_steps(steps)
        self.assertEqual([result.warnings for result in results], [""] * len(steps))
        return [result.job and {name: result.job.get(option.key) for name, option in OPTIONS.items()} for result in results]

    def test_a_form_of_an_option_replaces_the_other_form(self):
        start = int(time.time()) + DAY
        timed, expiring, ordered, limited, unordered = (result.job for result in self.run_steps([
            step({"at": start}, {"delay": 60}), step({"expires_in": DAY}, {"expires_at": start}),
            step({"group": "a", "group_limit": 2}, {"group_ordered": True}), step({"group": "b", "group_ordered": True}, {"group_limit": 2}),
            step({"group": "c", "group_limit": 2}, {"group_ordered": False})]))
        self.assertLess(timed["scheduled_at_ms"], (start - DAY // 2) * 1000)
        self.assertEqual((expiring["expires_at_ms"], ordered["group_ordered"]), (start * 1000, True))
        self.assertEqual([(job["group_limit"], job.get("group_ordered")) for job in (limited, unordered)], [(2, None)] * 2)

    def test_null_clears_a_default(self):
        self.assertEqual(self.stored_options([step(DEFAULTS, {name: None}) for name in OPTIONS]),
                         [STORED | ({} if self.has_zero_values else {name: option.unset}) for name, option in OPTIONS.items()])

    def test_zero_and_false_apply(self):
        zero, false = self.run_steps([step({"priority": 5}, {"priority": 0}), step({"group": "a", "group_ordered": True}, {"group_ordered": False})])
        self.assertEqual((zero.job["priority"], false.job.get("group_ordered")), (5, True) if self.has_zero_values else (0, None))

    def test_options_apply_to_a_built_job(self):
        cases = list(itertools.product(self.late_paths, OPTIONS))
        self.assertEqual(self.stored_options([step(DEFAULTS, path=path, late={name: OPTIONS[name].call}) for path, name in cases]),
                         [STORED | {name: stored(name, OPTIONS[name].call)} for _, name in cases])

    def test_a_key_replaces_the_id_of_a_built_job(self):
        for path in self.late_paths:
            first, second = self.run_steps([step({}, path=path, late={"key": f"key{next(numbers)}"})] * 2)
            self.assertEqual((first.job["id"], first.warnings), (second.job["id"], ""))


class PythonTest(PackageTests, unittest.TestCase):
    @classmethod
    def producer(cls):
        return ["/usr/bin/python3", "-B", PRODUCERS / "python.py"], {"PYTHONPATH": ROOT / "client/python"}


class JavaScriptTest(PackageTests, unittest.TestCase):
    def test_undefined_keeps_a_default(self):
        self.assertEqual(self.stored_options([step(DEFAULTS, {name: "undefined"}) for name in OPTIONS]), [STORED] * len(OPTIONS))

    @classmethod
    def producer(cls):
        return ["node", PRODUCERS / "javascript.mjs"], {}


class RubyTest(PackageTests, unittest.TestCase):
    def test_a_positional_hash_beside_a_built_job_is_not_ignored(self):
        self.assertIn(self.stored_options([step(DEFAULTS, path="hash", late={"priority": 7})])[0], (None, STORED | {"priority": 7}))

    @classmethod
    def producer(cls):
        return ["ruby", PRODUCERS / "ruby.rb"], {}


class GoTest(PackageTests, unittest.TestCase):
    has_zero_values = True
    late_paths = ("set",)

    @classmethod
    def producer(cls):
        program = cls.cluster.directory / "producer"
        subprocess.run(["go", "build", "-o", program, PRODUCERS / "go.go"], cwd=ROOT / "client/go", check=True)
        return [program], {}


class ElixirTest(PackageTests, unittest.TestCase):
    late_paths = ("beside",)

    @classmethod
    def producer(cls):
        libraries = subprocess.check_output([ROOT / "tests/support/compile-elixir", ROOT / "client/elixir"], text=True).strip()
        return ["elixir", PRODUCERS / "elixir.exs"], {"ERL_LIBS": libraries}

    def test_a_batch_applies_beside_a_built_job(self):
        batch = self.node.call("POST", "/v1/batches", {})["id"]
        [result] = self.run_steps([step({}, path="beside", late={"batch": batch})])
        self.assertEqual((result.job["batch"], result.warnings), (batch, ""))
