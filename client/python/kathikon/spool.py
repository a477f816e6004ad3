"""Writes jobs to a local spool for `kathikon relay --spool`. See docs/guides/spool.md for the file format."""
from __future__ import annotations

import base64
import itertools
import os
import secrets
import time
from collections.abc import Sequence
from datetime import datetime, timedelta, timezone
from typing import Any, TypeVar

from .errors import Invalid
from .job import NewJob
from .settings import seconds
from .transport import to_json

R = TypeVar("R")
FILE_JOBS = 1000
FREE_SHARE = 10  # stop spooling when less than 1/10 of the file system is free


class Spool:
    """A spool directory that a relay forwards to the cluster. Use it directly to avoid waiting for a distant cluster.

    Raises Invalid if `folder` is not a writable directory.
    """

    def __init__(self, folder: str) -> None:
        if not os.path.isdir(folder) or not os.access(folder, os.W_OK | os.X_OK):
            raise Invalid(f"spool: {folder} is not a writable directory; kathikon relay --spool creates it", field="spool")
        self.folder = folder
        self._last_ms = 0

    def enqueue(self, job: NewJob[Any]) -> str:
        """Write a job to the spool and return its id once it is on disk.

        Raises Invalid for a batch member, and OSError if the write fails or the disk is more than 90% full.
        """
        self.write([dated(job)])
        return job.id

    def write(self, jobs: Sequence[NewJob[Any]]) -> None:
        """Write jobs to files, each atomically. Pass the jobs through dated() first. Raises OSError if the disk is
        nearly full.
        """
        if any(job.options.batch is not None for job in jobs):
            raise Invalid("batch: batch members cannot be spooled, because the batch may finish before they are relayed", field="batch")
        disk = os.statvfs(self.folder)
        if disk.f_bavail < disk.f_blocks // FREE_SHARE or disk.f_favail < disk.f_files // FREE_SHARE:
            raise OSError(f"the file system of {self.folder} has less than 10% free")
        lines = iter([line(job) for job in jobs])
        while part := list(itertools.islice(lines, FILE_JOBS)):
            self._write(b"".join(part))

    def _write(self, text: bytes) -> None:
        # File names sort by time, which keeps the jobs in order.
        self._last_ms = max(time.time_ns() // 1_000_000, self._last_ms + 1)
        name = f"{self._last_ms:013}-{secrets.token_hex(8)}.jobs"
        hidden = os.path.join(self.folder, f".{name}")
        try:
            with open(hidden, "xb") as file:
                os.fchmod(file.fileno(), 0o640)  # override the umask: the relay may be another user in the group
                file.write(text)
                file.flush()
                os.fdatasync(file.fileno())
            os.rename(hidden, os.path.join(self.folder, name))
        except BaseException:
            if os.path.exists(hidden):
                os.unlink(hidden)
            raise
        folder = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)


def dated(job: NewJob[R]) -> NewJob[R]:
    """Return the job with its delay converted to an absolute time, so that every resend describes the same job."""
    delay = job.options.delay
    if delay is None or job.options.at is not None:
        return job
    return job.with_options(delay=None, at=datetime.now(timezone.utc) + timedelta(seconds=seconds(delay, "delay")))


def line(job: NewJob[Any]) -> bytes:
    """Encode a job as a spool line. It matches the HTTP body, except that `meta` is encoded as a string."""
    body = job.body()
    if "meta" in body:
        body["meta_base64"] = base64.b64encode(to_json(body.pop("meta"))).decode()
    return to_json(body) + b"\n"
