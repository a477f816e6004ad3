"""Keeps each job and each lease in its own cluster. Two clients lead to the same cluster if they share a node address."""
from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from .errors import Invalid

if TYPE_CHECKING:
    from .client import Client
    from .job import NewJob
    from .transport import Transport

task_clients: dict[str, Client] = {}  # by task name, for the tasks that name a client


def addresses(transport: Transport) -> list[str]:
    return [str(node) for node in transport.settings.nodes]


def _reaches(transport: Transport, nodes: Sequence[str]) -> bool:
    return any(address in nodes for address in addresses(transport))


def checked(transport: Transport, job: NewJob[Any]) -> NewJob[Any]:
    """Return the job. Raises Invalid if its task belongs to another cluster, because no worker would claim the job."""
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
