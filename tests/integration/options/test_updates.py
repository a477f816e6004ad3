"""Sets every setting of a queue or schedule, changes one through one interface, and compares all of them."""
import itertools
import json
import os
import pty
import re
import shlex
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import BUILD, ENVIRONMENT, HANG_S, Cluster

DAY = 86_400_000
STATES = "completed", "cancelled", "discarded"
QUEUE = {"executing_max": 3, "rate_count": 1, "rate_period_ms": 90_000, "lease_ms": 45_000, "max_attempts": 9, "backoff": "exponential",
         "backoff_base_ms": 1500, "backoff_cap_ms": 3_600_000, "jitter_percent": 15, "waiting_max": 500, "dead_letter_queue": "dead",
         "dead_letter_after": 4, "completed_ms": 30 * DAY, "completed_count": 11, "cancelled_ms": 31 * DAY, "cancelled_count": 12,
         "discarded_ms": 32 * DAY, "discarded_count": 13}
SCHEDULE_FLAGS = {"args": "[1]", "queue": "reports", "priority": "5", "max-attempts": "3", "lease": "45s", "tag": "daily", "meta": "note",
                  "unique": "nightly", "unique-until": "10m", "replace": None, "group": "tenant", "group-limit": "2", "group-rate": "3/4s",
                  "expires-in": "1d", "zone": "Asia/Tokyo", "missed": "all", "overlap": "skip"}
NEEDED_BY = {"unique": ["unique-until", "replace"], "group": ["group-limit", "group-rate"]}
names = (f"name{number}" for number in itertools.count())


class UpdateTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        [cls.node] = cls.enterClassContext(Cluster(1, segment_size="8M"))

    def kathikon(self, words, code=0, token="", stdout=subprocess.PIPE):
        environment = {**ENVIRONMENT, "KATHIKON_NODES": self.node.client, "KATHIKON_CONFIG": os.devnull, "KATHIKON_TIMEOUT": f"{HANG_S}s",
                       **({"KATHIKON_TOKEN": token} if token else {})}
        run = subprocess.run([BUILD / "kathikon", *shlex.split(words)], env=environment, stdout=stdout, stderr=subprocess.PIPE, text=True,
                             timeout=2 * HANG_S, check=False)
        self.assertEqual(run.returncode, code, run.stderr)
        return run


