"""What a program can ask of the cluster."""
from __future__ import annotations

import functools
import logging
import os
import time
from collections.abc import Iterable, Iterator, Mapping
from datetime import timedelta
from types import TracebackType
from typing import Any, TypeVar
from urllib.parse import quote

from . import errors, trace
from .http1 import Way, now
from .job import Job, Made, NewJob, new_id
from .results import Results, members, payload
from .settings import seconds, settings
from .spool import Spool, dated
from .transport import Transport, to_json

log = logging.getLogger("kathikon")
R = TypeVar("R")
GROUP = 1000  # jobs of a request
GROUP_BYTES = 4 << 20
LINES = {"Content-Type": "application/x-ndjson"}
ENDED = {"completed", "cancelled", "discarded", "succeeded", "failed"}  # jobs and batches
WAIT = 30.0  # so long an answer may wait; proxies bear that
TRY = 1.0  # while no node answers a client with a spool: between two tries, and for each of them


class Client:
    """The way to the cluster. Any number of threads may share a client, and a forked process may go on with its parent's.

    url: the HTTP addresses of the nodes, such as `http://queue1:7680,http://queue2:7680`. timeout: no call takes longer than this; 10 s.
    token, or token_file: your token, if the cluster has users. tls_ca, tls_cert, tls_key: files in PEM. What is not given comes from the
    environment: KATHIKON_URL, else KATHIKON_NODES; KATHIKON_TIMEOUT; KATHIKON_TOKEN, else KATHIKON_TOKEN_FILE; KATHIKON_TLS_CA, _CERT
    and _KEY.

    spool: a folder of `kathikon relay --spool`; KATHIKON_SPOOL. If no node can be reached, or the cluster takes no new jobs, jobs are written there, and
    calls return. Jobs of a batch are not.
    """

    def __init__(
        self,
        url: str | None = None,
        *,
        timeout: float | timedelta | None = None,
        token: str | None = None,
        token_file: str | None = None,
        tls_ca: str | None = None,
        tls_cert: str | None = None,
        tls_key: str | None = None,
        spool: str | None = None,
    ) -> None:
        self._traces_from = 0.0
        spool = spool or os.environ.get("KATHIKON_SPOOL")
        self._spool = Spool(spool) if spool else None
        self._away_until = 0.0  # no node has answered, and none is asked before; 0: one has
        self.transport = Transport(settings(url, timeout, tls_ca, tls_cert, tls_key, token, token_file))

    def close(self) -> None:
        """Closes the connections that are kept. At the end of a `with` or `async with` block that happens by itself."""
        self.transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def enqueue(self, job: NewJob[R]) -> Job[R]:
        """Stores a job. When this returns, the job is on the disks of most nodes. The same job sent again makes no second one."""
        return now(self._enqueue(self.transport.blocking, job))

    async def enqueue_async(self, job: NewJob[R]) -> Job[R]:
        """The same in async code. It can be cancelled; then the job may have been stored."""
        return await self._enqueue(await self.transport.streams(), job)

    async def _enqueue(self, way: Way, job: NewJob[R]) -> Job[R]:
        if self._spool is not None:
            job = dated(job)
        if self._rests() and await way.aside(self._spooled, [job]):
            return Job(job.id, "", "spooled", self)
        try:
            answer = await self._store(way, job)
        except errors.Conflict as error:
            if error.type != "duplicate" or error.holder is None:
                raise
            return Job(error.holder, "", "duplicate", self)
        except (errors.Unavailable, errors.OutcomeUnknown) as error:
            if self._spool is not None and await way.aside(self._spooled, [job], error):
                return Job(job.id, "", "spooled", self)
            if isinstance(error, errors.OutcomeUnknown):
                error.job = job
            raise
        self._away_until = 0.0
        return Job(answer["id"], answer["state"], answer["outcome"], self)

    def _rests(self) -> bool:
        """Whether no node answered a moment ago: then the spool is enough."""
        return time.monotonic() < self._away_until

    def _try_time(self) -> float | None:
        """How long a try may take. While no node answers, one call a second tries, and not for long; the others rest meanwhile."""
        if not self._away_until:
            return None
        self._away_until = time.monotonic() + 2 * TRY
        return TRY

    def _spooled(self, jobs: list[NewJob[Any]], error: errors.Error | None = None) -> bool:
        """Writes jobs to the spool, if there is one that takes them. A batch may have ended when the relay comes."""
        if self._spool is None or any(job.options.batch is not None for job in jobs):
            return False
        if error is not None:
            self._away_until = 0.0 if isinstance(error, errors.Full) else time.monotonic() + TRY  # who is full has answered
        try:
            self._spool.write(jobs)
        except OSError as trouble:
            log.warning("cannot spool %d jobs: %s", len(jobs), trouble)
            return False
        return True

    async def _store(self, way: Way, job: NewJob[Any]) -> Any:
        sender, timeout = self._sender(), self._try_time()
        if sender is not None:
            try:
                return await self.transport.ask(way, "POST", "/v1/jobs", {**job.body(), "trace": sender}, timeout=timeout)
            except errors.Invalid as error:
                if not self._refuses_traces(str(error)):
                    raise
        return await self.transport.ask(way, "POST", "/v1/jobs", job.body(), timeout=timeout)

    def _sender(self) -> str | None:
        """What jobs say of the span in which they are sent. Nodes of 0.2 and before refuse that; then none says it for a minute."""
        return trace.here() if time.monotonic() >= self._traces_from else None

    def _refuses_traces(self, why: str) -> bool:
        refuses = why.startswith("trace: ")
        if refuses:
            self._traces_from = time.monotonic() + 60
        return refuses

    def enqueue_many(self, jobs: Iterable[NewJob[Any]]) -> Made:
        """Stores any number of jobs, 1,000 with each request. If the cluster refuses a job, it stores the others of that request all the
        same; then this raises an error that names the job, and sends no further requests."""
        new = exists = spooled = 0
        duplicates: dict[str, str] = {}
        for group, body in _groups(jobs if self._spool is None else map(dated, jobs), self._sender()):
            if self._rests() and self._spooled(group):
                spooled += len(group)
                continue
            try:
                answer = self.transport.call("POST", "/v1/jobs", body, headers=LINES, timeout=self._try_time())
                if any(self._refuses_traces(problem["detail"]) for problem in answer["errors"]):
                    answer = self.transport.call("POST", "/v1/jobs", b"\n".join(to_json(job.body()) for job in group), headers=LINES)
            except (errors.Unavailable, errors.OutcomeUnknown) as error:
                if self._spooled(group, error):
                    spooled += len(group)
                    continue
                if isinstance(error, errors.OutcomeUnknown):
                    error.job = group
                raise
            self._away_until = 0.0
            new += answer["new"]
            exists += answer["exists"]
            for problem in answer["errors"]:
                job = group[problem["line"] - 1]
                refusal = errors.from_answer(problem["status"], problem)
                if isinstance(refusal, errors.Full) and self._spooled([job], refusal):
                    spooled += 1
                    continue
                if not isinstance(refusal, errors.Conflict) or refusal.type != "duplicate" or refusal.holder is None:
                    refusal.args = (f"job {job.id} ({job.worker}): {refusal}",)
                    raise refusal
                duplicates[job.id] = refusal.holder
        return Made(new, exists, duplicates, spooled)

    def get(self, id: str) -> dict[str, Any]:
        """Everything that the cluster knows about a job."""
        job: dict[str, Any] = self.request("GET", f"/v1/jobs/{quote(id, '')}")
        return job

    def result(self, id: str, timeout: float | timedelta | None = None, *, coming: bool = False) -> Any:
        """Waits until a job has ended, and returns what its handler returned. Without a `timeout` it waits for as long as that takes.
        coming: the job is on its way from a spool, so wait also while the cluster does not have it."""
        return now(self._result(self.transport.blocking, id, timeout, coming))

    async def result_async(self, id: str, timeout: float | timedelta | None = None, *, coming: bool = False) -> Any:
        return await self._result(await self.transport.streams(), id, timeout, coming)

    async def _result(self, way: Way, id: str, timeout: float | timedelta | None, coming: bool) -> Any:
        path = f"/v1/jobs/{quote(id, '')}"
        until = None if timeout is None else time.monotonic() + seconds(timeout, "timeout")
        while coming:
            try:
                await self.transport.ask(way, "GET", path)
                coming = False
            except (errors.NotFound, errors.Unavailable) as error:
                if until is not None and time.monotonic() >= until:
                    raise TimeoutError(f"job {id} has not reached the cluster yet: {error}") from None
                await way.pause(TRY if until is None else max(0.0, min(TRY, until - time.monotonic())))
        job = await self._when_ended(way, path, None if until is None else max(0.0, until - time.monotonic()))
        if job["state"] == "completed":
            return payload(job, "result")
        if job["state"] not in ENDED:
            raise TimeoutError(f"job {id} has not finished yet: it is {job['state']}")
        last = job["errors"][-1]["reason"] if job["errors"] else "no error was reported"
        raise errors.JobFailed(f"job {id} was {job['state']}: {last}", job)

    async def _when_ended(self, way: Way, path: str, timeout: float | timedelta | None) -> dict[str, Any]:
        """A job or a batch once it has ended, or as it is when the time is over."""
        until = None if timeout is None else time.monotonic() + seconds(timeout, "timeout")
        while True:
            wait = WAIT if until is None else min(WAIT, max(0.0, until - time.monotonic()))
            found: dict[str, Any] = await self.transport.ask(way, "GET", path, wait=wait)
            if found["state"] in ENDED or (until is not None and time.monotonic() >= until):
                return found

    def cancel(self, id: str) -> None:
        """Cancels a job. A running job is asked to stop. If the job has ended already, it stays as it is, and this raises Conflict."""
        self.request("POST", f"/v1/jobs/{quote(id, '')}/cancel", {"request": True})

    def retry(self, id: str) -> None:
        """Runs a job again, now, that failed or was cancelled."""
        self.request("POST", f"/v1/jobs/{quote(id, '')}/retry")

    def delete(self, id: str) -> None:
        """Removes a job that has ended."""
        try:
            self.request("DELETE", f"/v1/jobs/{quote(id, '')}")
        except errors.NotFound:
            pass  # as good, and what a second try finds

    def schedule(self, name: str, cron: str, job: NewJob[Any], *, zone: str = "", missed: str = "", skip_overlap: bool = False) -> None:
        """Has the cluster make such a job by the calendar: "0 6 * * *" in "Asia/Tokyo". An existing schedule of this name is changed."""
        wanted = {"cron": cron, "zone": zone, "missed": missed, "skip_overlap": skip_overlap}
        self.request("PUT", f"/v1/schedules/{quote(name, '')}", {**{k: v for k, v in wanted.items() if v}, "job": job.later()})

    def batch(self, then: NewJob[Any] | None = None, *, when: str | None = None, if_failed: str | None = None,
              note: str | None = None) -> Batch:
        """Opens a group of jobs. The job in `then` runs when all of them have ended, also if some failed or were cancelled,
        unless you say when="succeeded" (only if all were completed) or when="failed" (only if not all were).

            with client.batch(then=publish.job()) as batch:
                batch.enqueue_many(resize.job(path) for path in paths)

        If the block raises an exception, the jobs of the group are cancelled, and the job in `then` does not run.

        With if_failed="wait" (feature level 3) the batch does not end while jobs that failed can still be retried: it succeeds when they
        are mended, and fails when they are removed.
        """
        return Batch(self, then, {"when": when, "if_failed": if_failed, "note": note})

    def request(self, method: str, path: str, body: Any = None, query: Mapping[str, Any] | None = None) -> Any:
        """Calls any other route of the API (each node lists them under `/openapi.yaml`), with the same deadline, tries and errors. The
        segments of `path` have to be quoted."""
        headers = {"Idempotency-Key": new_id()} if method == "POST" else None
        return self.transport.call(method, path, body, query=query, headers=headers)


