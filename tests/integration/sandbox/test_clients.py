"""Each fault works for each kind of client.

A program in clients/ enqueues one job for each line of input, and then prints "enqueued". When its input ends, it becomes a worker that
prints "ran" for each delivery. Its argument is the queue.
"""
import json
import select
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from harness import HANG_S, wait_for
from sandbox import SandboxTest, cli, control, sqs


class Endpoint(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.deliveries += "id" in body
        self.send_response_only(204)
        self.send_header("Kathikon-Handled", "true")
        self.end_headers()


class ClientTest(SandboxTest):
    def line_of(self, process, timeout=HANG_S):
        return process.stdout.readline().strip() if select.select([process.stdout], [], [], timeout)[0] else None

    def check(self, *command):
        client = self.start(*command, self.queue)
        for fault, counter in ("mute", "lost"), ("freeze/all", "while_frozen"):
            control(fault)
            client.stdin.write(b"\n")
            wait_for(lambda key=counter: self.counted(key) or client.poll() is not None)
            if fault == "mute":
                self.assertEqual(wait_for(lambda: self.jobs("available")), 1)
            self.assertIsNone(self.line_of(client, 0))
            control("heal")
            self.assertEqual(self.line_of(client), b"enqueued")

        control("delay/20ms")
        client.stdin.write(b"\n")
        self.assertEqual(self.line_of(client), b"enqueued")
        self.assertGreater(self.counted("delayed"), 0)

        control("twice")
        client.stdin.close()
        self.assertEqual([self.line_of(client) for _ in range(6)], [b"ran"] * 6)
        wait_for(lambda: self.jobs("available") + self.jobs("executing") + self.jobs("retryable") == 0)
        self.assertEqual((self.counted("repeated"), self.line_of(client, 0)), (3, None))
        client.terminate()  # After SIGKILL, its watchdog would send requests during the next test.
        client.wait(HANG_S)


class Clients(ClientTest):
    def test_python_with_an_access_token(self):
        cli("user", "set", "anonymous", "cluster")
        token = cli("user", "set", "python", f"enqueue:{self.queue}", f"claim:{self.queue}")
        self.check("env", f"KATHIKON_TOKEN={token}", sys.executable, "clients/python.py")

    def test_javascript(self):
        self.check("node", "clients/javascript.mjs")

    def test_ruby(self):
        self.check("/usr/bin/ruby", "clients/ruby.rb")

    def test_libkathikon(self):
        self.check("clients/libkathikon.sh")

    def test_http(self):
        self.check("clients/http.sh")

    def test_sqs(self):
        self.queue += ".fifo"
        sqs("CreateQueue", QueueName=self.queue, Attributes={"FifoQueue": "true"})
        self.check(sys.executable, "clients/sqs.py")

    def test_push(self):
        endpoint = self.enterContext(HTTPServer(("127.0.0.1", 0), Endpoint))
        threading.Thread(target=endpoint.serve_forever).start()
        self.addCleanup(endpoint.shutdown)
        for fault, counter, early, total in (("mute", "lost", 0, 1), ("freeze/all", "while_frozen", 0, 1), ("delay/20ms", "delayed", 1, 1),
                                             ("twice", "repeated", 2, 2)):
            self.setUp()
            endpoint.deliveries = 0
            cli("enqueue", "mail", "--queue", self.queue)
            control(fault)
            worker = self.start("kathikon", "work", "--queue", self.queue, "--url", f"http://127.0.0.1:{endpoint.server_port}/")
            wait_for(lambda key=counter, count=early: self.counted(key) and endpoint.deliveries == count)
            control("heal")
            wait_for(lambda: self.jobs("completed"))
            worker.terminate()
            self.assertEqual((worker.wait(HANG_S), endpoint.deliveries), (0, total))