class QueueTest(UpdateTest):
    def settings(self, queue):
        record = self.node.call("GET", f"/v1/queues/{queue}")
        return {key: record.get(key) for key in QUEUE}

    def new_queue(self):
        queue = next(names)
        self.node.call("PATCH", f"/v1/queues/{queue}", QUEUE)
        return queue

    def check_flags(self, flags, changes):
        with self.subTest(flags):
            queue = self.new_queue()
            self.kathikon(f"queues set {queue} {flags}")
            self.assertEqual(self.settings(queue), QUEUE | changes)

    def test_a_flag_changes_only_its_setting(self):
        for flags, changes in {"--executing-max 8": {"executing_max": 8}, "--rate 1/2s": {"rate_period_ms": 2000},
                               "--lease 50s": {"lease_ms": 50_000}, "--max-attempts 6": {"max_attempts": 6}, "--jitter 5": {"jitter_percent": 5},
                               "--waiting-max 70": {"waiting_max": 70}, "--dead-letter-after 2": {"dead_letter_after": 2},
                               "--dead-letter-queue other": {"dead_letter_queue": "other"}, "--visibility-timeout 20s": {}}.items():
            self.check_flags(flags, changes)

    def test_a_retention_flag_changes_only_the_parts_that_it_names(self):
        for state in STATES:
            age, count = f"{state}_ms", f"{state}_count"
            for value, changes in {"100": {count: 100}, "1h": {age: 3_600_000}, "1d,100": {age: DAY, count: 100}, "default": {age: 0, count: 0},
                                   "1d,default": {age: DAY, count: 0}, "default,100": {age: 0, count: 100}}.items():
                self.check_flags(f"--keep-{state} {value}", changes)

    def test_a_backoff_flag_changes_only_its_part(self):
        self.check_flags("--backoff quadratic", {"backoff": "quadratic"})
        self.check_flags("--backoff-base 9s", {"backoff_base_ms": 9000})
        self.check_flags("--backoff-cap 0", {"backoff_cap_ms": 0})

    def test_a_kept_cap_rises_to_a_new_base(self):
        self.check_flags("--backoff-base 2h", {"backoff_base_ms": 7_200_000, "backoff_cap_ms": 7_200_000})

    def test_simultaneous_changes_of_different_settings_all_succeed(self):
        changes = {"backoff": "fixed", "backoff_base_ms": 9000, "backoff_cap_ms": 9000, "discarded_ms": DAY, "discarded_count": 5}
        flags = "--backoff fixed", "--backoff-base 9s", "--backoff-cap 9s", "--keep-discarded 1d", "--keep-discarded 5"
        rules = "--dead-letter-after 2", "--dead-letter-queue other"
        for _ in range(5):
            by_cli, by_http = self.new_queue(), self.new_queue()
            with ThreadPoolExecutor(7) as pool:
                list(pool.map(self.kathikon, [f"queues set {by_cli} {flag}" for flag in flags + rules]))
                list(pool.map(self.node.call, ["PATCH"] * 5, [f"/v1/queues/{by_http}"] * 5, [{key: changes[key]} for key in changes]))
            self.assertEqual(self.settings(by_cli), QUEUE | changes | {"dead_letter_after": 2, "dead_letter_queue": "other"})
            self.assertEqual(self.settings(by_http), QUEUE | changes)

    def test_zero_restores_a_default_duration_and_other_numbers_need_a_unit(self):
        for zero in "0", "0s":
            self.check_flags(f"--lease {zero}", {"lease_ms": 0})
            self.check_flags(f"--backoff exponential --backoff-base {zero} --backoff-cap {zero}", {"backoff_base_ms": 0, "backoff_cap_ms": 0})
        for flags in "--lease 30", "--lease 25h", "--backoff-base 30", "--backoff-cap 30":
            self.assertIn("is not a duration", self.kathikon(f"queues set unused {flags}", code=2).stderr)

    def test_a_rejected_command_changes_nothing(self):
        queue = self.new_queue()
        self.kathikon(f"queues set {queue} --backoff fixed --lease 1ms", code=1)
        self.assertEqual(self.settings(queue), QUEUE)

    def test_http_and_declarations_change_only_the_given_setting(self):
        for key, old in QUEUE.items():
            change = {key: {"backoff": "fixed", "dead_letter_queue": "other"}.get(key) or old + 1}
            with self.subTest(key):
                patched, declared = self.new_queue(), self.new_queue()
                self.node.call("PATCH", f"/v1/queues/{patched}", change)
                self.node.call("POST", "/v1/declare", {"queues": {declared: change}})
                self.assertEqual([self.settings(patched), self.settings(declared)], [QUEUE | change] * 2)

    def test_sqs_changes_only_the_given_attribute(self):
        def sqs(action, **body):
            headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
            status, result = self.node.request("POST", "/", body, headers)
            self.assertEqual(status, 200, result)
            return result

        attributes = {"VisibilityTimeout": "77", "DelaySeconds": "3", "MessageRetentionPeriod": "100000", "MaximumMessageSize": "5000"}
        for name in attributes:
            with self.subTest(name):
                queue, change = self.new_queue(), {name: str(int(attributes[name]) + 1)}
                url = sqs("CreateQueue", QueueName=queue, Attributes=attributes)["QueueUrl"]
                sqs("SetQueueAttributes", QueueUrl=url, Attributes=change)
                self.assertEqual(sqs("GetQueueAttributes", QueueUrl=url, AttributeNames=list(attributes))["Attributes"], attributes | change)
                self.assertEqual(self.settings(queue), QUEUE)


