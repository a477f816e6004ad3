"""The record of a run, which is all that the checks see."""
import hashlib
from dataclasses import dataclass, field

FINISHED = ("completed", "cancelled", "discarded")
UNFINISHED = ("scheduled", "available", "executing", "retryable")
FAILURES = ("failed", "lease expired", "session lost")
BACKOFF_MS, SESSION_TTL_MS, TICK_MS = 200, 10_000, 200  # These are the settings of the fleet's queues, workers and handlers.
SLOTS, PUSH_TIME_LIMIT_MS = 4, 20_000


def checksum(text):
    return hashlib.md5(text.encode()).hexdigest()


@dataclass
class Exchange:
    """A successful claim or heartbeat, as the proxy saw it. A heartbeat has no `number`."""
    asked_ms: int  # When the proxy passed the request to a node.
    session: str = ""
    number: int = 0
    count: int = 0
    prefetch: int = 0
    tokens: list[int] = field(default_factory=list)  # The leases in the response.
    answered_ms: int = 0
    delivered_ms: int = 0  # When the proxy passed the response to the worker, or 0 if it did not.


@dataclass
class Lease:
    job: str
    token: int
    worker: str
    claimed_ms: int
    ended_ms: int = 0
    ending: str = ""  # The name of the event.
    error: str = ""
    is_counted: bool = False  # Whether the lease ended with a failure that cost an attempt.
    process: str = ""
    # The times at which the handler started, found that it may continue, crashed its process, and returned.
    starts: list[int] = field(default_factory=list)
    runs: list[int] = field(default_factory=list, repr=False)
    crashes: list[int] = field(default_factory=list, repr=False)
    returns: list[int] = field(default_factory=list)


@dataclass
class History:
    # The jobs that were sent, by id. Each has its options under their JSON keys, the `checksum` of its data, the `client` that
    # sent it, the last `outcome` that the client reported, and the states in which it `may_end`.
    jobs: dict = field(default_factory=dict)
    # Lists of the ids of ordered jobs, in the order that their producer chose.
    sequences: list = field(default_factory=list)
    # The ids of each batch's members, by the id of its callback job.
    batches: dict = field(default_factory=dict)
    # The past runs of each schedule.
    schedules: dict = field(default_factory=dict)
    # The cluster's event stream. After a load, the new cluster's events follow, and each loaded job starts with "imported".
    events: list = field(default_factory=list)
    # One record for each call of a handler: `job`, `result`, `checksum`, and possibly `step`, `error` and `upstream`.
    runs: list = field(default_factory=list)
    # The [id, lease token] of each claim over HTTP, and the [id, result] of each acknowledged completion.
    leases: list = field(default_factory=list)
    completions: list = field(default_factory=list)
    # The `state` and `result` of each finished job that the cluster still held at the end, or at the time of the dump.
    stored: dict = field(default_factory=dict)
    # The [start, end] of each period in which no node ran, in milliseconds.
    outages: list = field(default_factory=list)
    # The periods in which another program may have left the nodes no disk space at all.
    full_disks: list = field(default_factory=list)
    digests: list = field(default_factory=list)
    # Whether the cluster came near a limit, where it may remove completed and cancelled jobs early.
    may_evict: bool = False
    # The leases and the traffic of the workers in fleet.py. Their `jobs` also have the final `attempts` and `available_at_ms`.
    fleet: list[Lease] = field(default_factory=list)
    exchanges: list[Exchange] = field(default_factory=list)
    # The [worker, "cluster" or "endpoint", kind, start, end] of each fault in that phase.
    troubles: list = field(default_factory=list)
    # Samples of [time, {worker or "cluster": the milliseconds for which its threads have used or waited for a CPU}].
    delays: list = field(default_factory=list)

    def leases_by_job(self) -> dict[str, list[Lease]]:
        leases = {}
        for lease in self.fleet:
            leases.setdefault(lease.job, []).append(lease)
        return leases
