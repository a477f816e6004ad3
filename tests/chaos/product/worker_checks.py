"""The guarantees for workers that crash, freeze or are cut off. Each check yields a message for each violation in a History.

A busy machine must never cause a violation. A check therefore relies on the order of events, or subtracts the measured delays.
"""
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from math import inf

from history import BACKOFF_MS, FAILURES, PUSH_TIME_LIMIT_MS, SESSION_TTL_MS, SLOTS, TICK_MS, Exchange, History, Lease

CRASH_REPORT = "the worker's process ended"
NO_RESPONSE, TIMEOUT = "no complete response", "the request timed out"  # These are errors of the push worker.
PUSH_EXCUSES = 5
CLOCK_ERROR_MS = 250
STOP_MS = 1000  # A worker asks a handler to stop within this time.
RECOVERY_MS = 5000  # A worker may need this long to recover from a fault.
OUTAGE_MS = 3500  # An outage or election may use this much of a lease, until the lease clock stops and the worker reconnects.


def grants(history: History, lease: Lease) -> list[Exchange]:
    """Returns the claims and heartbeats whose responses contained the lease."""
    return [exchange for exchange in history.exchanges if lease.token in exchange.tokens]


def deliveries(history: History, lease: Lease) -> list[Exchange]:
    return [exchange for exchange in grants(history, lease) if exchange.number and exchange.delivered_ms]


def troubles(history: History, name: str, start: float, end: float) -> dict[str, int]:
    """Returns the kinds of faults that affected a worker or the cluster in a period, each with its latest end."""
    return {kind: ended for who, kind, began, ended in sorted(history.troubles) if who == name and began <= end and start <= ended}


def delay_ms(history: History, name: str, start: float, end: float) -> float:
    """Returns an upper bound of the time for which the machine held up a worker or the cluster in a period."""
    before = [totals[name] for at_ms, totals in history.delays if at_ms <= start][-2:]  # Taking a sample takes time too.
    after = [totals[name] for at_ms, totals in history.delays if at_ms >= end][1:]  # The kernel reports a wait when the wait ends.
    return min(after, default=inf) - min(before, default=0)


def is_crash(lease: Lease) -> bool:
    is_broken = NO_RESPONSE in lease.error and TIMEOUT not in lease.error
    return lease.ending in ("lease expired", "session lost") or CRASH_REPORT in lease.error or is_broken


def is_requeued(lease: Lease) -> bool:
    return lease.ending == "released" or lease.ending == "snoozed" and lease.worker == "push"


def leases_last_as_long_as_promised(history: History) -> Iterator[str]:
    for lease in history.fleet:
        promised = {"lease expired": history.jobs[lease.job]["lease_ms"], "session lost": SESSION_TTL_MS}.get(lease.ending)
        if promised and (asked := [exchange.asked_ms for exchange in grants(history, lease)]):
            # A starved leader may stamp a request with an old time, but not with an older time than an earlier event has.
            renewed = max((event["at_ms"] for event in history.events if event["at_ms"] <= max(asked)), default=0)
            if lease.ended_ms - renewed < promised - CLOCK_ERROR_MS:
                yield f"{lease} ended {lease.ended_ms - renewed} ms after its renewal instead of {promised} ms"


def handlers_start_within_their_leases(history: History) -> Iterator[str]:
    """A worker can freeze right after it has checked a lease, but not before it has received the lease."""
    for lease in history.fleet:
        if lease.starts and lease.ending == "lease expired":
            received = min(exchange.delivered_ms for exchange in deliveries(history, lease))
            received = troubles(history, lease.worker, received, received).get("frozen", received)
            deadline = max(exchange.asked_ms for exchange in grants(history, lease)) + history.jobs[lease.job]["lease_ms"]
            if min(received, lease.starts[0]) > max(deadline, lease.ended_ms) + CLOCK_ERROR_MS:
                yield f"the handler started {lease.starts[0] - lease.ended_ms} ms after the end of {lease}"


def handlers_stop_when_their_leases_end(history: History) -> Iterator[str]:
    """Counts the handler's ticks instead of the time, because a frozen handler does not tick."""
    for lease in (lease for lease in history.fleet if lease.runs):
        received = [exchange for exchange in grants(history, lease) if exchange.delivered_ms]
        for now in lease.runs:
            renewed = max(lease.starts + [exchange.answered_ms for exchange in received if exchange.delivered_ms <= now])
            deadline = renewed + history.jobs[lease.job]["lease_ms"]
            deadline = max(deadline, troubles(history, lease.worker, renewed, now).get("signal", 0))
            late = TICK_MS * (sum(deadline < tick <= now for tick in lease.runs) - 2)  # The first and last ticks may be partial.
            if late > STOP_MS and late > STOP_MS + delay_ms(history, lease.worker, deadline, lease.runs[-1]):
                yield f"the handler ran for {lease.runs[-1] - deadline} ms after the deadline of {lease}"
                break


