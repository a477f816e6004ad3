"""alert_cases.py RULES DASHBOARD DIRECTORY: writes test files for `promtool test rules`.

A case is a healthy two-node cluster with some series changed, and the alerts that must then fire. Each case runs alone without a
cluster label. All cases also run side by side, as labeled clusters whose nodes and queues have the same names. The clock starts at
0. A value is a constant, or a series in promtool's notation with STEPS + 1 samples.
"""
import json
import sys
from pathlib import Path

import yaml

STEPS = 8
YEAR_S = 365 * 86400
HEALTHY = {
    'up{job="kathikon"}': 1, "is_leader": (1, 0), "ready": 1, "voters_unavailable": 0, "term": 3, "space_short": 0,
    "backup_time_seconds": "1+86400x8", "state_bytes": 10, "state_bytes_max": 100, "payload_bytes": 10, "payload_bytes_max": 100,
    "feature_level": 4, "feature_level_possible": 4, 'queue_oldest_seconds{queue="q"}': 0, 'queue_paused{queue="q"}': 0,
    'jobs{queue="q",state="available"}': 50, 'queue_waiting_max{queue="q"}': 100,
    "token_end_time_seconds": 0, "certificate_end_time_seconds": YEAR_S, "ca_end_time_seconds": YEAR_S,
}
DISCARDED = 'jobs{queue="q",state="discarded"}'
UNIT = 'node_systemd_unit_state{name="kathikon-backup.service",state="failed"}'
SCHEDULED, SUCCEEDED, ACTIVE = (f'kube_cronjob_status_{name}{{cronjob="jobs-kathikon-backup"}}'
                                for name in ("last_schedule_time", "last_successful_time", "active"))
STARTED = 'process_start_time_seconds{job="kathikon"}'
UNIT_RESTARTS = 'node_systemd_service_restart_total{name="%s.service"}'
ONE_DOWN = {'up{job="kathikon"}': (1, 0), "is_leader": (1, None)}
GONE = dict.fromkeys(HEALTHY)
REMOVED = {name: "1 1 stale" for name in ('up{job="kathikon"}', "is_leader", "backup_time_seconds")}


def needing(limit: str, percent: int) -> dict[str, int]:
    return {f'usage_needed{{limit="{limit}"}}': percent, f'usage_max{{limit="{limit}"}}': 100}


