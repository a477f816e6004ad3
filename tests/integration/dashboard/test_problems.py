"""Compares the dashboard's problem rules with the alerts, and tests each rule at its threshold."""
import json
import pathlib
import re

import yaml

from browser import EMPTY, BrowserTest

ALERTS = pathlib.Path(__file__).parents[3] / "deploy/monitoring/alerts.yaml"
SPANS = {"s": 1000, "m": 60000, "h": 3600000, "d": 86400000}
NOW = 1797740000000
COUNTS = {"available": 1, "executing": 0, "discarded": 0}


def span_ms(text):
    return int(text[:-1]) * SPANS[text[-1]] if text else None


def queue(name="q", waits_ms=0, **settings):
    return {"name": name, "counts": COUNTS, "oldest_available_ms": NOW - waits_ms if waits_ms else 0, **settings}


def cluster(up=(1, 2, 3), leader=1, level=2):
    nodes = [{"id": i, "role": "voter", "self": i == 1, "connected": i in up and i != 1} for i in (1, 2, 3)]
    return {"nodes": nodes, "groups": [{"leader": leader}], "counts": COUNTS, "sessions": 1, "level": level}


def history(discarded=0, failed=0):
    workers = [{"worker": "w", "completed": 20 - failed, "failed": failed, "error": {"reason": "refused"}}]
    return {"step_ms": 10000, "recent_ms": 300000, "discarded": [discarded], "workers": workers}


