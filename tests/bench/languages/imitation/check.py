"""Checks the imitated disks and network of the language benchmark. A busy machine only lengthens the times, which are lower bounds."""
import contextlib
import os
import socket
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from imitated_site import ImitatedSite
from servers import Failure, harness

SYNCS = """
import os, signal
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.0003, 0.0003)
file = os.memfd_create("log")
for _ in range(10):
    os.fsync(file)
    os.fdatasync(file)
signal.setitimer(signal.ITIMER_REAL, 0)
"""


class Imitation(unittest.TestCase):
    def setUp(self):
        self.site = ImitatedSite(self.enterContext(contextlib.ExitStack()))

    def connect(self):
        """Returns both ends of a connection through the imitated network."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(harness.HANG_S)
        [route] = self.site.routes([listener.getsockname()[1]]).values()
        client = self.enterContext(socket.create_connection(("127.0.0.1", route), harness.HANG_S))
        server = self.enterContext(listener.accept()[0])
        server.settimeout(harness.HANG_S)
        return client, server

    def sync(self, disk):
        subprocess.run([sys.executable, "-c", SYNCS], env=os.environ | disk, check=True, timeout=harness.HANG_S)

    def test_every_sync_takes_a_millisecond_even_with_signals(self):
        self.sync(self.site.disk())
        [(count, total_ns)] = self.site.syncs()
        self.assertEqual(count, 20)
        self.assertGreaterEqual(total_ns, 20_000_000)

    def test_a_measurement_fails_unless_every_server_syncs_its_disk(self):
        disks = self.site.disk(), self.site.disk()
        self.sync(disks[1])
        before = self.site.syncs()
        self.sync(disks[0])
        self.assertRaises(Failure, self.site.sync_ms, before)
        self.sync(disks[1])
        self.assertGreaterEqual(self.site.sync_ms(before), 1)

    def test_each_direction_takes_half_a_millisecond(self):
        ends = self.connect()
        for sender, receiver in [ends, ends[::-1]] * 10:
            start = time.monotonic_ns()
            sender.send(b"x")
            self.assertEqual(receiver.recv(1), b"x")
            self.assertGreaterEqual(time.monotonic_ns() - start, 500_000)

    def test_a_stream_and_its_end_arrive_intact_in_both_directions(self):
        ends, stream = self.connect(), bytes(range(251)) * 40_000
        for sender, receiver in ends, ends[::-1]:
            with ThreadPoolExecutor() as pool, receiver.makefile("rb") as reader:
                received = pool.submit(reader.read)
                sender.sendall(stream)
                sender.shutdown(socket.SHUT_WR)
                self.assertTrue(received.result() == stream)


unittest.main()