# NAME: (ALERTS, CHANGES). A pair has a value for each node, and None removes a series. These cases take steps of 3 minutes.
MINUTES = {
    "healthy": ("", {}),
    "one node is down": ("NodeDown", ONE_DOWN),
    "a node keeps restarting": ("RestartLoop", {STARTED: (1, "1+180x8")}),
    "a restarting node misses every other scrape": ("RestartLoop", {STARTED: (1, "1 stale 2 stale 3 stale 4 stale 5")}),
    "an upgrade is rolled back and repeated": ("", {STARTED: "1 1 2 2 3 3 4 4 4"}),
    "a unit exits before it is scraped": ("NodeDown RestartLoop", {**ONE_DOWN, UNIT_RESTARTS % "kathikond": (0, "0x7 90")}),
    "a pod exits before it is scraped": ("NodeDown RestartLoop", {
        **ONE_DOWN, 'kube_pod_container_status_restarts_total{container="kathikond"}': (0, "9 9 10 10 11 12 12 13 13")}),
    "a worker keeps restarting": ("RestartLoop", {UNIT_RESTARTS % "kathikon-work@mail": "0+36x8"}),
    "old and unrelated restarts": ("", {UNIT_RESTARTS % "kathikond": 90, UNIT_RESTARTS % "nginx": "0+36x8"}),
    "no node leads": ("NoLeader", {"is_leader": 0}),
    "two nodes lead": ("SeveralLeaders", {"is_leader": 1}),
    "the scrapes of two leaders overlap once": ("", {"is_leader": (1, "0x7 1")}),
    "all nodes are down": ("NoLeader NodeDown", {**GONE, 'up{job="kathikon"}': 0}),
    "the targets have disappeared": ("NoLeader", {**GONE, **REMOVED}),
    "the leader cannot commit": ("CannotCommit", {'health{state="cannot_commit"}': (1, None)}),
    "not ready": ("NodeNotReady", {"ready": (1, 0)}),
    "the leader misses a voter": ("VoterUnavailable", {"voters_unavailable": (1, 0)}),
    "a leader that is not ready misses a voter": ("VoterUnavailable NodeNotReady", {"voters_unavailable": (1, 0), "ready": (0, 1)}),
    "a follower misses a voter": ("VoterUnavailable", {"voters_unavailable": (0, 1)}),
    "a follower briefly misses a voter": ("", {"voters_unavailable": (0, "0x6 1 1")}),
    "a removed node misses the voters": ("NodeNotReady", {"voters_unavailable": (0, 2), "ready": (1, 0)}),
    "stalled disk": ("DiskStalled", {"disk_wait_seconds": 9}),
    "overload": ("Overloaded", {"admission_held_bytes": (0, 5000000)}),
    "a burst of bulk enqueues": ("", {"admission_held_bytes": "0x7 5000000"}),
    "diverged": ("NodeDiverged StatesDiffer", {"diverged": (0, 1), "state_differs": 1}),
    "not compared": ("NotCompared", {"state_uncompared_seconds": 700}),
    "elections": ("ManyElections", {"term": "1+1x8"}),
    "full disk": ("SpaceShort DiskSoonFull", {"space_short": (0, 1), "disk_free_bytes": 1000}),
    "ordinary eviction": ("", {**needing("state_max", 70), **needing("payload_max", 5), "state_bytes": 95, "payload_bytes": 95,
                               "evicted_jobs_total": "0+900x8", "evicted_pinned_jobs_total": 7, "history_seconds": 600}),
    "many open batches": ("UsageHigh", needing("batches", 71)),
    "work fills the memory": ("UsageHigh RoomShort", needing("state_max", 91)),
    "work fills payload_max": ("UsageHigh PayloadsNearLimit", needing("payload_max", 91)),
    "timed keys near their capacity": ("TimedKeysHigh", {"timed_keys_percent": 91}),
    "many timed keys": ("", {"timed_keys_percent": 90}),
    "a pinned job is evicted": ("PinnedJobsEvicted", {"evicted_pinned_jobs_total": "0x6 1 1"}),
    "a new node copies old evictions": ("", {"evicted_pinned_jobs_total": (5, "_x4 0 5 5 5")}),
    "short history": ("HistoryShort", {"history_seconds": 599}),
    "one burst shortens the history": ("", {"history_seconds": "_x5 1+180x3"}),
    "expired messages were evicted": ("MessagesExpired", {"messages_expired_total": "0x6 1 1", "evicted_jobs_total": "0+9x8"}),
    "expired messages were retried": ("", {"messages_expired_total": "0x6 1 1", "evicted_jobs_total": 9}),
    "unwritten payloads": ("PayloadsUnwritten", {"payload_unwritten_bytes": 10**8}),
    "fragmented payloads": ("PayloadsFragmented", {"payload_allocated_bytes": 9 * 10**9, "disk_free_bytes": 8 * 10**9}),
    "damaged payloads": ("PayloadsDamaged PayloadsLost", {"payloads_damaged_total": "0+1x8", "payloads_lost_total": "0+1x8"}),
    "some connections": ("", {"client_connections": 90, "client_connections_max": 100}),
    "many connections": ("ConnectionsNearLimit", {"client_connections": (1, 91), "client_connections_max": 100}),
    "some HTTP clients": ("", {"http_connections": 90, "http_connections_max": 100, 'http_limit_reached_total{limit="memory"}': 3}),
    "no HTTP port": ("", {"http_connections": 0, "http_connections_max": 0}),
    "many HTTP connections": ("HttpNearLimit", {"http_connections": (1, 91), "http_connections_max": 100}),
    "many long polls": ("HttpNearLimit", {"http_long_polls": (1, 91), "http_long_polls_max": 100}),
    "an HTTP limit is reached": ("HttpLimitReached", {'http_limit_reached_total{limit="memory"}': "0+1x8"}),
    "slow disk": ("SlowDisk", {'log_write_seconds_bucket{le="0.5"}': "0+9x8", 'log_write_seconds_bucket{le="+Inf"}': "0+9x8"}),
    "busy loop": ("NodeSpins", {"idle_turns_total": "0+900000x8"}),
    "lag": ("MemberBehind StandbyBehind", {'member_lag_entries{member="2"}': 20000, 'member_lag_seconds{member="2"}': 9}),
    "clocks": ("ClocksApart", {'member_clock_ahead_seconds{member="2"}': -2}),
    "no time zone": ("ScheduleDeferred", {"schedules_deferred_total": "0+1x8"}),
    "expiry": ("TokenEnds CertificateEnds CaEnds", {f"{name}_end_time_seconds": 86400 for name in ("token", "certificate", "ca")}),
    "jobs wait": ("JobsWait", {'queue_oldest_seconds{queue="q"}': 700}),
    "jobs wait in a paused queue": ("", {'queue_oldest_seconds{queue="q"}': 700, 'queue_paused{queue="q"}': 1}),
    "a task has no handler": ("UnknownTask", {'queue_unknown_task{queue="q",worker="typo"}': (1, None)}),
    "a deployment adds a task": ("", {'queue_unknown_task{queue="q",worker="new"}': ("_x5 1 1 1", None)}),
    "full queue": ("QueueNearLimit", {'jobs{queue="q",state="available"}': 95}),
    "discarded jobs": ("JobsDiscarded", {DISCARDED: "0+1x8"}),
    "expired messages": ("MessagesExpired", {'queue_expired_messages{queue="q"}': "_x8 1"}),
    "a new node replays expired messages": ("", {'queue_expired_messages{queue="q"}': (None, "_x8 1"), "ready": (1, "_x8 0")}),
    "expired leases": ("LeasesExpire", {"leases_expired_total": "0+90x8"}),
    "a new node copies old discarded jobs": ("", {DISCARDED: (5, "_x4 0 5 5 5")}),
    "jobs are discarded after the old ones were retried": ("JobsDiscarded", {DISCARDED: "90x5 0 1 2"}),
    "old discarded jobs are retried": ("", {DISCARDED: "90x5 0x2"}),
    "a cut-off node has an old backlog": ("NodeNotReady", {
        "ready": (1, 0), 'queue_oldest_seconds{queue="q"}': (0, 700), 'jobs{queue="q",state="available"}': (0, 95)}),
    "a cut-off node has an old pause and old discarded jobs": ("NodeNotReady JobsWait JobsDiscarded", {
        "ready": (1, 0), 'queue_oldest_seconds{queue="q"}': 700, 'queue_paused{queue="q"}': (0, 1), DISCARDED: ("0+1x8", 90)}),
    "a new node replays old lease expirations": ("", {"leases_expired_total": (900, "_ _ 0 0 200 400 600 800 900"),
                                                      "ready": (1, "_ _ 0 0 0 0 0 0 1")}),
    "a new cluster has no backup": ("", {"backup_time_seconds": 0}),
    "the backup unit succeeded": ("", {UNIT: 0}),
    "the backup unit failed": ("BackupFailed", {UNIT: 1}),
    "the CronJob succeeded": ("", {SCHEDULED: 10, SUCCEEDED: 20, ACTIVE: 0}),
    "the CronJob is running": ("", {SCHEDULED: 30, SUCCEEDED: 20, ACTIVE: 1}),
    "the CronJob failed": ("BackupFailed", {SCHEDULED: 30, SUCCEEDED: 20, ACTIVE: 0}),
    "the CronJob has never succeeded": ("BackupFailed", {SCHEDULED: 30, ACTIVE: 0}),
}
# These cases take steps of one hour.
HOURS = {
    "an hourly CronJob succeeds": ("", {SCHEDULED: "10+3600x8", SUCCEEDED: "0+3600x8", ACTIVE: 1}),
    "a nightly CronJob has been running for four hours": ("", {SCHEDULED: "10x3 14400x4", SUCCEEDED: 20, ACTIVE: "0x3 1x4"}),
    "each run hangs until the next one starts": ("BackupFailed", {SCHEDULED: "30x5 21630x2", SUCCEEDED: 20, ACTIVE: 1}),
    "each run has hung since the first one": ("BackupFailed", {SCHEDULED: "30x5 21630x2", ACTIVE: 1}),
    "a failed CronJob has been deleted": ("", {SCHEDULED: "30x5 stale", ACTIVE: "1x5 stale"}),
}
# These cases take steps of one day.
DAYS = {
    "healthy": ("", {}),
    "the nodes restarted after the last backup": ("", {"backup_time_seconds": "1+86400x7 0"}),
    "the backups stopped two days ago": ("NoBackup", {"backup_time_seconds": "1+86400x6 0 0"}),
    "the backups stopped over a week ago": ("NeverBackedUp", {"backup_time_seconds": "1 0x7"}),
    "there has never been a backup": ("NeverBackedUp", {"backup_time_seconds": 0}),
    "the cluster is one day old": ("", {"backup_time_seconds": "_x7 0 0"}),
    "the upgrade is not finished": ("UpgradeNotFinished", {"feature_level": 3}),
}


