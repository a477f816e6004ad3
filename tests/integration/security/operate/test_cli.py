"""Each command of the CLI either works without the contents, or names the missing permission."""
import json
import os
import subprocess

from planted import MARKER, MESSAGE, ONCALL, QUEUE, PlantedTest, admin, enqueue, people, run

MIX = people.make("mix", "operate:pay.*", "inspect:mail.*", "monitor:*")


class CliTest(PlantedTest):
    def kathikon(self, command, code=0, terminal=False, token=ONCALL):
        line = "kathikon --yes " + command
        arguments = ["script", "-qec", "stty cols 200; " + line, "/dev/null"] if terminal else line.split()
        result = subprocess.run(arguments, env={**os.environ, "KATHIKON_TOKEN": token}, stdin=subprocess.DEVNULL, capture_output=True, check=False)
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
                              (f"show {self.dead}", self.batches[0]), (f"show {self.dead}", "shop"),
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

    def found(self, words, token):
        output = self.kathikon("--json search " + words, token=token)
        return [job["id"] for job in json.loads(output[:output.rindex("}") + 1])["jobs"]]

    def test_errors_and_ids_select_hidden_jobs(self):
        for token, retry in ((token, retry) for token in (ONCALL, MIX) for retry in ("retry", "dead retry")):
            with self.subTest(retry, is_mixed=token == MIX):
                job = run("fail", {"reason": "gateway timeout", "permanent": True})
                for words in ("--state discarded --error gate*OUT", job, f"--queue {QUEUE} {job[-8:].upper()}"):
                    self.assertEqual(self.found(words, token), [job])
                self.assertEqual(self.found("--error " + MARKER, token), [])
                self.assertEqual(self.kathikon(retry + " --error timeout", token=token), "1 retried\n")
                admin("POST", f"jobs/{job}/cancel")

    def test_a_queue_that_may_only_be_inspected_does_not_stop_a_retry(self):
        mail = enqueue({"worker": "receipt", "queue": "mail.dead"})
        [claimed] = admin("POST", "jobs/claim", {"queues": ["mail.dead"]})["jobs"]
        admin("POST", f"jobs/{mail}/fail", {"token": claimed["token"], "reason": "invalid", "permanent": True})
        self.addCleanup(admin, "DELETE", "jobs/" + mail)
        self.assertEqual(self.kathikon("dead retry --error other", token=MIX), "0 retried\n")
        run("fail", {"reason": "invalid", "permanent": True})
        self.assertRegex(self.kathikon("dead retry --error invalid", code=1, token=MIX), "^1 retried\n.*mail.dead")

    def test_a_text_search_reports_the_queues_that_it_skips(self):
        self.assertIn(self.dependent, self.found("readable", MIX))
        for command in ("search ", "retry --text "):
            self.assertEqual(self.kathikon(command + MARKER, token=MIX).count("skipped the queues that you may not inspect"), 1)

    def test_other_commands_name_the_missing_permission(self):
        needs_inspect = (f"search {MARKER}", f"retry --queue {QUEUE} --text {MARKER}", f"rerun {self.done} --args 1", f"wait {self.done}",
                         f"before {self.done}", f"checkpoint {self.running}", "cluster dump")
        needs_manage = (f"delete {self.done}", f"delete --queue {QUEUE} --state completed", f"move --queue {QUEUE} --state available --to pay.fifo",
                        f"dead delete --queue {QUEUE}", f"cron run {QUEUE}", f"batch cancel {self.batches[0]}")
        for command in needs_inspect + needs_manage:
            with self.subTest(command):
                self.assertIn("inspect permission" if command in needs_inspect else "may not manage", self.kathikon(command, code=1))
