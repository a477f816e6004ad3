"""The record of a run, which is all that the checks see."""
import hashlib
from dataclasses import dataclass, field

FINISHED = ("completed", "cancelled", "discarded")
UNFINISHED = ("scheduled", "available", "executing", "retryable")


def checksum(text):
    return hashlib.md5(text.encode()).hexdigest()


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
    # Whether the cluster came near a limit, where it may remove completed jobs early.
    may_evict: bool = False
