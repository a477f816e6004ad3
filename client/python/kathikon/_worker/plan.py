"""Divides a worker's queues into pools, by client and by concurrency limit."""
from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from .._base.logs import warn_once
from .._producer.client import Client
from .._producer.task import tasks
from .._transport.routing import Origin, addresses, origin, task_clients

CONCURRENCY = 4
POOLS_MAX = 64


class PoolPlan(NamedTuple):
    client: Client
    origin: Origin
    queues: list[str]  # with their weights
    concurrency: int
    optional: list[str]  # the queues that the pool skips if its client may not claim from them
    exclusive: list[str]  # the queues that only one of several equivalent clients serves


def check_count(option: str, number: object, least: int = 1) -> None:
    if not isinstance(number, int):
        raise TypeError(f"{option} must be an integer, not {number!r}")
    if number < least:
        raise ValueError(f"{option} must be at least {least}, not {number}")


def spans_clusters(plans: list[PoolPlan]) -> bool:
    """Return whether the pools serve several clusters."""
    return not all(plans[0].origin.includes(plan.client.transport) for plan in plans)


def plan_pools(own: Client, queues: list[str], is_discovered: bool, concurrency: int | Mapping[str, int]) -> list[PoolPlan]:
    """Return the pools of a worker whose client is `own`. Raises TypeError or ValueError if the concurrency is invalid."""
    limits, shared = (concurrency, CONCURRENCY) if isinstance(concurrency, Mapping) else ({}, concurrency)
    check_count("concurrency", shared)
    entries = [(entry.partition("=")[0], entry) for entry in queues]
    for name, limit in limits.items():
        if not isinstance(name, str) or not name or "=" in name:
            raise ValueError(f"concurrency: {name!r} is not a queue name")
        check_count(f"the concurrency of queue {name}", limit)
        if name not in dict(entries):
            if not is_discovered:
                warn_once(f'concurrency names the queue "{name}", but the worker serves only {", ".join(queues)}')
                continue
            warn_once(f'concurrency names the queue "{name}", which no task names; check its spelling, or list it in queues')
            entries.append((name, name))
    served = _clients_of(set(dict(entries)), own)
    elsewhere = [client for client in served if not _share_node(client, own)]
    pools: dict[tuple[Client, str], PoolPlan] = {}  # the name is empty for a client's shared pool
    for name, entry in entries:
        users = _clients_of({name}, own)
        if not users:
            _warn_of_unserved(name, [own, *served])
        is_exclusive = name in limits or not users
        clients = users or [own, *elsewhere]  # any served task can have jobs in a queue that no task names
        for client in _distinct(clients) if is_exclusive else dict.fromkeys(clients):
            key = client, name if name in limits else ""
            if key not in pools:
                pools[key] = PoolPlan(client, origin(client.transport), [], limits.get(name, shared), [], [])
            pools[key].queues.append(entry)
            if is_exclusive:
                pools[key].exclusive.append(name)
            if not users and client is not own:
                pools[key].optional.append(name)
    if (needed := sum(len(pool.queues) > len(pool.optional) for pool in pools.values())) > POOLS_MAX:
        raise ValueError(f"the worker needs {needed} pools, and the limit is {POOLS_MAX}; use fewer clients or per-queue limits")
    # An f-string would give the name of an enum member instead of its value.
    return [pool._replace(queues=[queue + "=1" for queue in pool.queues]) if is_discovered and pool.queues[1:] else pool for pool in pools.values()]


def _clients_of(queues: set[str], own: Client) -> list[Client]:
    """Return the clients of the tasks that name any of the queues."""
    return [task_clients.get(task.name, own) for task in tasks.values() if not queues.isdisjoint(task._queues)]


def _warn_of_unserved(queue: str, served: list[Client]) -> None:
    for client in dict.fromkeys(task_clients.values()):
        if not any(_share_node(client, other) for other in served):
            warn_once(f'not serving the queue "{queue}" at {addresses(client.transport)[0]}; '
                      "if its jobs are on that cluster, give the worker that cluster's client")


def _share_node(one: Client, other: Client) -> bool:
    return not set(one.transport.settings.nodes).isdisjoint(other.transport.settings.nodes)


def is_equivalent(one: Client, other: Client) -> bool:
    """Return whether two clients are known to reach the same cluster with the same credentials."""
    first, second = one.transport.settings, other.transport.settings
    is_one_cluster = _share_node(one, other) or (first.cluster.id is not None and first.cluster.id == second.cluster.id)
    return is_one_cluster and (first.files, vars(first.secret)) == (second.files, vars(second.secret))


def _distinct(clients: list[Client]) -> list[Client]:
    """Return the clients without equivalent ones, which would double a queue's concurrency. Prefer those with more addresses."""
    ranked = sorted(dict.fromkeys(clients), key=lambda client: -len(client.transport.settings.nodes))
    return [client for index, client in enumerate(ranked) if not any(is_equivalent(client, other) for other in ranked[:index])]