def poison_jobs_are_discarded_alone(history: History) -> Iterator[str]:
    by_job = history.leases_by_job()
    failures = {id: [lease for lease in leases if lease.ending in FAILURES] for id, leases in by_job.items()}
    for poison in {lease.job for lease in history.fleet if lease.crashes}:
        if len(failures[poison]) < 3 or not all(map(is_crash, failures[poison])):
            continue
        if not any(text in failures[poison][-1].error for text in ("crash", NO_RESPONSE)):
            yield f"the error of {failures[poison][-1]} does not say that the job kept crashing its worker"
        for id, leases in failures.items():
            shared = [lease for lease in leases[-3:] if is_crash(lease) and any(
                other.crashes and other.process == lease.process and other.claimed_ms < lease.ended_ms and lease.claimed_ms < other.ended_ms
                for other in failures[poison])]
            if id != poison and len(shared) == 3 and by_job[id][-1].ending != "completed":
                yield f"{id} was discarded, because {poison} crashed the {shared[0].worker} worker in each of its last three attempts"


def one_crash_postpones_nothing(history: History) -> Iterator[str]:
    for id, leases in history.leases_by_job().items():
        if len(leases) > 1 and is_crash(leases[-2]) and not any(map(is_crash, leases[:-2])):
            if (waited := history.jobs[id]["available_at_ms"] - leases[-2].ended_ms) > BACKOFF_MS:
                yield f"{id} had to wait for {waited} ms after its first crash"


def is_stale(history: History, claim: Exchange) -> bool:
    """Returns whether one leader had seen a copy of this claim end empty, and then a later claim."""
    earlier = [other for other in history.exchanges if other.session == claim.session and other.answered_ms < claim.asked_ms]
    return any(empty.answered_ms < later.asked_ms and not troubles(history, "cluster", empty.asked_ms, claim.answered_ms)
               for empty in earlier if empty.number == claim.number and not empty.tokens
               for later in earlier if later.number > claim.number)


def session_of(history: History, lease: Lease) -> str:
    return next((claim.session for claim in deliveries(history, lease)), "")


def endpoint_explains(history: History, lease: Lease) -> bool:
    """Returns whether a delivery reached its time limit, or a job crashed the endpoint after this job had used up its excuses."""
    slack = CLOCK_ERROR_MS + delay_ms(history, "cluster", lease.ended_ms, lease.ended_ms)  # A starved leader backdates a report.
    if TIMEOUT in lease.error:
        return lease.ended_ms + slack >= lease.claimed_ms + PUSH_TIME_LIMIT_MS
    hit = [other for other in history.leases_by_job()[lease.job] if session_of(history, other) == session_of(history, lease)
           and "death" in troubles(history, "endpoint", other.claimed_ms, other.ended_ms + slack)]
    return is_crash(lease) and lease in hit[PUSH_EXCUSES:]


def may_cost_an_attempt(history: History, lease: Lease) -> bool:
    """Returns whether a fault of the worker, or a busy machine, explains a failure. No handler in the fleet fails by itself."""
    if lease.worker == "push" and lease.ending == "failed":
        return endpoint_explains(history, lease)
    if not is_crash(lease) and not (lease.worker == "cli" and "signal" in lease.error):  # A command dies with its watchdog.
        return False
    if not (claims := deliveries(history, lease)):
        return True
    renewed, ended = max(exchange.asked_ms for exchange in grants(history, lease)), lease.ended_ms
    if lease.ending == "failed":  # A report can follow a renewal, long after its cause. A starved leader also backdates the report.
        renewed, ended = lease.claimed_ms, ended + RECOVERY_MS
    opened = min(exchange.asked_ms for exchange in history.exchanges if exchange.session == claims[0].session)
    if "death" in troubles(history, lease.worker, min(opened, lease.claimed_ms - RECOVERY_MS), ended):
        return True
    faults = troubles(history, lease.worker, renewed - RECOVERY_MS, ended)
    lease_ms = history.jobs[lease.job]["lease_ms"]
    if not lease.starts and any(claim.delivered_ms < min(lease.ended_ms, claim.asked_ms + lease_ms) - STOP_MS for claim in claims):
        faults.pop("network", None)  # The lease arrived in time, so the network does not explain why the job never ran.
    if faults.keys() - {"shutdown"} or faults and not lease.starts:  # An exiting worker may not read its last response.
        return True
    spare = min(lease_ms, SESSION_TTL_MS) * 2 / 3 - STOP_MS
    if faults:
        spare = CLOCK_ERROR_MS  # The grace period leaves little time for the last reports.
    if troubles(history, "cluster", renewed - RECOVERY_MS, ended):
        spare -= OUTAGE_MS
    return sum(delay_ms(history, name, renewed - STOP_MS, ended) for name in (lease.worker, "cluster")) >= spare


