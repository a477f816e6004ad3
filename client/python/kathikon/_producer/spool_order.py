"""Finds the jobs that must follow a spooled job. See "Keep the order" in client/writing-a-client.md."""
from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any

from .job import NewJob

SCAN_FILES = 256  # the most markers or files that one check reads
SCAN_BYTES = 1 << 20
MARK_TRIES = 8


def _marker_directory(folder: str, job: NewJob[Any]) -> str:
    queue = re.sub(r"[^A-Za-z0-9._:/-]", "", str(job.options.queue or "")) or "default"
    return os.path.join(folder, f"{queue.replace('/', '+')}.ordered")


def _plain(id: object) -> str:
    return str(id).replace("-", "").lower()


def dependencies(job: NewJob[Any]) -> set[str]:
    """Return the ids that the job depends on, in the form that `id_of()` returns."""
    return set() if job.options.after is None else {_plain(id) for id in job.body().get("after", ())}


def id_of(job: NewJob[Any]) -> str:
    """Return the job's id in lowercase and without hyphens."""
    return _plain(job.id)


def sync_directory(path: str) -> None:
    """Make a directory's entries durable."""
    directory = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def mark(folder: str, name: str, jobs: Iterable[NewJob[Any]]) -> bool:
    """Create the markers for the published file `name`, and return whether it has any."""
    directories = {_marker_directory(folder, job) for job in jobs if job.options.group_ordered}
    for directory in directories:
        for tries_left in reversed(range(MARK_TRIES)):  # another process can remove the empty directory
            try:
                with suppress(FileExistsError):
                    os.mkdir(directory)
                    os.chmod(directory, os.stat(folder).st_mode & 0o777 | 0o070)
                with suppress(FileExistsError):
                    os.close(os.open(os.path.join(directory, name), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o640))
                sync_directory(directory)
                break
            except OSError:
                if not tries_left:
                    raise
    return bool(directories)


def _is_waiting(folder: str, directory: str) -> bool:
    """Return whether a marker in `directory` may belong to an undelivered file. Removes stale markers."""
    try:
        with os.scandir(directory) as entries:
            for count, name in enumerate(entry.name for entry in entries if entry.name.endswith(".jobs")):
                if count == SCAN_FILES or os.path.lexists(os.path.join(folder, name)):
                    return True
                with suppress(OSError):
                    os.unlink(os.path.join(directory, name))
    except OSError as error:
        return not isinstance(error, FileNotFoundError)
    with suppress(OSError):
        os.rmdir(directory)
    return False


def _spooled_ids(folder: str) -> set[str] | None:
    """Return the ids of the undelivered jobs, or None if the spool is too large or unreadable."""
    ids: set[str] = set()
    size = 0
    try:
        with os.scandir(folder) as entries:
            files = (entry for entry in entries if entry.name.endswith(".jobs") and entry.name[0] != "." and entry.is_file(follow_symlinks=False))
            for count, entry in enumerate(files):
                with suppress(FileNotFoundError), open(entry.path, "rb") as file:
                    size += os.fstat(file.fileno()).st_size
                    if count >= SCAN_FILES or size > SCAN_BYTES:
                        return None
                    ids.update(_plain(id.decode()) for id in re.findall(rb'"id": *"([0-9A-Fa-f-]{32,36})"', file.read()))
    except OSError as error:
        return ids if isinstance(error, FileNotFoundError) else None
    return ids


def followers(folder: str, jobs: Sequence[NewJob[Any]]) -> set[int]:
    """Return the indexes of the jobs that must go to the spool, because they follow an undelivered job."""
    found: set[int] = set()
    waiting: dict[str, bool] = {}
    ids = _spooled_ids(folder) if any(job.options.batch is None and dependencies(job) for job in jobs) else set()
    for index, job in enumerate(jobs):
        if job.options.batch is not None:
            continue
        follows = any(ids is None or id in ids for id in dependencies(job))
        if job.options.group_ordered:
            directory = _marker_directory(folder, job)
            follows = waiting[directory] = follows or (waiting[directory] if directory in waiting else _is_waiting(folder, directory))
        if follows:
            found.add(index)
            if ids is not None:
                ids.add(id_of(job))
    return found
