"""The settings with which a worker opens its sessions."""
from __future__ import annotations

import os

from .._base.process_local import ProcessLocal
from .._base.settings import environment_ms

TTL_MS, TTL_MS_MIN, TTL_MS_MAX = 60_000, 2000, 86_400_000  # the cluster's default and limits

# Identifies this process, because containers can share a host name and a pid. The id is never zero.
process_header = ProcessLocal(lambda: {"Kathikon-Process": f"{int.from_bytes(os.urandom(8), 'big') or 1:016x}"})


def ttl_ms() -> int:
    """Return the lifetime of a session. Raises ValueError if KATHIKON_SESSION_TTL_MS is invalid."""
    return environment_ms("KATHIKON_SESSION_TTL_MS", TTL_MS, TTL_MS_MIN, TTL_MS_MAX)