def jobs_pay_only_for_their_workers(history: History) -> Iterator[str]:
    """Outages of the cluster or the endpoint, graceful shutdowns, stale claims and prefetching cost no attempt."""
    lost = {lease.token: lease for lease in history.fleet if lease.is_counted}
    for lease in lost.values():
        if not may_cost_an_attempt(history, lease):
            yield f"{lease} cost an attempt, although its worker was healthy"
    for claim in (exchange for exchange in history.exchanges if exchange.number):
        unstarted = [lost[token] for token in claim.tokens if token in lost and not lost[token].starts]
        if len(unstarted) > claim.count:
            yield f"{len(unstarted)} jobs of a claim for {claim.count} slots lost an attempt without running, as with {unstarted[-1]}"
        if any(lease.claimed_ms >= claim.asked_ms for lease in unstarted) and is_stale(history, claim):
            yield f"a stale claim took {unstarted[-1]}, which cost an attempt"


def every_start_is_accounted_for(history: History) -> Iterator[str]:
    for id, leases in history.leases_by_job().items():
        job, starts = history.jobs[id], sum(len(lease.starts) for lease in leases)
        uncounted = sum(is_requeued(lease) or is_crash(lease) and not lease.is_counted and
                        any(claim.prefetch for claim in grants(history, lease)) for lease in leases)
        if starts > min(job["attempts"], job["max_attempts"]) + uncounted:
            yield f"{id} started {starts} times, with {job['attempts']} of {job['max_attempts']} attempts and {uncounted} uncounted endings"


def endpoint_outages_stop_claims(history: History) -> Iterator[str]:
    """Each slot may need one job to notice the outage."""
    for start, end in (trouble[2:] for trouble in history.troubles if trouble[:2] == ["endpoint", "outage"]):
        count = sum(lease.worker == "push" and start < lease.claimed_ms < end and is_requeued(lease) for lease in history.fleet)
        if count > SLOTS:
            yield f"the push worker claimed {count} jobs for {SLOTS} slots while its endpoint was down"


def crashing_the_endpoint_has_few_excuses(history: History) -> Iterator[str]:
    excused = Counter((lease.job, session_of(history, lease)) for lease in history.fleet
                      if lease.worker == "push" and lease.crashes and is_requeued(lease))
    for (id, _), count in excused.items():
        if count > PUSH_EXCUSES:
            yield f"{id} crashed the endpoint {count} times without losing an attempt"


def abandoned_requests_keep_their_deadlines(history: History) -> Iterator[str]:
    """After a shutdown or a timeout, the endpoint's handler may run until its deadline."""
    for leases in history.leases_by_job().values():
        for lease, following in pairwise(leases):
            is_cut_off = is_requeued(lease) and "shutdown" in troubles(history, "push", lease.ended_ms, lease.ended_ms)
            if lease.worker == "push" and lease.starts and (is_cut_off or TIMEOUT in lease.error):
                early = lease.claimed_ms + PUSH_TIME_LIMIT_MS - following.claimed_ms
                if early > CLOCK_ERROR_MS + delay_ms(history, "cluster", lease.ended_ms, lease.ended_ms):
                    yield f"the job was claimed again {early} ms before the deadline of {lease}"


ALL = [leases_last_as_long_as_promised, handlers_start_within_their_leases, handlers_stop_when_their_leases_end,
       poison_jobs_are_discarded_alone, one_crash_postpones_nothing, jobs_pay_only_for_their_workers, every_start_is_accounted_for,
       endpoint_outages_stop_claims, crashing_the_endpoint_has_few_excuses, abandoned_requests_keep_their_deadlines]
