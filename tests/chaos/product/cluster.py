"""Three kathikond processes, each with a small disk, and with a wall clock that skips ahead while all of them are down."""
import json
import shutil
import struct
import subprocess
import time

import api
from api import NODES
from harness import BUILD, Node
from waiting import Failure, wait_for


class Cluster:
    def __init__(self, directory, disk, **settings):
        self.directory, self.running, self.environment = directory, {}, {}
        self.clock_step_ms = self.skipped_ms = 0
        self.settings = {"members": " ".join(f"{node}=127.0.0.1:{api.PEER + node}" for node in NODES),
                         "segment_size": "8M", "snapshot_min": "4M", "log_keep": "2M", **settings}
        (directory / "control").write_bytes(bytes(4096))
        shutil.copy(BUILD / "tests/chaos/shim.so", directory)  # LD_PRELOAD cannot contain a space, but the build's path can.
        for node in NODES:
            self.disk(node).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={disk}", "tmpfs", self.disk(node)], check=True)

    def disk(self, node):
        return self.directory / f"disk-{node}"

    def _node(self, node):
        return Node(self.directory, node, ports=(api.PEER + node, api.CLIENT + node, api.HTTP + node),
                    environment={"LD_PRELOAD": self.directory / "shim.so", "KTH_CHAOS_SHIM": self.directory / "control",
                                 **self.environment},
                    data=self.disk(node) / "data", advertise_client=f"127.0.0.1:{api.PROXIED_CLIENT + node}", **self.settings)

    def start(self):
        """Starts the nodes that the run has stopped."""
        if not self.running:
            self._advance_clock()
        for node in map(self._node, set(NODES) - set(self.running)):
            node.launch()
            self.running[node.id] = node

    def check_alive(self):
        for node in self.running.values():
            node.check_alive()

    def wait_ready(self):
        for node in NODES:
            wait_for(f"node {node} to be ready", lambda: self.check_alive() or self.running[node].is_ready())

    def signal(self, nodes, number):
        for node in nodes:
            self.running[node].process.send_signal(number)

    def kill(self, nodes):
        self.check_alive()
        for node in nodes:
            self.running.pop(node).kill()

    def erase(self, node):
        shutil.rmtree(self.disk(node) / "data")

    def replace(self, backup=None):
        """Replaces the cluster with a new one at the same addresses, which is empty or restored from a backup."""
        self.kill(NODES)
        for node in NODES:
            self.erase(node)
            if backup and self._node(node).launch(restore=backup).wait() != 0:
                raise Failure(f"node {node} cannot restore the backup")
        self.start()
        self.wait_ready()

    def leader(self):
        return wait_for("a leader", lambda: api.call("GET", "/v1/cluster")["groups"][0]["leader"])

    def term(self):
        return max(node.get("term", 0) for node in api.call("GET", "/v1/cluster")["nodes"])

    def digests(self):
        """Returns the digests of the nodes' states, once all nodes have applied the same log entry."""
        def read():
            nodes = [json.loads(api.cli("--nodes", f"127.0.0.1:{api.CLIENT + node}", "stats", "--stale", "--json")) for node in NODES]
            return len({node["applied_index"] for node in nodes}) == 1 and [node["digest"] for node in nodes]

        return wait_for("all nodes to apply the whole log", read)

    def now_ms(self):
        return int(time.time() * 1000) + self.clock_step_ms

    def skip(self, span_ms: int) -> None:
        """Moves both clocks of all nodes ahead. A span near the election timeout causes an election."""
        self.clock_step_ms += span_ms
        self.skipped_ms += span_ms
        self._write_clocks()

    def _advance_clock(self):
        """Skips to the end of the minute, so that schedules fire soon. Running nodes would distrust the jump."""
        self.clock_step_ms += (55_000 - self.now_ms()) % 60_000
        self._write_clocks()

    def _write_clocks(self) -> None:
        with open(self.directory / "control", "r+b") as control:
            control.write(struct.pack("qI", self.clock_step_ms, self.skipped_ms))  # The start of tests/chaos/shim/control.h.
