"""Imitates a deployment in three zones: each server has its own disk whose sync takes 1 ms, and each round trip takes 1 ms."""
import contextlib
import shutil
import struct
import tempfile
from pathlib import Path

from servers import BUILD, Failure, Site, harness, process

PROGRAMS = BUILD / "tests/bench/languages/imitation"
COUNTERS = struct.Struct("qq")  # As in slow_sync.c.


class ImitatedSite(Site):
    parent = "/dev/shm"  # In memory, the servers do not wait for each other's writes. A node does not use io_uring there.

    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(stack)
        self.files = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-")))
        self.files.chmod(0o755)  # PostgreSQL may run as another user.
        self.library = shutil.copy(PROGRAMS / "slow_sync.so", self.files)
        self.counters: list[Path] = []

    def disk(self) -> dict[str, str]:
        path = self.files / f"counters-{len(self.counters)}"
        path.write_bytes(bytes(COUNTERS.size))
        path.chmod(0o666)
        self.counters.append(path)
        return {"LD_PRELOAD": str(self.library), "SLOW_SYNC_COUNTERS": str(path)}

    def routes(self, ports: list[int]) -> dict[int, int]:
        listeners = {port: self.stack.enter_context(harness.reserve_port()) for port in ports}
        for listener in listeners.values():
            listener.listen()
        pairs = [number for port, listener in listeners.items() for number in (listener.fileno(), port)]
        self.stack.enter_context(process([PROGRAMS / "slow_link_main", *pairs], pass_fds=pairs[::2]))
        return {port: listener.getsockname()[1] for port, listener in listeners.items()}

    def syncs(self) -> list[tuple[int, int]]:
        return [COUNTERS.unpack(path.read_bytes()) for path in self.counters]

    def sync_ms(self, before: list[tuple[int, int]]) -> float:
        """Returns the mean duration of the syncs since syncs() returned `before`. Fails if a server has bypassed its disk."""
        counts, times_ns = zip(*((new[0] - old[0], new[1] - old[1]) for old, new in zip(before, self.syncs())))
        if not all(counts):
            raise Failure(f"every server must sync its imitated disk, but their numbers of syncs are {counts}")
        return sum(times_ns) / sum(counts) / 1e6
