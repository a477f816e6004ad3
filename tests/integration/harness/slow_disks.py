"""Slows the nodes' disks, through tests/chaos/shim.so."""
import struct
from pathlib import Path

from harness import BUILD, Cluster

_SYNC_US_OFFSET, _MB_PER_S_OFFSET = 12, 48  # Of sync_us and disk_mb_per_s in struct shim_control, in tests/chaos/shim/control.h.


def preload(nodes: Cluster) -> None:
    """Prepares a cluster that has not started yet."""
    shim, control = nodes.directory / "shim.so", nodes.directory / "control"
    shim.symlink_to((BUILD / "tests/chaos/shim.so").resolve(strict=True))  # LD_PRELOAD cannot contain a space, but the build's path can.
    control.write_bytes(bytes(4096))
    for node in nodes:
        node.environment.update(LD_PRELOAD=shim, KTH_CHAOS_SHIM=control)


def limit(directory: Path, mb_per_s: int) -> None:
    """Sets the bandwidth of each node of the cluster in `directory`. 0 removes the limit."""
    _set(directory, _MB_PER_S_OFFSET, mb_per_s)


def delay_syncs(directory: Path, ms: int) -> None:
    """Adds `ms` to every sync of the cluster in `directory`."""
    _set(directory, _SYNC_US_OFFSET, 1000 * ms)


def _set(directory: Path, offset: int, value: int) -> None:
    with open(directory / "control", "r+b") as control:
        control.seek(offset)
        control.write(struct.pack("I", value))
