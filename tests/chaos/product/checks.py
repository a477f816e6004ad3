"""The guarantees. Each check reads a History, and yields a message for each violation."""
from collections import Counter, defaultdict

from history import FINISHED

QUEUE_LIMITS = {"narrow": 2}  # The executing_max of each queue that has one.
CLOCK_ERROR_MS = 50  # Events have wall-clock times, whereas leases and rates use the leader's monotonic clock.


def replay(history):
    """Yields each event with the id and the description of its job."""
    for event in history.events:
        yield event, event["job"], history.jobs.get(event["job"], {})


def last_states(history):
    return {event["job"]: event["to"] for event in history.events}


def acknowledged_jobs_survive(history):
    states = last_states(history)
    for id, job in history.jobs.items():
        if job["outcome"] == "stored" and id not in states:
            yield f"{id} was acknowledged to {job['client']}, but does not exist"


def only_accepted_jobs_exist(history):
    for id, count in Counter(id for event, id, _ in replay(history) if event["event"] == "enqueued").items():
        if count > 1:
            yield f"{id} was created {count} times"
        if id not in history.jobs:
            yield f"{id} exists, but no client or schedule knows it"
        elif history.jobs[id]["outcome"] == "rejected":
            yield f"{id} exists, although {history.jobs[id]['client']} reported that nothing had changed"


def jobs_run_and_finish(history):
    ran = {run["job"] for run in history.runs}
    for id, state in last_states(history).items():
        if state not in history.jobs.get(id, {}).get("may_end", FINISHED):
            yield f"{id} ended as {state}"
        if state == "completed" and id not in ran:
            yield f"{id} completed without running"


def finished_jobs_are_retained(history):
    states = last_states(history)
    for id, state in states.items():
        found = history.stored.get(id, {}).get("state")
        wanted = None if history.jobs.get(id, {}).get("is_deleted") else state
        is_work = state == "discarded" or state == "cancelled" and "discarded" in map(states.get, history.jobs.get(id, {}).get("after", []))
        is_evicted = found is None and not is_work and history.may_evict
        if state in FINISHED and found != wanted and not is_evicted:
            yield f"{id} should be {wanted or 'gone'}, but is {found or 'gone'}"


def jobs_finish_once(history):
    states = {}
    for event, id, job in replay(history):
        before, states[id] = states.get(id), event["to"]
        if event["event"] == "imported":
            is_valid = (before == "completed") == (event["to"] == "completed")
        elif before in FINISHED:
            is_valid = before != "completed" and event["event"] == "retried" and job.get("is_retried")
        else:
            is_valid = event.get("from") == before
        if not is_valid:
            yield f"{id} was {before} before {event}"


def jobs_have_one_result(history):
    returned = {(run["job"], run["result"]) for run in history.runs}
    seen = history.completions + [(id, job["result"]) for id, job in history.stored.items() if job["state"] == "completed"]
    seen += [pair for run in history.runs for pair in run.get("upstream") or [] if pair[1] is not None]
    results = {}
    for id, result in seen:
        if results.setdefault(id, result) != result:
            yield f"{id} has the results {results[id]} and {result}"
        if (id, result) not in returned:
            yield f"{id} has the result {result}, which no handler returned"


def arguments_are_intact(history):
    for run in history.runs:
        if run["job"] in history.jobs and run["checksum"] != history.jobs[run["job"]]["checksum"]:
            yield f"a handler received the wrong arguments: {run}"


def leases_are_exclusive(history):
    claims = Counter(id for event, id, _ in replay(history) if event["event"] == "claimed" and event["from"] != "executing")
    for id, count in Counter(run["job"] for run in history.runs).items():
        if count > claims[id]:
            yield f"{id} ran {count} times under {claims[id]} leases"
    for (id, token), count in Counter(map(tuple, history.leases)).items():
        if count > 1:
            yield f"{count} claims of {id} returned the lease token {token}"


def leases_outlast_failovers(history):
    claimed = {}
    for event, id, job in replay(history):
        if event["event"] == "claimed":
            claimed[id] = event["at_ms"]
        elif event["event"] == "lease expired" and "lease_ms" in job:
            paused = sum(end - start for start, end in history.outages if claimed[id] <= start <= event["at_ms"])
            lasted = event["at_ms"] - claimed[id] - paused
            if lasted < job["lease_ms"] - CLOCK_ERROR_MS:
                yield f"the lease of {id} expired after {lasted} of {job['lease_ms']} ms"


