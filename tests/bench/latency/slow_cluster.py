"""A cluster in which one kind of step is slow: a disk sync, a round trip between nodes, or a round trip to a client."""
import asyncio
import contextlib
import json
import os
import signal
import struct
from collections import defaultdict
from pathlib import Path

from nodes import BUILD, body_size, request, sqs_request, three_nodes

SYNC_US_OFFSET = 12  # Of sync_us in struct shim_control, in tests/chaos/shim/control.h.


class SlowCluster:
    def __init__(self, stack, slow_step, step_s):
        self.stack, self.slow_step, self.step_s = stack, slow_step, step_s
        self.idle, self.tasks, self.ports = defaultdict(list), set(), []

    async def start(self):
        """Starts the nodes. Afterwards, `ports` has their HTTP ports for a client in the leader's zone, with the leader first."""
        nodes = three_nodes(self.stack, BUILD / "kathikond", io_uring="no")
        shim, control = nodes.directory / "shim.so", nodes.directory / "control"
        shim.symlink_to(BUILD / "tests/chaos/shim.so")
        sync_us = int(self.step_s * 1e6) if self.slow_step == "sync" else 0
        control.write_bytes((bytes(SYNC_US_OFFSET) + struct.pack("I", sync_us)).ljust(4096, b"\0"))
        members = ",".join([f"{node.id}=127.0.0.1:{await self.link(node.peer_port, 'peer')}" for node in nodes])
        for node in nodes:
            node.settings.update(members=members, advertise_client=f"127.0.0.1:{await self.link(node.client_port, 'peer')}")
            node.environment.update(LD_PRELOAD=shim, KTH_CHAOS_SHIM=control)
        first = nodes.index(await asyncio.to_thread(lambda: self.stack.enter_context(nodes).leader()))
        leader, *followers = (node.http_port for node in nodes[first:] + nodes[:first])
        self.ports = [await self.link(leader, "client")] + [await self.link(port, "client", "peer") for port in followers]

    def spawn(self, coroutine):
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    async def link(self, port, *steps):
        """Returns a port that leads to `port`. It adds a slow round trip if one of `steps` is the slow one."""
        async def connect(reader, writer):
            with contextlib.closing(writer), contextlib.suppress(OSError):
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
                await asyncio.gather(self.forward(reader, far_writer), self.forward(far_reader, writer))

        if self.slow_step not in steps:
            return port
        server = await asyncio.start_server(lambda *streams: self.spawn(connect(*streams)), "127.0.0.1", 0)
        return server.sockets[0].getsockname()[1]

    async def forward(self, reader, writer):
        def deliver(data):
            if not writer.is_closing():
                writer.write(data)

        with contextlib.closing(writer):
            while data := await reader.read(1 << 16):
                asyncio.get_running_loop().call_later(self.step_s / 2, deliver, data)
            await asyncio.sleep(self.step_s / 2)

    async def send(self, message, node=0):
        """Sends an HTTP request to ports[node], and returns the JSON of the response."""
        idle = self.idle[node] = [streams for streams in self.idle[node] if not streams[0].at_eof()]
        reader, writer = idle.pop() if idle else await asyncio.open_connection("127.0.0.1", self.ports[node])
        writer.write(message)
        body = await reader.readexactly(body_size(await reader.readuntil(b"\r\n\r\n")))
        self.idle[node].append((reader, writer))
        return json.loads(body)

    def call(self, method, path, body=None, node=0):
        return self.send(request(method, path, body), node)

    def sqs(self, action, queue, **parameters):
        return self.send(sqs_request(action, QueueUrl=f"/0/{queue}", **parameters))

    @contextlib.asynccontextmanager
    async def driver(self, *arguments, addresses=1):
        """Runs driver.mjs, and yields a function that reads its next line of JSON."""
        urls = ",".join(f"http://127.0.0.1:{port}" for port in self.ports[:addresses])
        process = await asyncio.create_subprocess_exec("node", Path(__file__).with_name("driver.mjs"), *map(str, arguments),
                                                       env={"PATH": os.environ["PATH"], "KATHIKON_URL": urls},
                                                       stdout=asyncio.subprocess.PIPE)

        async def read():
            return json.loads(await asyncio.wait_for(process.stdout.readline(), 60))

        try:
            yield read
        finally:
            if process.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process.pid, signal.SIGTERM)
            await process.wait()
