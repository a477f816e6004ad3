"""Tests that a fork or a signal handler's exception during one enqueue does not harm other enqueues."""
import dis
import itertools
import json
import subprocess
import sys
import tempfile
import threading
import warnings
from contextlib import suppress
from pathlib import Path
from unittest import mock

from kathikon import Client, NewJob
from kathikon._base.settings import Node
from kathikon._transport import coalescer, resolver
from kathikon._transport.transport import Transport
from .test_coalescer import BULK, stored
from .test_transport import HANG, Case, MadeUpNode

FIRST_ENQUEUES = """
import asyncio, sys, kathikon
client, imports = kathikon.Client(sys.argv[1]), []
sys.addaudithook(lambda event, arguments: event == "import" and imports.append(arguments[0]))
sys.meta_path.insert(0, type("Finder", (), {"find_spec": lambda name, *_: imports.append(name)}))
client.enqueue(kathikon.NewJob("w", {}))
asyncio.run(client.enqueue_async(kathikon.NewJob("w", {})))
"b\\u00fccher.test".encode("idna")
print(imports)
"""

# The import of opentelemetry.propagate cannot finish before the fork has begun.
FORK_DURING_IMPORT = """
import os, signal, sys, threading, opentelemetry.trace
from kathikon._handler import trace
importing, forking = threading.Event(), threading.Event()
os.register_at_fork(before=forking.set)
sys.setswitchinterval(1000)
threading.Thread(target=trace.here).start()
importing.wait()
if os.fork() == 0:
    signal.alarm(int(sys.argv[1]))
    print(trace.here(), flush=True)
    os._exit(0)
os.wait()
"""
PROPAGATE = """
from __main__ import importing, forking
importing.set()
forking.wait()
def inject(carrier): carrier["traceparent"] = "00-a-b-01"
"""


class Interrupt(BaseException):
    pass


def interrupted(call, module, point):
    """Raise Interrupt at the module's nth function entry or end of a call, where Python runs signal handlers. Return whether it exists."""
    points, previous = itertools.count(), {}

    def tracer(frame, event, _):
        if frame.f_globals is not vars(module):
            return None
        frame.f_trace_opcodes = True
        follows_call = event == "opcode" and previous.get(frame) == "CALL"
        if event == "opcode":
            previous[frame] = dis.opname[frame.f_code.co_code[frame.f_lasti]]
        if (event == "call" or follows_call) and next(points) == point:
            raise Interrupt
        return tracer
    with warnings.catch_warnings(), suppress(Interrupt):
        warnings.simplefilter("ignore", RuntimeWarning)  # about a coroutine that was never awaited
        sys.settrace(tracer)
        try:
            call()
        finally:
            sys.settrace(None)
            previous.clear()
    return next(points) > point


async def ask(transport, pool, method, path, body, **more):
    return {"jobs": [stored(job) for job in json.loads(body())["jobs"]]} if path == BULK else stored(json.loads(body))


class InterruptionTest(Case):
    def test_a_first_enqueue_imports_nothing(self):
        node = MadeUpNode(*[(200, stored({"id": "1"}))] * 2)
        self.addCleanup(node.stop)
        self.assertEqual(subprocess.check_output([sys.executable, "-B", "-c", FIRST_ENQUEUES, f"http://{node.node}"]), b"[]\n")

    def test_a_fork_waits_for_the_import_of_opentelemetry(self):
        package = Path(self.enterContext(tempfile.TemporaryDirectory()), "opentelemetry")
        package.mkdir()
        for name, source in ("__init__", ""), ("trace", ""), ("propagate", PROPAGATE):
            (package / f"{name}.py").write_text(source)
        output = subprocess.check_output([sys.executable, "-B", "-c", FORK_DURING_IMPORT, str(int(HANG))], cwd=package.parent)
        self.assertEqual(output, b"00-a-b-01\n")

    @mock.patch.object(Transport, "ask", ask)
    def test_an_interrupted_enqueue_leaves_no_group_behind(self):
        for point in itertools.count():
            client = Client("http://127.0.0.1:1")
            shared = client.transport.blocking.coalescer = coalescer.Coalescer()
            if not interrupted(lambda: client.enqueue(NewJob("w", {})), coalescer, point):
                break
            self.assertEqual((shared._waiting, shared._flights), ([], {}), point)
        self.assertGreater(point, 10)

    @mock.patch.object(Transport, "ask", ask)
    def test_an_interrupted_sender_wakes_its_group(self):
        for point in itertools.count():
            client, followers = Client("http://127.0.0.1:1"), []
            shared = client.transport.blocking.coalescer = coalescer.Coalescer()
            shared._flights.update(first=float("inf"), second=float("inf"))
            rows = [coalescer.Row(b'{"id":"1"}', client.transport.blocking.signal()) for _ in range(2)]

            async def wait(seconds):
                followers.extend(rows)
                shared._waiting[0].rows.extend(rows)
            client.transport.blocking.signal = lambda: mock.Mock(wait=wait)
            if not interrupted(lambda: client.enqueue(NewJob("w", {})), coalescer, point):
                break
            self.assertEqual((shared._waiting, [row for row in followers if row.signal._lock.locked()]), ([], []), point)
        self.assertEqual(len(followers), 2)

    def test_an_interrupted_lookup_does_not_block_later_lookups(self):
        node = Node("interrupted.test", 1)
        with mock.patch.object(threading.Thread, "start", side_effect=Interrupt), self.assertRaises(Interrupt):
            resolver.look_up(node)
        with mock.patch.object(threading.Thread, "start", threading.Thread.run), mock.patch("socket.getaddrinfo", return_value=["address"]):
            self.assertEqual(resolver.look_up(node).addresses(False), ["address"])