def claims_follow_priorities(history):
    urgent = {}  # The available jobs that have a priority, and that no rule can hold back.
    for event, id, job in replay(history):
        urgent.pop(id, None)
        if event["to"] == "available" and job.get("priority") and not job.keys() & {"group", "expires_in_ms"}:
            urgent[id] = event["queue"], job["priority"]
        elif event["event"] == "claimed":
            for other, (queue, priority) in urgent.items():
                if queue == event["queue"] and priority > job.get("priority", 0):
                    yield f"{id} was claimed before {other}, which has a higher priority"


def jobs_start_in_their_time(history):
    enqueued = {}
    for event, id, job in replay(history):
        age = event["at_ms"] - enqueued.setdefault(id, event["at_ms"])
        expiry = job.get("expires_in_ms", float("inf"))
        if event["event"] == "claimed" and not job.get("schedule_in_ms", 0) <= age < expiry or event["event"] == "expired" and age < expiry:
            yield f"{id} was {event['event']} at the age of {age} ms: {job}"


def requests_keep_group_order(history):
    """An enqueue, a move, a redrive and a bulk retry must each reach a group's jobs in the producer's order."""
    places = {id: (number, place) for number, ids in enumerate(history.sequences) for place, id in enumerate(ids)}
    seen, latest = set(), {}
    for event, id, job in replay(history):
        action = event["event"], event["queue"]
        if id in places and event["event"] in ("enqueued", "changed", "retried") and (id, action) not in seen:
            seen.add((id, action))
            number, place = places[id]
            key = number, job["group"], action
            if place < latest.get(key, 0):
                yield f"job {place} of {job['client']} ({id}, group {job['group']}) was {event['event']} after job {latest[key]}"
            latest[key] = place


def ordered_groups_run_in_order(history):
    lines, queues = defaultdict(list), {}
    for event, id, job in replay(history):
        if not job.get("group_ordered"):
            continue
        if id in queues and (event["to"] in FINISHED or queues[id] != event["queue"]):
            lines[queues.pop(id), job["group"]].remove(id)
        line = lines[event["queue"], job["group"]]
        if id not in queues and event["to"] not in FINISHED:
            queues[id] = event["queue"]
            line.append(id)
        if event["event"] == "claimed" and line[0] != id:
            yield f"{id} started before {line[0]} of the group {job['group']} had finished"


def concurrency_limits_hold(history):
    executing = {}
    for event, id, job in replay(history):
        executing.pop(id, None)
        if event["to"] == "executing" and ("group_limit" in job or event["queue"] in QUEUE_LIMITS):
            executing[id] = event["queue"], job.get("group")
            groups = [group for queue, group in executing.values() if queue == event["queue"]]
            if len(groups) > QUEUE_LIMITS.get(event["queue"], len(groups)):
                yield f"{id} exceeded the limit of the queue {event['queue']}"
            if "group_limit" in job and groups.count(job["group"]) > job["group_limit"]:
                yield f"{id} exceeded the limit of the group {job['group']}"


def rate_limits_hold(history):
    starts = defaultdict(list)
    for event, id, job in replay(history):
        if event["event"] == "imported":
            starts.clear()  # A dump does not contain the token buckets.
        elif event["event"] == "claimed" and "group_rate_count" in job:
            starts[job["group"]].append(event["at_ms"])
            for count, since in enumerate(reversed(starts[job["group"]]), 1):
                span = event["at_ms"] - since
                if count > job["group_rate_count"] * (1 + (span + CLOCK_ERROR_MS) / job["group_rate_period_ms"]):
                    yield f"the group {job['group']} started {count} jobs in {span} ms"


def unique_keys_have_one_holder(history):
    """A job with `replace` may wait behind a holder that has started, so it takes the key only at its claim."""
    holders, used = {}, set()
    for event, id, job in replay(history):
        key = job.get("unique_key")
        used.add(key)
        if key and event["event"] == ("claimed" if job.get("unique_replace") else "enqueued"):
            if holders.get(key, id) != id:
                yield f"{id} was {event['event']} while {holders[key]} held the key {key}"
            holders[key] = id
        if holders.get(key) == id and (event["to"] in FINISHED or event["to"] == "executing" and job.get("unique_until") == "start"):
            del holders[key]
    for id, job in history.jobs.items():
        if job["outcome"] == "duplicate" and job.get("unique_key") not in used - {None}:
            yield f"{id} was reported as a duplicate, but no job held its key"