# Each row has a rule, an input just within its threshold, and an input just beyond it. An input is either facts or lines of metrics.
# All metrics were 0 five minutes earlier.
BUCKET = 'log_write_seconds_bucket{le="%s"} %d\n'
NEEDED = 'kathikon_usage_needed{{limit="{0}"}} {1}\nkathikon_usage_max{{limit="{0}"}} 100\n'
RULES = (
    ("KathikonNoLeader", {}, {"cluster": cluster((1,), None)}),
    ("KathikonCannotCommit", 'kathikon_health{state="ready"} 1', 'kathikon_health{state="cannot_commit"} 1'),
    ("KathikonNodeDown 3", {}, {"cluster": cluster((1, 2))}),
    ("KathikonNodeDiverged", "kathikon_diverged 0", "kathikon_diverged 1"),
    ("KathikonStatesDiffer", "kathikon_state_differs 0", "kathikon_state_differs 1"),
    ("KathikonNotCompared", "kathikon_state_uncompared_seconds 600", "kathikon_state_uncompared_seconds 600.1"),
    ("KathikonDiskStalled", "kathikon_disk_wait_seconds 5", "kathikon_disk_wait_seconds 5.1"),
    ("KathikonNodeNotReady", 'kathikon_health{state="ready"} 1', 'kathikon_health{state="cannot_forward"} 1'),
    ("KathikonVoterUnavailable", "kathikon_voters_unavailable 0", "kathikon_voters_unavailable 1"),
    ("KathikonSpaceShort", "kathikon_space_short 0", "kathikon_space_short 1"),
    ("KathikonRoomShort", "kathikon_state_bytes 99\nkathikon_state_bytes_max 100", NEEDED.format("state_max", 91)),
    ("KathikonPayloadsNearLimit", "kathikon_payload_bytes 99\nkathikon_payload_bytes_max 100", NEEDED.format("payload_max", 91)),
    ("KathikonUsageHigh state_max", NEEDED.format("state_max", 70), NEEDED.format("state_max", 90)),
    ("KathikonUsageHigh batches", NEEDED.format("batches", 70), NEEDED.format("batches", 71)),
    ("KathikonTimedKeysHigh", "kathikon_timed_keys_percent 90", "kathikon_timed_keys_percent 91"),
    ("KathikonPinnedJobsEvicted", "kathikon_evicted_jobs_total 1", "kathikon_evicted_pinned_jobs_total 1"),
    ("KathikonHistoryShort", "kathikon_history_seconds 600", "kathikon_history_seconds 599"),
    ("KathikonMessagesExpired", *(f"kathikon_messages_expired_total 1\nkathikon_evicted_jobs_total {count}" for count in (0, 1))),
    ("KathikonConnectionsNearLimit", *(f"kathikon_client_connections {used}\nkathikon_client_connections_max 100" for used in (90, 91))),
    ("KathikonHttpNearLimit", *(f"kathikon_http_long_polls {used}\nkathikon_http_long_polls_max 100" for used in (90, 91))),
    ("KathikonHttpLimitReached", *('kathikon_http_limit_reached_total{limit="requests"} 0\n'
                                   f'kathikon_http_limit_reached_total{{limit="memory"}} {count}' for count in (0, 1))),
    ("KathikonPayloadsUnwritten", "kathikon_payload_unwritten_bytes 67108864", "kathikon_payload_unwritten_bytes 67108865"),
    ("KathikonPayloadsFragmented", *(f"kathikon_payload_allocated_bytes 3000000010\nkathikon_payload_bytes {live}\n"
                                     "kathikon_disk_free_bytes 3000000000" for live in (10, 9))),
    ("KathikonPayloadsDamaged", "kathikon_payloads_damaged_total 0", "kathikon_payloads_damaged_total 1"),
    ("KathikonPayloadsLost", "kathikon_payloads_lost_total 0", "kathikon_payloads_lost_total 1"),
    ("KathikonQueueNearLimit q", *(f'kathikon_queue_waiting_max{{queue="q"}} 100\nkathikon_jobs{{queue="q",state="available"}} 90\n'
                                   f'kathikon_jobs{{queue="q",state="{state}"}} 1' for state in ("executing", "retryable"))),
    ("KathikonDiskSoonFull", "kathikon_disk_free_bytes 2000000000", "kathikon_disk_free_bytes 1999999999"),
    ("KathikonJobsWait q", {"queues": [queue(waits_ms=600000)]}, {"queues": [queue(waits_ms=600001)]}),
    ("KathikonJobsDiscarded", {}, {"history": history(discarded=1)}),
    ("KathikonMessagesExpired q", *(f'kathikon_queue_expired_messages{{queue="q"}} {count}' for count in (0, 1))),
    ("KathikonLeasesExpire", "kathikon_leases_expired_total 30", "kathikon_leases_expired_total 31"),
    ("KathikonManyElections", "kathikon_term 3", "kathikon_term 4"),
    ("KathikonOverloaded", "kathikon_admission_held_bytes 0", "kathikon_admission_held_bytes 4096"),
    ("KathikonSlowDisk", BUCKET % ("0.1", 99) + BUCKET % ("0.5", 100) + BUCKET % ("+Inf", 100),
     BUCKET % ("0.1", 98) + BUCKET % ("0.5", 100) + BUCKET % ("+Inf", 100)),
    ("KathikonNodeSpins", "kathikon_idle_turns_total 300000", "kathikon_idle_turns_total 300001"),
    ("KathikonMemberBehind 2", 'kathikon_member_lag_entries{member="2"} 10000', 'kathikon_member_lag_entries{member="2"} 10001'),
    ("KathikonStandbyBehind 2", 'kathikon_member_lag_seconds{member="2"} 5', 'kathikon_member_lag_seconds{member="2"} 5.001'),
    ("KathikonClocksApart 2", 'kathikon_member_clock_ahead_seconds{member="2"} -1', 'kathikon_member_clock_ahead_seconds{member="2"} -1.1'),
    ("KathikonScheduleDeferred", "kathikon_schedules_deferred_total 0", "kathikon_schedules_deferred_total 1"),
    ("KathikonTokenEnds", f"kathikon_token_end_time_seconds {NOW // 1000 + 604800}", f"kathikon_token_end_time_seconds {NOW // 1000 + 604799}"),
    ("KathikonCertificateEnds", *(f"kathikon_certificate_end_time_seconds {NOW // 1000 + left}" for left in (1209600, 1209599))),
    ("KathikonCaEnds", *(f"kathikon_ca_end_time_seconds {NOW // 1000 + left}" for left in (2592000, 2591999))),
    ("KathikonUpgradeNotFinished", "kathikon_feature_level_possible 2", "kathikon_feature_level_possible 3"),
    ("ClusterClockAhead", "kathikon_cluster_clock_ahead_seconds 10", "kathikon_cluster_clock_ahead_seconds 10.1"),
    ("Failing w", {"history": history(failed=10)}, {"history": history(failed=11)}),
    ("Held q", {"queues": [queue()]}, {"queues": [queue(paused=True)]}),
)
JUDGE = """const [facts, done] = arguments;
import(location.origin + "/ui/problems.js").then(({judge, read_metrics}) => {
  const past = [{at_ms: facts.now_ms - 300000, metrics: read_metrics(facts.text.replace(/ \\S+$/gm, " 0"))}];
  done(judge({...facts, metrics: read_metrics(facts.text)}, past, {}).map((one) => [one.key.trim(), one.words]));
});"""


