"""DNS lookups that cannot block their callers.

getaddrinfo() has no timeout, so each lookup runs in a thread. A process has at most one pending lookup per address.
"""
from __future__ import annotations

import codecs
import socket
import threading
import time
from typing import Any

from .._base.process_local import ProcessLocal
from .._base.settings import Node

PATIENCE = 0.1  # seconds to wait for a lookup before using the last known addresses

# getaddrinfo() would import these codecs on first use. A child that is forked during an import waits forever for that import's lock.
codecs.lookup("idna")
codecs.lookup("punycode")

_lock = ProcessLocal(threading.RLock)  # guards _latest and its lookups' rejections
_latest: ProcessLocal[dict[Node, Lookup]] = ProcessLocal(dict)


class Lookup:
    """A lookup of a node's host name. `known` is the result of the last lookup that succeeded."""

    def __init__(self, node: Node, last: Lookup | None = None) -> None:
        self.known: list[Any] = last.known if last else []
        self.rejections: dict[Any, str] = last.rejections if last else {}  # the other cluster that each address last named
        self.confirmed: dict[Any, str] = last.confirmed if last else {}  # the rejections whose address a later lookup returned
        self.is_done = False
        self._node = node
        self._error: str | None = f"{node.host} has no address"
        self._patient_until = time.monotonic() + PATIENCE

    def run(self, flags: int = 0) -> None:
        try:
            found = socket.getaddrinfo(self._node.host, self._node.port, 0, socket.SOCK_STREAM, 0, flags)  # eventlet renames the keywords
        except (OSError, UnicodeError) as error:
            self._error = str(error)
        else:
            with _lock.get():
                self.known, self._error = found, None
                self.confirmed = {address: self.rejections[address] for address in found if address in self.rejections}
                self.rejections = dict(self.confirmed)
        finally:
            self.is_done = True

    def addresses(self, knows_cluster: bool) -> list[Any] | None:
        """Return addresses in getaddrinfo() format, or None if the caller must wait. Raises OSError if there are none.

        Another cluster may have taken over the last known addresses, so only a caller that knows its cluster's id gets them.
        """
        can_fall_back = knows_cluster and self.known
        if not self.is_done:
            return self.known if can_fall_back and time.monotonic() >= self._patient_until else None
        if self._error is not None and not can_fall_back:
            raise OSError(self._error)
        return self.known


def _is_numeric(node: Node) -> bool:
    return ":" in node.host or node.host.replace(".", "").isdigit()


def may_have_several_addresses(node: Node) -> bool:
    """Return whether the node's host is a name that has several addresses, or that has not been resolved yet.

    One IPv4 and one IPv6 address count as one, because they usually belong to the same machine.
    """
    known = last.known if (last := _latest.get().get(node)) else []
    return not _is_numeric(node) and (not known or len(set(known)) > len({family for family, *_ in known}))


def confirm_rejection(node: Node, address: Any, cluster: str) -> bool:
    """Record that another cluster responded at the address, and return whether the node's host really leads there.

    The address may be outdated, so a lookup must have returned it again since it first named that cluster.
    """
    with _lock.get():
        if (lookup := _latest.get().get(node)) is None:
            return _is_numeric(node)
        lookup.rejections[address] = cluster
        return lookup.confirmed.get(address) == cluster


def look_up(node: Node) -> Lookup:
    """Return the pending lookup of the node's host name, or start a new lookup."""
    if _is_numeric(node):
        lookup = Lookup(node)
        lookup.run(socket.AI_NUMERICHOST)
        return lookup
    with _lock.get():
        last = _latest.get().get(node)
        if last is not None and not last.is_done:
            return last
        lookup = Lookup(node, last)
        try:
            threading.Thread(target=lookup.run, name="kathikon lookup", daemon=True).start()
        except RuntimeError:  # the interpreter is exiting, or has no thread to spare
            lookup.run()
        _latest.get()[node] = lookup  # only now, because a signal handler's exception can prevent the start
        return lookup