def jobs_wait_for_upstream_jobs(history):
    states = {}
    for event, id, job in replay(history):
        states[id] = event["to"]
        if event["event"] == "claimed":
            enough = FINISHED if id in history.batches or job.get("if_failed") == "run" else ["completed"]
            for other in history.batches.get(id) or job.get("after", []):
                if states.get(other) not in enough:
                    yield f"{id} started while its upstream job {other} was {states.get(other)}"


def upstream_results_are_whole(history):
    states = last_states(history)
    for run in history.runs:
        if "upstream" not in run:
            continue
        id = run["job"]
        wanted = [(other, states.get(other) == "completed") for other in history.batches.get(id) or history.jobs[id]["after"]]
        found = [(other, result is not None) for other, result in run["upstream"] or []]
        arrange = sorted if id in history.batches else list  # A resent member can join its batch late.
        if run["upstream"] is None and history.may_evict and any(other not in history.stored for other, _ in wanted):
            continue
        if arrange(found) != arrange(wanted):
            yield f"{id} has {len(wanted)} upstream jobs, but its handler read {run['upstream']}"


def attempt_periods(history):
    """Returns the [start, end] of each attempt, by the id of its job."""
    periods, executing = defaultdict(list), {}
    for event, id, _ in replay(history):
        if event["to"] == "executing" and id not in executing:
            executing[id] = [event["at_ms"], float("inf")]
            periods[id].append(executing[id])
        elif event["to"] != "executing" and id in executing:
            executing.pop(id)[1] = event["at_ms"]
    return periods


def steps_run_once(history):
    """Only an attempt that overlaps a full disk may leave a step's result unsaved, which lets the next attempt repeat the step."""
    attempts, results = attempt_periods(history), defaultdict(list)
    for run in history.runs:
        if run.get("error") == "full":
            yield f"{run['job']} must repeat a step, because the full cluster rejected the step's result"
        if "step" in run:
            results[run["job"]].append(run["step"])
    for id, seen in results.items():
        allowed = 1
        interrupted = len(attempts[id]) - len(seen)  # These attempts recorded no result, so they may have saved none.
        for began, ended in attempts[id]:
            if any(began <= end and start <= ended for start, end in history.full_disks):
                allowed += 1
            elif interrupted > 0:
                interrupted -= 1
            else:
                break
        if len(set(seen)) > allowed:
            yield f"{id} repeated a step that had been saved"


def schedules_fire_once(history):
    for name, past in history.schedules.items():
        for time, count in Counter(run.get("occurrence_ms") for run in past if run["outcome"] == "ran").items():
            if count > 1:
                yield f"the schedule {name} created {count} jobs for the time {time}"


def schedules_skip_only_overlaps(history):
    for name, past in history.schedules.items():
        for time in (run["at_ms"] for run in past if run["outcome"].startswith("skipped")):
            ids = {run["job"] for run in past if "job" in run and run["at_ms"] <= time}
            over = {id for event, id, job in replay(history)
                    if id in ids and event["at_ms"] < time and (event["to"] in FINISHED or event["queue"] != job["queue"])}
            if over == ids:
                yield f"the schedule {name} skipped a run at {time}, although its jobs were finished or dead letters"


def nodes_agree(history):
    if len(set(history.digests)) > 1:
        yield f"the nodes have the digests {history.digests}"


# These checks hold at any moment, so they also apply to a run that ended early.
ALWAYS = [jobs_finish_once, arguments_are_intact, leases_outlast_failovers, claims_follow_priorities, jobs_start_in_their_time,
          requests_keep_group_order, ordered_groups_run_in_order, concurrency_limits_hold, rate_limits_hold,
          jobs_wait_for_upstream_jobs, steps_run_once, schedules_fire_once, schedules_skip_only_overlaps]
ALL = ALWAYS + [acknowledged_jobs_survive, only_accepted_jobs_exist, jobs_run_and_finish, finished_jobs_are_retained, jobs_have_one_result,
                leases_are_exclusive, unique_keys_have_one_holder, upstream_results_are_whole, nodes_agree]


def violations(history, checks):
    """Returns the messages of each failing check, by the check's name."""
    return {check.__name__: messages for check in checks if (messages := list(check(history)))}