class ProblemsTest(BrowserTest):
    def test_they_have_the_names_and_numbers_of_the_alerts(self):
        self.open(EMPTY)
        rules, elsewhere = json.loads(self.browser.execute_async_script(
            "import(location.origin + '/ui/problems.js').then((m) => arguments[0](JSON.stringify([m.rules, m.elsewhere])))"))
        alerts = {alert["alert"]: alert for alert in yaml.safe_load(ALERTS.read_text())["groups"][0]["rules"]}
        self.assertEqual({name for name in rules if name.startswith("Kathikon")} | set(elsewhere), set(alerts))
        for name in set(alerts) - set(elsewhere):
            with self.subTest(name):
                alert, rule = alerts[name], rules[name]
                condition = re.split(r"(?<=\d) or (?!on )", alert["expr"])[0]
                number = re.search(r"[<>=] ([\d.e]+)$", condition)
                within = re.search(r"\[(\w+)[]:]", condition)
                self.assertEqual(rule["severity"], alert["labels"]["severity"])
                self.assertEqual(rule.get("for_ms"), span_ms(alert.get("for")))
                self.assertEqual(rule.get("limit", 0), float(number[1]) if number else 0)
                self.assertEqual(rule.get("within_ms"), within and span_ms(within[1]))

    def test_many_queues_do_not_hide_what_else_is_wrong(self):
        self.open(EMPTY)
        many = [queue(f"q{i:03d}", waits_ms=900000, paused=i % 2 > 0) for i in range(400)]
        facts = {"now_ms": NOW, "cluster": cluster(), "queues": many, "history": history(), "text": ""}
        told = [text for _, text in self.browser.execute_async_script(JUDGE, facts)]
        self.assertEqual(len(told), 16)
        self.assertEqual([told[7], told[15]], ["193 more queues have jobs waiting for more than 10 min.", "193 more queues are paused."])

    def test_what_failed_from_its_first_attempt_did_not_begin_before(self):
        self.open(EMPTY)
        script = "const [row, done] = arguments; import(location.origin + '/ui/problems.js').then((m) => done(m.incident(row).is_older))"
        for known_ms, is_older in ((NOW, True), (NOW - 3600000, False)):
            row = {"from_ms": NOW, "step_ms": 10000, "failed": [3, 0, 1], "known_ms": known_ms}
            self.assertEqual(self.browser.execute_async_script(script, row), is_older)

    def test_a_retry_that_is_due_waits_though_no_job_does(self):
        self.open(EMPTY)
        due = {**queue(waits_ms=840000), "counts": {**COUNTS, "available": 0, "retryable": 1}}
        for paused, words in ((False, "Queue q: retries are due, the oldest for 14 min."),
                              (True, "Queue q is paused. Retries are due, the oldest for 14 min.")):
            facts = {"now_ms": NOW, "cluster": cluster(), "queues": [{**due, "paused": paused}], "history": history(), "text": ""}
            self.assertEqual([text for _, text in self.browser.execute_async_script(JUDGE, facts)], [words])

    def test_an_incident_begins_with_its_first_failure_and_not_with_the_page(self):
        self.open(EMPTY)
        for failed, since, is_older in (([0] * 40 + [3, 0, 0, 5], 40, False), ([2] + [0] * 40 + [1], 41, False), ([1] * 50, 0, True),
                                        ([0] * 40 + [3] + [0] * 20, 40, False), ([0] * 40 + [4] + [0] * 60, 40, False)):
            found = self.browser.execute_async_script(
                "import(location.origin + '/ui/problems.js').then((m) => arguments[1](m.incident({from_ms: 0, step_ms: 10000, failed: arguments[0]})))",
                failed)
            self.assertEqual(found, {"since_ms": since * 10000, "is_older": is_older}, failed)

    def test_a_start_time_stays_put_until_its_problem_ends(self):
        self.open(EMPTY)
        script = """const [looks, done] = arguments, began = {};
            import(location.origin + "/ui/problems.js").then(({judge}) => done(looks.map((facts) => judge(facts, [], began)[0]?.since_ms)));"""

        def starts(*looks):
            facts = {"cluster": cluster(), "queues": [], "history": history(), "metrics": {}}
            return self.browser.execute_async_script(script, [{**facts, "now_ms": NOW + 25000 * i, **look} for i, look in enumerate(looks)])

        older, newer = ({"queues": [queue(waits_ms=ms)]} for ms in (900000, 700000))
        self.assertEqual(starts(older, newer, {}, newer), [NOW - 900000, NOW - 900000, None, NOW - 700000])
        unknown = {"unknown": [{"queue": "q", "message": ""}]}
        self.assertEqual(starts(unknown, {}, unknown, {}, {}, {}, unknown), [NOW, None, NOW, None, None, None, NOW + 150000])

    def test_an_unreachable_node_is_a_warning_at_once_and_critical_after_two_minutes(self):
        self.open(EMPTY)
        for down_ms, severity in ((6000, "warning"), (120000, "critical")):
            facts = {"now_ms": NOW, "cluster": cluster((1, 2)), "queues": [queue(paused=True)], "history": history(discarded=18), "text": ""}
            facts["cluster"]["nodes"][2]["vitals"] = {"age_ms": down_ms}
            self.assertEqual(self.browser.execute_async_script(JUDGE.replace("one.words", "one.severity"), facts),
                             [["KathikonNodeDown 3", severity], ["KathikonJobsDiscarded", "warning"], ["Held q", "info"]])

    def test_the_leader_decides_whether_another_voter_may_fail(self):
        self.open(EMPTY)
        five = cluster((1, 2))
        five["nodes"] += [{"id": i, "role": "voter", "connected": True} for i in (4, 5)]
        for is_leader, words in ((1, "will stop if another voter fails"), (0, "can tolerate 1 more failure")):
            facts = {"now_ms": NOW, "cluster": five, "queues": [], "history": history(),
                     "text": f"kathikon_is_leader {is_leader}\nkathikon_voters_spare 0\n"}
            self.assertIn(words, dict(self.browser.execute_async_script(JUDGE, facts))["KathikonNodeDown 3"])

    def test_a_problem_names_its_node(self):
        self.open(EMPTY)
        facts = {"now_ms": NOW, "cluster": cluster(), "queues": [], "history": history(),
                 "text": "kathikon_disk_free_bytes 5\nkathikon_voters_unavailable 1"}
        facts["cluster"]["nodes"][2]["lag_ms"] = 9000
        self.assertRegex("|".join(words for _, words in self.browser.execute_async_script(JUDGE, facts)), r"Node 3 lags the most\.\|Node 1 has only 5 B")

    def test_a_problem_quotes_the_text_of_a_user_unchanged(self):
        self.open(EMPTY)
        paused = queue(paused=True, pause={"reason": "This node is drained"})
        facts = {"now_ms": NOW, "cluster": cluster(), "queues": [paused], "history": history(), "text": ""}
        self.assertIn("“This node is drained”", dict(self.browser.execute_async_script(JUDGE, facts))["Held q"])

    def test_an_emptied_majority_is_not_mistaken_for_an_election(self):
        self.open(EMPTY)
        facts = {"now_ms": NOW, "cluster": cluster(leader=None), "queues": [], "history": history(), "text": ""}
        for node, words in ((1, "an election may be in progress"), (2, "runbook for a lost majority")):
            facts["cluster"]["nodes"][node]["state"] = "emptied"
            self.assertIn(words, dict(self.browser.execute_async_script(JUDGE, facts))["KathikonNoLeader"])

    def test_each_speaks_just_beyond_its_limit(self):
        self.open(EMPTY)
        for name, good, bad in RULES:
            for facts, wanted in ((good, []), (bad, [name])):
                text = facts if isinstance(facts, str) else ""
                facts = {"now_ms": NOW, "cluster": cluster(), "queues": [], "history": history(), "text": text, **(facts if not text else {})}
                with self.subTest(name, text=text):
                    found = self.browser.execute_async_script(JUDGE, facts)
                    self.assertEqual([key for key, _ in found], wanted)
                    self.assertTrue(all(re.fullmatch(r"[A-Z0-9w].*[.]", words) for _, words in found), found)
