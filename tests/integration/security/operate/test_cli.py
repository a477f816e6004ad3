"""Each command of the CLI either works without the contents, or names the missing permission."""
import json
import os
import subprocess

from planted import MARKER, MESSAGE, ONCALL, QUEUE, PlantedTest, admin


class CliTest(PlantedTest):
    def kathikon(self, command, code=0, terminal=False):
        line = "kathikon --yes " + command
        arguments = ["script", "-qec", "stty cols 200; " + line, "/dev/null"] if terminal else line.split()
        result = subprocess.run(arguments, env={**os.environ, "KATHIKON_TOKEN": ONCALL}, stdin=subprocess.DEVNULL, capture_output=True, check=False)
        output = result.stdout + result.stderr
        self.assert_no_marker(output, command)
        self.assertEqual(result.returncode, code, (command, output))
        return output.decode()

    def test_jobs_are_shown_as_hidden(self):
        for command in (f"show {self.running}", f"jobs --queue {QUEUE}", f"jobs --batch {self.batches[0]}", "search", "running", "dead list",
                        f"cron show {QUEUE}"):
            with self.subTest(command):
                self.assertIn("Hidden", self.kathikon(command, terminal=True))
                output = self.kathikon("--json " + command)
                self.assertRegex(output, '"contents_hidden": ?true')
                self.assertNotRegex(output, '"(args|args_start|result|note)"')
        self.assertEqual(json.loads(self.kathikon("--json show " + self.waiting))["unique_key"], self.key)
        for command, text in ((f"show {MESSAGE}", "App\\Refund"), ("search --task App\\Refund", MESSAGE), ("errors", "declined"), ("status", ""),
                              (f"show {self.dead}", "declined"), ("cron list", QUEUE), ("batch list", self.batches[0]), ("events", QUEUE),
                              (f"batch show {self.batches[0]}", self.dead), (f"groups {QUEUE}", "shop"), ("whoami", "operate:pay.*")):
            with self.subTest(command):
                self.assertIn(text, self.kathikon(command))

    def test_actions_take_effect(self):
        for command, state in ((f"dead retry --queue {QUEUE}", "available"), (f"cancel {self.dead}", "cancelled"), (f"retry {self.dead}", "available"),
                               ("cancel --tag eu --state available", "cancelled"), ("retry --tag eu --state cancelled", "available"),
                               (f"group cancel {QUEUE} shop", "cancelled")):
            with self.subTest(command):
                self.kathikon(command)
                self.assertEqual(admin("GET", "jobs/" + self.dead)["state"], state)
        self.assertEqual(admin("GET", "jobs/" + self.kathikon("rerun " + self.done).strip())["args"], MARKER + "args")
        for command, path in (("queues", "queues/"), ("cron", "schedules/")):
            for action in ("pause", "resume"):
                self.kathikon(f"{command} {action} {QUEUE}")
                self.assertEqual(admin("GET", path + QUEUE)["paused"], action == "pause")

    def test_other_commands_name_the_missing_permission(self):
        needs_inspect = (f"search {MARKER}", f"retry --queue {QUEUE} --text {MARKER}", f"rerun {self.done} --args 1", f"wait {self.done}",
                         f"before {self.done}", f"checkpoint {self.running}", "cluster dump")
        needs_manage = (f"delete {self.done}", f"delete --queue {QUEUE} --state completed", f"move --queue {QUEUE} --state available --to pay.fifo",
                        f"dead delete --queue {QUEUE}", f"cron run {QUEUE}", f"batch cancel {self.batches[0]}")
        for command in needs_inspect + needs_manage:
            with self.subTest(command):
                self.assertIn("inspect permission" if command in needs_inspect else "may not manage", self.kathikon(command, code=1))
