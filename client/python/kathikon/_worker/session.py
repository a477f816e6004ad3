"""The settings of a worker's sessions."""
from __future__ import annotations

import os

from .._base.process_local import ProcessLocal
from .._base.settings import environment_ms

TTL_MS, TTL_MS_MIN, TTL_MS_MAX = 60_000, 2000, 86_400_000  # the cluster's default and limits
DEPLOY_WAIT_MS, DEPLOY_WAIT_MS_MAX = 600_000, 86_400_000

# Identifies this process, because containers can share a host name and a pid. The id is never zero.
process_header = ProcessLocal(lambda: {"Kathikon-Process": f"{int.from_bytes(os.urandom(8), 'big') or 1:016x}"})


def ttl_ms() -> int:
    """Return the lifetime of a session. Raises ValueError if KATHIKON_SESSION_TTL_MS is invalid."""
    return environment_ms("KATHIKON_SESSION_TTL_MS", TTL_MS, TTL_MS_MIN, TTL_MS_MAX)


def deploy_wait() -> float:
    """Return the seconds after which unfit arguments start to fail. Raises ValueError if KATHIKON_DEPLOY_WAIT_MS is invalid."""
    return environment_ms("KATHIKON_DEPLOY_WAIT_MS", DEPLOY_WAIT_MS, 0, DEPLOY_WAIT_MS_MAX) / 1000