def series(changes, cluster):
    for selector, values in {**HEALTHY, **changes}.items():
        name, _, labels = selector.rstrip("}").partition("{")
        prefix = "" if name == "up" or name.startswith(("node_", "kube_", "process_")) else "kathikon_"
        for node, value in enumerate(values if isinstance(values, tuple) else (values, values)):
            if value is not None:
                all_labels = ",".join(filter(None, [labels, f'instance="{node}"', cluster and f'kathikon_cluster="{cluster}"']))
                yield {"series": f"{prefix}{name}{{{all_labels}}}", "values": value if isinstance(value, str) else f"{value}+0x{STEPS}"}


def together(name, clusters, step_s):
    """Returns a test in which exactly the expected alerts of each cluster fire at the last step."""
    firing = [{"labels": f'{{alertname="Kathikon{alert}"' + (f',kathikon_cluster="{cluster}"}}' if cluster else "}"), "value": 1}
              for cluster, (alerts, _) in clusters.items() for alert in alerts.split()]
    return {"name": name, "interval": f"{step_s}s",
            "input_series": [one for cluster, (_, changes) in clusters.items() for one in series(changes, cluster)],
            "promql_expr_test": [{"expr": 'group by (alertname, kathikon_cluster) (ALERTS{alertstate="firing"})',
                                  "eval_time": f"{step_s * STEPS}s", "exp_samples": firing}]}


