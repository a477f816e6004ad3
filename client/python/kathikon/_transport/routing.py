"""Keeps each job and each lease in its own cluster. Two clients lead to the same cluster if they share a node address."""
from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import WeakKeyDictionary

from .._base.arguments import wrong_type
from .._base.secret import Secret
from .._base.settings import Cluster, Settings, parse_url
from ..errors import Invalid

if TYPE_CHECKING:
    from .._producer.client import Client
    from .._producer.job import NewJob
    from .transport import Transport

TEST_URLS = "_KATHIKON_TEST_URLS"  # lists the running test clusters, innermost last; handler processes inherit it

task_clients: dict[str, Client] = {}  # by task name, for the tasks that name a client
_own_settings: WeakKeyDictionary[Transport, Settings] = WeakKeyDictionary()  # of the tasks' clients that a test has redirected


def redirected(settings: Settings, url: str) -> Settings:
    return replace(settings, nodes=parse_url(url), secret=Secret(), cluster=Cluster())


def follow_test_cluster() -> None:
    """Point the tasks' clients that have a URL to the running test cluster, or back to their own if there is none.

    A client that was given a test cluster's URL keeps it, so that a test can use several clusters.
    """
    urls = os.environ.get(TEST_URLS, "").split()
    for client in list(task_clients.values()) if urls else ():
        if client.transport.settings.named:
            _own_settings.setdefault(client.transport, client.transport.settings)
    tested = {node for url in urls for node in parse_url(url)}
    for transport, own in list(_own_settings.items()):
        transport.settings = redirected(own, urls[-1]) if urls and tested.isdisjoint(own.nodes) else own


def addresses(transport: Transport) -> list[str]:
    return [str(node) for node in transport.settings.nodes]


def _reaches(transport: Transport, nodes: Sequence[str]) -> bool:
    return any(address in nodes for address in addresses(transport))


def checked(transport: Transport, job: NewJob[Any], argument: str = "job") -> NewJob[Any]:
    """Return the job. Raises Invalid if its task belongs to another cluster, because no worker would claim the job."""
    if not hasattr(job, "body") and not hasattr(job, "later"):
        raise wrong_type(argument, "a NewJob, such as send_mail.job(...)", job, AttributeError)
    owner = task_clients.get(job.worker) if task_clients else None
    if owner is not None and owner.transport is not transport and not _reaches(transport, addresses(owner.transport)):
        raise Invalid(f"task {job.worker} belongs to the cluster at {addresses(owner.transport)[0]}, not {addresses(transport)[0]}; "
                      "use the client that the task names", field="client")
    return job


class Origin(NamedTuple):
    """The cluster that a running job came from: either the one with these nodes, or the one that no task names."""

    nodes: Sequence[str] = ()
    is_named: bool = False

    def includes(self, transport: Transport) -> bool:
        return _reaches(transport, self.nodes) == self.is_named


def origin(transport: Transport) -> Origin:
    """Return the origin of the jobs that a worker claims through this transport."""
    named = sorted({address for client in task_clients.values() for address in addresses(client.transport)})
    return Origin(addresses(transport), True) if _reaches(transport, named) else Origin(named)
