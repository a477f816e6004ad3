"""Sets every setting of a queue or schedule, changes one through one interface, and compares all of them."""
import itertools
import json
import os
import pty
import re
import shlex
import subprocess
import unittest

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

    def new_queue(self, **settings):
        queue = next(names)
        self.node.call("PATCH", f"/v1/queues/{queue}", QUEUE | settings)
        return queue

    def test_a_script_reads_the_old_settings_only_if_it_can_omit_a_part(self):
        def requests(flags):
            def total():
                return int(re.search(r"(?m)^kathikon_client_requests_total (\d+)", self.node.call("GET", "/metrics"))[1])
            queue, before = self.new_queue(), total()
            self.kathikon(f"queues set {queue} {flags}")
            return total() - before

        for flags in "--max-attempts 5", "--executing-max 2 --lease 1m --jitter 5":
            self.assertEqual(requests(flags) + 1, requests(f"{flags} --backoff-cap 1h"), flags)

    def check_flags(self, flags, changes, remedies=(), **before):
        """Checks what the flags change, and that the remedies in the warnings restore the values that the command has reset."""
        with self.subTest(flags, **before):
            queue = self.new_queue(**before)
            messages = self.kathikon(f"queues set {queue} {flags}").stderr
            self.assertEqual(self.settings(queue), QUEUE | before | changes)
            self.assertEqual(re.findall(r"was reset to its default; to keep its value, \w+ (--\S+ \S+)", messages), list(remedies))
            if remedies:
                self.assertNotIn("was reset", self.kathikon(f"queues set {queue} {flags} {' '.join(remedies)}").stderr)
                differences = self.settings(queue).items() - (QUEUE | before).items()
                self.assertEqual(len(differences), 1, differences)

    def test_a_flag_changes_only_its_setting(self):
        for flags, changes in {"--executing-max 8": {"executing_max": 8}, "--rate 1/2s": {"rate_period_ms": 2000},
                               "--lease 50s": {"lease_ms": 50_000}, "--max-attempts 6": {"max_attempts": 6}, "--jitter 5": {"jitter_percent": 5},
                               "--waiting-max 70": {"waiting_max": 70}, "--dead-letter-after 2": {"dead_letter_after": 2},
                               "--dead-letter-queue other": {"dead_letter_queue": "other"}, "--visibility-timeout 20s": {}}.items():
            self.check_flags(flags, changes)

    def test_a_count_alone_keeps_only_an_age_above_the_default(self):
        for state in STATES:
            age, count = f"{state}_ms", f"{state}_count"
            for kept in 0, 7 * DAY + 1, 30 * DAY:
                self.check_flags(f"--keep-{state} 100", {count: 100}, **{age: kept})
            for reset, text in (60_000, "1m"), (7 * DAY, "7d"):
                self.check_flags(f"--keep-{state} 100", {age: 0, count: 100}, [f"--keep-{state} {text},100"], **{age: reset})

    def test_an_age_alone_resets_the_count_with_a_warning(self):
        for state in STATES:
            age, count = f"{state}_ms", f"{state}_count"
            self.check_flags(f"--keep-{state} 60d", {age: 60 * DAY, count: 0}, [f"--keep-{state} 60d,{QUEUE[count]}"])
            self.check_flags(f"--keep-{state} 1d", {age: DAY}, **{count: 0})

    def test_a_whole_retention_replaces_the_old_one_without_a_warning(self):
        for state in STATES:
            self.check_flags(f"--keep-{state} 1d,100", {f"{state}_ms": DAY, f"{state}_count": 100})
            self.check_flags(f"--keep-{state} default", {f"{state}_ms": 0, f"{state}_count": 0})

    def test_a_part_of_a_backoff_resets_the_others_with_a_warning(self):
        defaults = {"backoff": "quadratic", "backoff_base_ms": 0, "backoff_cap_ms": 0}
        kind, base, cap = "--backoff exponential", "--backoff-base 1500ms", "--backoff-cap 1h"
        self.check_flags("--backoff fixed", defaults | {"backoff": "fixed"}, [base, cap])
        self.check_flags("--backoff-base 9s", defaults | {"backoff_base_ms": 9000}, [kind, cap])
        self.check_flags("--backoff-cap 9s", defaults | {"backoff_cap_ms": 9000}, ["--backoff fixed", base], backoff="fixed")
        self.check_flags("--backoff fixed", {"backoff": "fixed"}, **defaults)

    def test_zero_restores_a_default_duration_and_other_numbers_need_a_unit(self):
        for zero in "0", "0s":
            self.check_flags(f"--lease {zero}", {"lease_ms": 0})
            self.check_flags(f"--backoff exponential --backoff-base {zero} --backoff-cap {zero}", {"backoff_base_ms": 0, "backoff_cap_ms": 0})
        for flags in "--lease 30", "--lease 25h", "--backoff-base 30", "--backoff-cap 30":
            self.assertIn("is not a duration", self.kathikon(f"queues set unused {flags}", code=2).stderr)

    def test_a_rejected_command_reports_no_reset(self):
        queue = self.new_queue()
        self.assertNotIn("was reset", self.kathikon(f"queues set {queue} --backoff fixed --lease 1ms", code=1).stderr)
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

    def reset_flags(self, before, after, **more):
        """Replaces a schedule, and returns the flags that the warning names."""
        name = next(names)
        self.assertEqual(self.cron_set(name, before).stderr, "")
        run = self.cron_set(name, after, "0 4 29 2 *", **more)
        self.assertEqual(run.stdout, f"{name}: set\n")
        self.assertEqual(self.cron_set(name, after, "0 4 29 2 *", **more).stderr, "")
        return re.findall(r"--([a-z-]+)", run.stderr)

    def test_the_test_covers_every_flag(self):
        flags = re.findall(r"^  --([a-z-]+)", self.kathikon("cron set --help").stdout.split("\nflags:\n")[1].split("\n\n")[0], re.M)
        self.assertCountEqual(flags, [*SCHEDULE_FLAGS, "worker", "group-ordered"])

    def test_the_warning_names_exactly_the_omitted_flags(self):
        self.assertEqual(self.reset_flags(SCHEDULE_FLAGS, {}), list(SCHEDULE_FLAGS))
        self.assertEqual(self.reset_flags({"group": "g", "group-ordered": None}, {"group": "g"}), ["group-ordered"])
        for flag in SCHEDULE_FLAGS:
            with self.subTest(flag):
                omitted = [flag, *NEEDED_BY.get(flag, [])]
                self.assertEqual(self.reset_flags(SCHEDULE_FLAGS, {key: SCHEDULE_FLAGS[key] for key in SCHEDULE_FLAGS.keys() - omitted}), omitted)

    def test_there_is_no_warning_if_no_setting_is_lost(self):
        defaults = {"queue": "default", "priority": "0", "zone": "UTC", "missed": "once", "overlap": "allow"}
        limited, ordered = {"group": "g", "group-limit": "2"}, {"group": "g", "group-ordered": None}
        for before, after in ((SCHEDULE_FLAGS, SCHEDULE_FLAGS | defaults), (defaults, {}), ({}, SCHEDULE_FLAGS), (limited, ordered),
                              (ordered, limited), ({"unique": "key", "unique-until": "done"}, {"unique": "key"})):
            with self.subTest(before=before, after=after):
                self.assertEqual(self.reset_flags(before, after), [])

    def test_a_rejected_command_reports_no_reset(self):
        name = next(names)
        self.cron_set(name, SCHEDULE_FLAGS)
        self.assertNotIn("reset", self.cron_set(name, {}, "0 0 30 2 *", code=1).stderr)

    def test_a_paused_schedule_stays_paused(self):
        name = next(names)
        self.cron_set(name, SCHEDULE_FLAGS)
        self.kathikon(f"cron pause {name}")
        self.cron_set(name, {})
        self.assertTrue(self.node.call("GET", f"/v1/schedules/{name}")["paused"])

    def test_setting_a_schedule_needs_no_permission_to_inspect_its_queue(self):
        self.kathikon("user set anonymous cluster")
        token = self.kathikon("user set deployer manage:name* enqueue:reports").stdout.strip()
        self.assertEqual(self.reset_flags({"queue": "secret", "priority": "1"}, {"queue": "reports"}, token=token), ["priority"])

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
        self.cron_set(name, {})
        self.assertEqual(self.show_on_terminal(name)[len(first):],
                         [("priority", "0"), ("max attempts", "set by the queue"), ("lease", "set by the queue")])
