"""The faults. Each is a generator that prepares, yields the function that strikes, and then completes and ends the fault.

The proxy calls the yielded function in the middle of a request. A sleep sets how long a fault lasts, and no check depends on it.
"""
import contextlib
import os
import signal
import time

import api
import slow_disks
from api import NODES
from producers import Http
from user import User
from waiting import spawn


def crash(run, nodes, hang_s, down_s):
    yield lambda: run.cluster.signal(nodes, signal.SIGSTOP)
    time.sleep(hang_s)
    run.cluster.kill(nodes)
    start = run.cluster.now_ms()
    time.sleep(down_s)
    if nodes == NODES:
        run.history.outages.append([start, run.cluster.now_ms()])
    run.cluster.start()


def kill_leader(run):
    return crash(run, [run.cluster.leader()], run.random.choice([0, 0.3, 0.8]), run.random.random())


def kill_follower(run):
    return crash(run, [run.cluster.leader() % 3 + 1], 0, 2 * run.random.random())


def kill_majority(run):
    leader = run.cluster.leader()
    return crash(run, [leader, leader % 3 + 1], 0, run.random.uniform(1, 5))


def kill_all(run):
    user = User(run)  # The worker abandons this job, so that a lease spans the outage.
    user.offer([user.job("bulk", args={"failures": 1}, lease_ms=2000)])
    return crash(run, NODES, 0, run.random.uniform(0.5, 3))


def lose_disk(run):
    node = run.random.choice(NODES)
    yield lambda: run.cluster.signal([node], signal.SIGSTOP)
    run.cluster.kill([node])
    run.cluster.erase(node)
    run.cluster.start()
    api.cli("cluster", "replace", str(node))  # This is the only fault that needs an operator.


def transfer_leadership(run):
    port = api.HTTP + run.cluster.leader()

    def transfer():
        api.request("POST", "/v1/cluster/transfer?timeout_ms=2000", {}, port=port)

    yield transfer
    for _ in range(3):
        time.sleep(run.random.random() / 5)
        transfer()


def lose_responses(run):
    loss = run.random.choice([0.1, 0.3, 1])
    yield lambda: setattr(run.network, "loss", loss)
    time.sleep(0.3 / loss)
    run.network.loss = 0


def kill_agent(run):
    agent = run.random.choice(run.agents)
    yield lambda: agent.process.send_signal(signal.SIGSTOP)
    agent.restart()


def fill_disks(run):
    """Another program takes all free space for a while."""
    files = [run.cluster.disk(node) / "other-data" for node in run.random.choice([NODES, [run.cluster.leader()]])]
    run.history.may_evict = True

    def fill():
        for path in files:
            with open(path, "wb") as file:
                for piece in 1 << 22, 1 << 12:
                    with contextlib.suppress(OSError):
                        while True:
                            os.posix_fallocate(file.fileno(), path.stat().st_size, piece)

    start = run.cluster.now_ms()
    yield fill
    time.sleep(run.random.uniform(1, 5))
    for path in files:
        path.unlink()
    user = User(run)
    user.send([user.job()])
    run.history.full_disks.append([start, run.cluster.now_ms()])


def flood(run):
    """Producers send large jobs much faster than the disks can store them. In half of the floods, the leader also dies."""
    def produce(user):
        user.producer = Http()
        job = user.job("bulk", size=user.random.choice([30_000, 400_000, 400_000]), args={"failures": 0})
        for _ in range(2):  # A repeated enqueue loads the log, but does not fill the cluster.
            user.send([job])

    users, tasks, victims = [User(run) for _ in range(20)], [], run.random.choice([[], [run.cluster.leader()]])

    def begin():
        slow_disks.limit(run.directory, 4)
        tasks.extend(spawn(produce, user) for user in users)

    yield begin
    time.sleep(run.random.uniform(1, 2))
    run.cluster.kill(victims)
    time.sleep(run.random.uniform(1, 3))
    slow_disks.limit(run.directory, 0)
    run.cluster.start()
    for task in tasks:
        task.result()


FAILOVERS = [kill_leader, kill_leader, kill_follower, kill_majority, transfer_leadership, lose_responses, lose_responses]
ALL = FAILOVERS + [kill_all, lose_disk, kill_agent, fill_disks, flood]

# What a fault can wait for in the traffic from clients.
MOMENTS = {
    "a large request": lambda data: len(data) > 30_000,
    "an enqueue": lambda data: b'"worker"' in data or b"SendMessage" in data,
    "a worker's report": lambda data: b'"token"' in data,
    "a step or bulk action": lambda data: b'"checkpoint"' in data or b'"where"' in data,
    "any request": lambda data: True,
}