class ScheduleTest(UpdateTest):
    def cron_set(self, name, flags, cron="0 3 29 2 *", **more):
        words = " ".join(f"--{flag} {value or ''}" for flag, value in flags.items())
        return self.kathikon(f"cron set {name} '{cron}' --task report {words}", **more)

    def new_schedule(self, flags):
        name = next(names)
        self.cron_set(name, flags)
        return name

    def settings(self, name):
        record = self.node.call("GET", f"/v1/schedules/{name}")
        return {key: record[key] for key in ("cron", "zone", "missed", "skip_overlap", "job")}

    def check_change(self, before, words, after, cron="0 3 29 2 *"):
        """Checks that a change gives the same schedule as creating it with the flags `after`."""
        with self.subTest(words):
            changed, created = self.new_schedule(before), next(names)
            self.assertEqual(self.kathikon(f"cron set {changed} {words}").stderr, "")
            self.cron_set(created, after, cron)
            self.assertEqual(self.settings(changed), self.settings(created))

    def test_the_test_covers_every_flag(self):
        flags = re.findall(r"^  --([a-z-]+)", self.kathikon("cron set --help").stdout.split("\nflags:\n")[1].split("\n\n")[0], re.M)
        self.assertCountEqual(flags, [*SCHEDULE_FLAGS, "worker", "group-ordered", "args-file", "unset", "reset"])

    def test_a_command_changes_only_what_it_names(self):
        self.check_change(SCHEDULE_FLAGS, "'0 4 29 2 *'", SCHEDULE_FLAGS, "0 4 29 2 *")
        self.check_change({"args": "x" * 5000}, "--task report --priority 2", {"args": "x" * 5000, "priority": "2"})
        others = {"args": "[2]", "queue": "other", "priority": "0", "max-attempts": "4", "lease": "50s", "tag": "a --tag b", "meta": "''",
                  "unique": "other", "unique-until": "start", "group": "other", "group-limit": "3", "group-rate": "1/1s", "expires-in": "2d",
                  "zone": "Europe/Rome", "missed": "once", "overlap": "allow"}
        for flag, value in others.items():
            self.check_change(SCHEDULE_FLAGS, f"--{flag} {value}", SCHEDULE_FLAGS | {flag: value})
        limited, ordered = {"group": "g", "group-limit": "2"}, {"group": "g", "group-ordered": None}
        self.check_change(limited, "--group-ordered", ordered)
        self.check_change(ordered, "--group-limit 2", limited)
        self.check_change({"unique": "key"}, "--replace", {"unique": "key", "replace": None})

    def test_each_setting_can_return_to_its_default(self):
        for flag in SCHEDULE_FLAGS:
            unset = {flag, *NEEDED_BY.get(flag, [])}
            self.check_change(SCHEDULE_FLAGS, f"--unset {flag}", {key: SCHEDULE_FLAGS[key] for key in SCHEDULE_FLAGS.keys() - unset})
        self.check_change({"group": "g", "group-ordered": None, "tag": "a"}, "--unset group-ordered,tag", {"group": "g"})
        self.check_change(SCHEDULE_FLAGS, "--reset --priority 2", {"priority": "2"})

    def test_an_incomplete_command_changes_nothing(self):
        name = self.new_schedule({"args": "[1]"})
        before = self.settings(name)
        for words, message in {"": "at least one setting", "--task other": "--args", "--replace": "--unique", "--group-limit 2": "--group",
                               "--unset task": "not a setting", "--unset tag --tag a": "together"}.items():
            self.assertIn(message, self.kathikon(f"cron set {name} {words}", code=2).stderr)
        self.kathikon(f"cron set {name} '0 0 30 2 *' --reset", code=1)
        self.assertEqual(self.settings(name), before)
        for words in "@daily", "--task report":
            self.assertIn("does not exist", self.kathikon(f"cron set unknown {words}", code=2).stderr)

    def test_another_task_needs_new_arguments(self):
        for words, args in {"--args [2]": [2], "--args ''": None, "--reset": None}.items():
            name = self.new_schedule({"args": "[1]"})
            self.kathikon(f"cron set {name} --task other {words}")
            job = self.settings(name)["job"]
            self.assertEqual((job["worker"], job.get("args")), ("other", args))

    def test_simultaneous_changes_of_different_settings_all_succeed(self):
        flags = {key: SCHEDULE_FLAGS[key] for key in ("args", "queue", "priority", "lease", "tag", "zone", "missed", "overlap")}
        wanted = self.settings(self.new_schedule(flags))
        for _ in range(5):
            name = self.new_schedule({})
            with ThreadPoolExecutor(len(flags)) as pool:
                list(pool.map(self.kathikon, [f"cron set {name} --{flag} {value}" for flag, value in flags.items()]))
            self.assertEqual(self.settings(name), wanted)

    def test_a_change_by_an_administrator_leaves_a_key_in_its_teams_namespace(self):
        self.kathikon("user set anonymous cluster")
        name, token = next(names), self.kathikon("user set team manage:name* enqueue:team*").stdout.strip()
        self.cron_set(name, {"queue": "team", "unique": "key"}, token=token)
        self.kathikon(f"cron set {name} @yearly")
        self.kathikon(f"cron run {name}")
        self.assertIn("holds the unique key", self.kathikon("enqueue report --queue team2 --unique key", code=1, token=token).stderr)

    def test_a_paused_schedule_stays_paused(self):
        name = next(names)
        self.cron_set(name, SCHEDULE_FLAGS)
        self.kathikon(f"cron pause {name}")
        self.cron_set(name, {})
        self.assertTrue(self.node.call("GET", f"/v1/schedules/{name}")["paused"])

    def test_setting_a_schedule_needs_no_permission_to_inspect_its_queue(self):
        self.kathikon("user set anonymous cluster")
        token = self.kathikon("user set deployer manage:name* enqueue:reports").stdout.strip()
        name = self.new_schedule({"queue": "secret", "args": "[1]"})
        self.kathikon(f"cron set {name} --queue reports", token=token)
        self.assertEqual(self.settings(name), self.settings(self.new_schedule({"queue": "reports", "args": "[1]"})))

    def test_a_user_who_may_not_read_a_schedule_gets_the_error_of_the_change(self):
        self.kathikon("user set anonymous cluster")
        token = self.kathikon("user set producer enqueue:*").stdout.strip()
        self.assertIn("manage", self.cron_set(next(names), {}, code=1, token=token).stderr)

    def show_on_terminal(self, name):
        reader, terminal = pty.openpty()
        self.kathikon(f"cron show {name}", stdout=terminal)
        os.write(terminal, b"end\n")
        with open(reader, encoding="utf-8") as screen:
            lines = list(iter(screen.readline, "end\n"))
        os.close(terminal)
        return [(line[:14].strip(), line[14:].strip()) for line in lines]

    def test_show_has_every_setting_and_keeps_its_piped_lines(self):
        name = next(names)
        self.cron_set(name, SCHEDULE_FLAGS | {"tag": "daily --tag sales", "meta": "\x1b[2J"})
        self.kathikon(f"cron pause {name}")
        first = [("name", name), ("cron", "0 3 29 2 *"), ("zone", "Asia/Tokyo"), ("next", "paused"), ("queue", "reports"), ("worker", "report"),
                 ("args", "[1]"), ("missed", "all"), ("overlap", "skip"), ("jobs made", "0")]
        self.assertEqual(self.show_on_terminal(name), [
            *first, ("priority", "5"), ("max attempts", "3"), ("lease", "45000 ms"), ("tag", "daily"), ("tag", "sales"), ("meta", r"\x1b[2J"),
            ("unique key", "nightly"), ("unique until", "600000ms"), ("replace", "yes"), ("group", "tenant (limit 2, rate 3/4s)"),
            ("expires", "86400000 ms after the enqueue")])
        piped = [*first, ("group", "tenant (limit 2, rate 3 in 4000 ms)"), ("expires", "86400000 ms after the enqueue")]
        self.assertEqual(self.kathikon(f"cron show {name}").stdout, "".join(f"{label:14}{value}\n" for label, value in piped))
        wanted = {"tags": ["daily", "sales"], "meta": "\x1b[2J", "unique_key": "nightly", "unique_until": "600000ms", "unique_replace": True}
        shown = json.loads(self.kathikon(f"--json cron show {name}").stdout)
        self.assertEqual({key: shown.get(key) for key in wanted}, wanted)
        self.cron_set(name, {"reset": None})
        self.assertEqual(self.show_on_terminal(name)[len(first):],
                         [("priority", "0"), ("max attempts", "set by the queue"), ("lease", "set by the queue")])