class Batch:
    """An open batch. A `with` block closes the batch at its end, and cancels it if the block raises an exception."""

    def __init__(self, client: Client, then: NewJob[Any] | None, options: Mapping[str, str | None]) -> None:
        self.id = new_id()
        self._client = client
        wanted = {"id": self.id, **options, "job": None if then is None else then.later()}
        client.transport.call("POST", "/v1/batches", {key: value for key, value in wanted.items() if value is not None})

    def enqueue(self, job: NewJob[R]) -> Job[R]:
        return self._client.enqueue(self._own(job))

    def enqueue_many(self, jobs: Iterable[NewJob[Any]]) -> Made:
        return self._client.enqueue_many(self._own(job) for job in jobs)

    def close(self) -> None:
        """Lets no more jobs join. The batch ends when all its jobs have ended."""
        self._client.transport.call("POST", f"/v1/batches/{self.id}/close")

    def cancel(self) -> None:
        """Cancels the jobs of the batch that have not ended, and asks running ones to stop. The job in `then` does not run."""
        self._client.transport.call("POST", f"/v1/batches/{self.id}/cancel")

    def wait(self, timeout: float | timedelta | None = None) -> dict[str, Any]:
        """Waits until the batch is closed and all its jobs have ended. Returns its `state`, which is "succeeded" or "failed", and how many of
        its `members` were `completed`, `cancelled` and `discarded`. Raises TimeoutError if it has not ended after `timeout`."""
        return now(self._wait(self._client.transport.blocking, timeout))

    async def wait_async(self, timeout: float | timedelta | None = None) -> dict[str, Any]:
        return await self._wait(await self._client.transport.streams(), timeout)

    async def _wait(self, way: Way, timeout: float | timedelta | None) -> dict[str, Any]:
        found = await self._client._when_ended(way, f"/v1/batches/{self.id}", timeout)
        if found["state"] not in ENDED:
            raise TimeoutError(f"batch {self.id} has not finished yet: it is {found['state']}, and {found['completed']} of {found['members']} jobs "
                               "are completed")
        return found

    def results(self, partial: bool = False) -> Results:
        """What became of the jobs of the batch, as far as they are. If some are missing, iterating raises ResultsGone, unless `partial` is
        true."""
        pages = members(self._client.transport, self.id)
        return Results(pages, now(pages(False, None)), partial)

    async def results_async(self, partial: bool = False) -> Results:
        pages = members(self._client.transport, self.id)
        return Results(pages, await pages(True, None), partial)

    def _own(self, job: NewJob[R]) -> NewJob[R]:
        return job.with_options(batch=self.id)

    def __enter__(self) -> Batch:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if kind is None:
            self.close()
            return
        try:
            self.cancel()
        except errors.Error as trouble:  # what the block raised says more
            log.warning("cannot cancel batch %s, so it stays open: %s", self.id, trouble)


def _groups(jobs: Iterable[NewJob[Any]], sender: str | None) -> Iterator[tuple[list[NewJob[Any]], bytes]]:
    """Jobs and their lines, as much as goes into a request. They are kept until it is answered: a generator cannot be read twice."""
    group: list[NewJob[Any]] = []
    lines: list[bytes] = []
    size = 0
    for job in jobs:
        line = to_json(job.body() if sender is None else {**job.body(), "trace": sender})
        if len(group) == GROUP or (group and size + len(line) > GROUP_BYTES):
            yield group, b"\n".join(lines)
            group, lines, size = [], [], 0
        group.append(job)
        lines.append(line)
        size += len(line) + 1
    if group:
        yield group, b"\n".join(lines)


@functools.cache
def default() -> Client:
    """The client that the environment describes, for all tasks of the program."""
    return Client()
