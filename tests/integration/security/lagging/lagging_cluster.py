"""A cluster with users, whose third node can fall behind in several ways."""
import base64
import os
import socket
import subprocess
import threading
import time
from contextlib import suppress

import slow_disks
from harness import BUILD, ENVIRONMENT, FACTOR, HANG_S, Cluster, reserve_port, wait_for


class PeerLink:
    """Carries the peer traffic to a node. `rate` is in bytes per second. None is unlimited, and 0 breaks the connections."""

    def __init__(self, stack, node):
        self.rate = None
        self.target = stack.enter_context(reserve_port()).getsockname()
        node.settings["listen_peer"] = f"127.0.0.1:{self.target[1]}"
        listener = stack.enter_context(socket.create_server(("127.0.0.1", node.peer_port)))
        stack.callback(listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self._accept, args=[listener], daemon=True).start()

    def _accept(self, listener):
        with suppress(OSError):
            while near := listener.accept()[0]:
                threading.Thread(target=self._connect, args=[near], daemon=True).start()

    def _connect(self, near):
        with suppress(OSError), near, socket.create_connection(self.target) as far:
            threading.Thread(target=self._copy, args=[far, near], daemon=True).start()
            self._copy(near, far)

    def _copy(self, source, target):
        with suppress(OSError):
            while (data := source.recv(16384)) and (rate := self.rate) != 0:
                target.sendall(data)
                time.sleep(len(data) / rate if rate else 0)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class LaggingCluster:
    def __init__(self, stack):
        self.nodes = Cluster(3, segment_size="8M", io_uring="no", log_keep=0, snapshot_min="1M", election_timeout=1000 * FACTOR)
        self.first, self.second, self.third = self.nodes
        self.directory, self.admin = self.nodes.directory, ""
        self.disk = self.third.settings["data"]
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "none", self.disk], check=True)
        slow_disks.preload(self.nodes)
        self.first.environment.clear()
        self.second.environment.clear()
        self.link = PeerLink(stack, self.third)
        stack.enter_context(self.nodes)
        stack.callback(subprocess.run, ["umount", "--lazy", self.disk], check=True)
        wait_for(lambda: self.run("cluster transfer 1").returncode == 0, "node 1 does not become the leader")
        self.admin = self.output("user set admin cluster")
        self.output("user set anonymous none")

    def run(self, words, token=None, node=None):
        """Runs the CLI, by default as the administrator."""
        return subprocess.run([BUILD / "kathikon", "--yes", "--nodes", (node or self.first).client, *words.split()],
                              env=ENVIRONMENT | {"KATHIKON_TOKEN": token or self.admin, "KATHIKON_TIMEOUT": f"{30 * FACTOR}s"},
                              capture_output=True, text=True, timeout=HANG_S)

    def output(self, words, token=None):
        done = self.run(words, token)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout.strip()

    def request(self, method, path, body=None, token=None, node=None):
        return (node or self.first).request(method, "/v1/" + path, body, {"Authorization": "Bearer " + (token or self.admin)})

    def call(self, *request, **options):
        status, result = self.request(*request, **options)
        assert status < 300, result
        return result

    def _write(self, count, size=1_000_000):
        for _ in range(count):
            self.call("POST", "jobs", {"worker": "filler", "args_base64": base64.b64encode(os.urandom(size)).decode()})

    def fill_disk(self):
        with suppress(OSError):
            (self.disk / "filler").write_bytes(bytes(200 << 20))
        self._write(36)  # The node keeps up until its preallocated log segments are full.

    def hang_disk(self):
        slow_disks.delay_syncs(self.directory, 3_600_000)
        self._write(36)

    def narrow_link(self):
        self.output("cluster role 3 standby")
        self.link.rate = 30_000
        self._write(1000, 10_000)

    def copy_snapshot(self):
        self.link.rate = 0
        for _ in range(3):
            self._write(12)
            self.output("cluster snapshot")
        self.link.rate = 150_000
        wait_for(lambda: "copying" in self.third.request("GET", "/readyz")[1], "node 3 does not report that it copies a snapshot")
