"""Writes jobs to a local spool for `kathikon relay --spool`. See docs/guides/spool.md for the file format."""
from __future__ import annotations

import base64
import os
import secrets
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from .errors import Invalid, OutcomeUnknown
from .job import NewJob
from .transport import to_json

FILE_JOBS = 1000  # the relay's limits for one file
FILE_BYTES = 8 << 20
FREE_SHARE = 10  # stop spooling when less than 1/10 of the file system is free
FILES_PER_CALL = 1 << 20  # the serial numbers that each call reserves

_naming = threading.Lock()  # guards _latest_ms and _latest_serial
_latest_ms = 0
_latest_serial = secrets.randbits(63)  # random, so that names differ between processes


class MaybeSpooled(OutcomeUnknown, OSError):
    """Writing failed after the relay could already see some of the jobs."""


def file_names() -> Iterator[str]:
    """Return the file names for a call that starts now. They sort after the names of this process's earlier calls.

    The cluster counts a spooled job's delay from the time in the name. A serial number orders the calls within one
    millisecond, because adding to the time would move it into the future above 1,000 calls per second.
    """
    global _latest_ms, _latest_serial
    with _naming:
        time_ms = _latest_ms = max(time.time_ns() // 1_000_000, _latest_ms)
        first = _latest_serial = _latest_serial + FILES_PER_CALL
    return (f"{time_ms:013}-{serial:016x}.jobs" for serial in range(first, first + FILES_PER_CALL))


class Spool:
    """A spool directory that a relay forwards to the cluster. Use it directly to avoid waiting for a distant cluster.

    Raises Invalid if `folder` is not a writable directory.
    """

    def __init__(self, folder: str) -> None:
        if not os.path.isdir(folder) or not os.access(folder, os.W_OK | os.X_OK):
            raise Invalid(f"spool: {folder} is not a writable directory; kathikon relay --spool creates it", field="spool")
        self.folder = folder

    def enqueue(self, job: NewJob[Any]) -> str:
        """Write a job to the spool and return its id once it is on disk.

        Raises Invalid for a batch member, and OSError if the write fails or the disk is more than 90% full. If the job
        may be relayed despite the failure, the OSError is also an OutcomeUnknown.
        """
        try:
            self.write([job], file_names())
        except OutcomeUnknown as error:
            error.job = job
            raise
        return job.id

    def write(self, jobs: Sequence[NewJob[Any]], names: Iterator[str]) -> None:
        """Write jobs to files, each atomically. `names` comes from file_names(). Raises as `enqueue()` does."""
        if any(job.options.batch is not None for job in jobs):
            raise Invalid("batch: batch members cannot be spooled, because the batch may finish before they are relayed", field="batch")
        disk = os.statvfs(self.folder)
        if disk.f_bavail < disk.f_blocks // FREE_SHARE or disk.f_favail < disk.f_files // FREE_SHARE:
            raise OSError(f"the file system of {self.folder} has less than 10% free")
        texts = list(_files(jobs))
        is_visible = False
        try:
            for text in texts:
                self._publish(next(names), text)
                is_visible = True
                self._sync_directory()
        except OSError as error:
            if not is_visible:
                raise
            which = f"job {jobs[0].id}" if len(jobs) == 1 else f"{len(jobs)} jobs, starting with {jobs[0].id},"
            raise MaybeSpooled(f"{which} may or may not be in the spool {self.folder}: {error}; it is safe to resend with the same id",
                               "unknown") from error

    def _publish(self, name: str, text: bytes) -> None:
        hidden = os.path.join(self.folder, f".{name}")
        try:
            with open(hidden, "xb") as file:
                os.fchmod(file.fileno(), 0o640)  # override the umask: the relay may be another user in the group
                file.write(text)
                file.flush()
                getattr(os, "fdatasync", os.fsync)(file.fileno())  # macOS has no fdatasync
            os.rename(hidden, os.path.join(self.folder, name))
        except BaseException:
            if os.path.exists(hidden):
                os.unlink(hidden)
            raise

    def _sync_directory(self) -> None:
        folder = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)


def _files(jobs: Sequence[NewJob[Any]]) -> Iterator[bytes]:
    """Yield the content of each file. Raises Invalid for a job that no file can hold."""
    lines: list[bytes] = []
    size = 0
    for job in jobs:
        text = line(job)
        if len(text) > FILE_BYTES:
            raise Invalid(f"args: job {job.id} has {len(text)} bytes, and a spool file holds at most {FILE_BYTES}", field="args")
        if len(lines) == FILE_JOBS or size + len(text) > FILE_BYTES:
            yield b"".join(lines)
            lines, size = [], 0
        lines.append(text)
        size += len(text)
    if lines:
        yield b"".join(lines)


def line(job: NewJob[Any]) -> bytes:
    """Encode a job as a spool line. It matches the HTTP body, except that `meta` is encoded as a string."""
    body = job.body()
    if "meta" in body:
        body["meta_base64"] = base64.b64encode(to_json(body.pop("meta"))).decode()
    return to_json(body) + b"\n"


def _reset_child() -> None:
    """Give a forked process its own serial numbers, so that it cannot overwrite its parent's files."""
    global _naming, _latest_serial
    _naming = threading.Lock()  # a thread that the child does not have may hold the old lock
    _latest_serial = secrets.randbits(63)


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_reset_child)