def restart_test(dashboard):
    """Returns a test in which the dashboard shows no throughput, although a restarted node has reported an older total."""
    (panel,) = [panel for panel in json.loads(Path(dashboard).read_text())["panels"] if panel["title"] == "Jobs per second"]
    totals = ("jobs_enqueued_total", "jobs_completed_total", "attempts_failed_total", "leases_expired_total")
    changes = {"ready": (1, "1x3 0 1x3"), **dict.fromkeys(totals, (900, "900x3 800 900x3"))}
    return {"name": "a restart causes no spike in the dashboard", "interval": "15s", "input_series": list(series(changes, "main")),
            "promql_expr_test": [{"expr": target["expr"].replace("$cluster", "main").replace("$__rate_interval", "2m"),
                                  "eval_time": "2m", "exp_samples": [{"labels": "{}", "value": 0}]} for target in panel["targets"]]}


def backlog_test(dashboard):
    """Returns a test in which the dashboard shows the backlog of the ready node, although a cut-off node reports a larger one."""
    gauges = [f'jobs{{queue="q",state="{state}"}}' for state in ("available", "executing", "retryable", "discarded")]
    changes = {"ready": (1, 0), **dict.fromkeys([*gauges, 'queue_oldest_seconds{queue="q"}'], (1, 900))}
    queries = [target["expr"] for panel in json.loads(Path(dashboard).read_text())["panels"] for target in panel.get("targets", [])
               if "kathikon_jobs{" in target["expr"] or "kathikon_queue_oldest_seconds{" in target["expr"]]
    return {"name": "the dashboard ignores the backlog of a cut-off node", "interval": "15s", "input_series": list(series(changes, "main")),
            "promql_expr_test": [{"expr": query.replace("$cluster", "main").replace("$queue", ".*"), "eval_time": "2m",
                                  "exp_samples": [{"labels": '{queue="q"}', "value": 1}]} for query in queries]}


def main(rules, dashboard, directory):
    defined = {rule["alert"] for rule in yaml.safe_load(Path(rules).read_text())["groups"][0]["rules"]}
    tested = {f"Kathikon{alert}" for alerts, _ in [*MINUTES.values(), *DAYS.values()] for alert in alerts.split()}
    if defined != tested:
        sys.exit(f"these alerts lack a rule or a case: {sorted(defined ^ tested)}")
    for cases, step_s in (MINUTES, 180), (HOURS, 3600), (DAYS, 86400):
        tests = [together(name, {"": case}, step_s) for name, case in cases.items()]
        tests.append(together("several clusters", cases, step_s))
        old_series = {**GONE, **REMOVED, "backup_time_seconds": "1 1 1 1 stale"}
        tests.append(together("the cluster has been given a label", {"": ("", old_series), "new": ("", {})}, step_s))
        document = {"rule_files": [rules], "evaluation_interval": f"{step_s}s", "tests": tests}
        Path(directory, f"{step_s}.json").write_text(json.dumps(document))
    Path(directory, "dashboard.json").write_text(json.dumps({"tests": [restart_test(dashboard), backlog_test(dashboard)]}))


main(*sys.argv[1:])
