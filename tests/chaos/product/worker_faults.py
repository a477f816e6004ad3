"""The faults of workers. Each function strikes busy workers, and returns when the fault is over."""
from __future__ import annotations

import contextlib
import os
import signal
import threading
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from api import NODES
from scheduler import family, parents, read_proc, status_of
from waiting import HANG_S, wait_for

if TYPE_CHECKING:
    from fleet import Fleet, PushWorker, Worker

ERLANG_HELPERS = ("erl_child_setup", "inet_gethost")  # These processes are parts of the Erlang VM.


def send_signal(pids: list[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def poison(worker: Worker) -> None:
    """One job among the others crashes its process in every attempt."""
    starts = len(worker.host.pids)
    job = worker.job(worker.random.choice([0, 2]), crashes=True, max_attempts=3)
    worker.user.send([*worker.backlog(), job, *worker.backlog()])
    worker.wait_for("crash", lambda: len(worker.host.pids) > starts or worker.has_finished(job))
    worker.trickle(4)


def freeze(worker: Worker) -> None:
    """Suspends the worker, as a debugger does, or all its processes, as a paused container does."""
    pids = family(worker.agent.process.pid, worker.random.choice([{}, parents()]))
    with worker.period("signal"):
        send_signal(pids[:1], signal.SIGSTOP)
        wait_for("the worker to freeze", lambda: status_of(pids[0])[0] in "TZ")
        send_signal(pids[1:], signal.SIGSTOP)
        with worker.period("frozen"):
            worker.trickle(worker.random.choice([1, 5, 6]))
        send_signal(pids, signal.SIGCONT)
    worker.trickle(2)


def terminate(worker: Worker) -> None:
    worker.user.send(worker.backlog())
    with worker.period("shutdown"):
        worker.agent.process.terminate()
        worker.agent.process.wait(HANG_S)
    worker.agent.start()


def kill_watchdog(worker: Worker) -> None:
    root, parent_of = worker.agent.process.pid, parents()
    helpers = [pid for pid in family(root, parent_of) if read_proc(f"{pid}/comm").strip() in ERLANG_HELPERS]
    with worker.period("signal"):
        send_signal([pid for pid, parent in parent_of.items() if parent in (root, *helpers) and pid not in helpers], signal.SIGKILL)
    worker.trickle(4)


def kill_process(worker: Worker) -> None:
    with worker.period("death"):
        worker.agent.process.kill()
        worker.agent.process.wait()


def kill_machine(worker: Worker) -> None:
    """Kills the worker together with its watchdog, so that its leases must expire."""
    pids = family(worker.agent.process.pid, parents())
    with worker.period("death"):
        send_signal(pids, signal.SIGSTOP)
        send_signal(pids, signal.SIGKILL)
        worker.agent.process.wait()


def disturb(worker: Worker, seconds: float, passes: Callable[[bool, threading.Event], bool]) -> None:
    """Calls passes(is_request, healed) for each piece of the worker's traffic. See Link.passes."""
    healed = threading.Event()
    with worker.period("network"):
        worker.link.passes = lambda is_request: healed.is_set() or passes(is_request, healed)
        worker.trickle(seconds)
        healed.set()
    worker.trickle(2)


def partition(worker: Worker) -> None:
    """No traffic passes. TCP delivers all of it afterward."""
    disturb(worker, worker.random.choice([3, 8, 9, 11]), lambda _, healed: healed.wait())


def delay_traffic(worker: Worker) -> None:
    seconds, direction = worker.random.choice([0.5, 1.5, 2.6]), worker.random.random() < 0.3
    disturb(worker, 6, lambda is_request, healed: is_request != direction or healed.wait(seconds) or True)


def drop_traffic(worker: Worker) -> None:
    """Requests or responses vanish, and their connections stay silent."""
    direction = worker.random.random() < 0.5
    disturb(worker, worker.random.choice([3, 8]), lambda is_request, healed: is_request != direction or not healed.wait())


def stall_requests(worker: Worker) -> None:
    """A proxy stalls with two requests, and delivers them long after the worker has repeated them."""
    stalls = threading.Semaphore(2)
    disturb(worker, 7, lambda is_request, healed: not (is_request and stalls.acquire(blocking=False)) or healed.wait())


def sit_out_outage(worker: PushWorker, begin: Callable[[], object]) -> None:
    """Begins an outage of the endpoint, enqueues jobs that have no spare attempt, and waits until the worker has noticed the outage."""
    log = worker.agent.directory / "push.log"
    size = len(log.read_text())
    with worker.period("outage", "endpoint"):
        begin()
        worker.hold.unlink()
        worker.user.send([worker.job(0, max_attempts=1) for _ in range(20)])
        wait_for("the worker to log the outage", lambda: "endpoint is down" in log.read_text()[size:])
        time.sleep(worker.random.choice([1, 2, 5]))


def kill_endpoint(worker: PushWorker) -> None:
    sit_out_outage(worker, worker.host.kill)
    worker.host.start()


def reject_requests(worker: PushWorker) -> None:
    """A deployment has the wrong secret or path or cannot start, or a proxy has no backend."""
    status = worker.host.directory / "status"
    sit_out_outage(worker, lambda: status.write_text(worker.random.choice(["401", "404", "500", "502", "503"])))
    status.unlink()


def kill_fleet(fleet: Fleet) -> None:
    fleet.each(lambda worker: worker.user.send(worker.backlog()))
    fleet.each(fleet.run.random.choice([kill_process, kill_process, kill_machine]))
    fleet.each(lambda worker: worker.agent.start())


def pause_cluster(fleet: Fleet) -> None:
    """The cluster is unavailable for longer than most leases."""
    cluster = fleet.run.cluster
    start = cluster.now_ms()
    cluster.signal(NODES, signal.SIGSTOP)
    time.sleep(fleet.run.random.choice([5, 11]))
    cluster.signal(NODES, signal.SIGCONT)
    cluster.wait_ready()
    fleet.run.history.troubles.append(["cluster", "outage", start, cluster.now_ms()])


OF_ONE = [poison, poison, partition, partition, freeze, terminate, kill_watchdog, delay_traffic, drop_traffic, stall_requests]
OF_ENDPOINT = [kill_endpoint, reject_requests]
OF_ALL = [kill_fleet, pause_cluster]
