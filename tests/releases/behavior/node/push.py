"""The deliveries that a job takes if its endpoint answers 200 without JSON."""
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from node import Node, Results, new_queue


def deliver(node: Node, body: bytes, second_ping_status: int) -> str:
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            is_ping = "ping" in json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            requests.append("ping" if is_ping else "job")
            ping_status = second_ping_status if requests.count("ping") == 2 else 204
            self.send_response_only(ping_status if is_ping else 200)
            self.end_headers()
            self.wfile.write(b"" if is_ping else body)

    queue = new_queue()
    job_id = node.enqueue(queue, max_attempts=1)
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        node.cli(f"work --url http://127.0.0.1:{server.server_port} --queue {queue} --max-jobs 1", check=True)
        server.shutdown()
    return f"{node.state(job_id)}; deliveries {requests.count('job')}"


def observe(node: Node) -> Results:
    yield "an empty body", deliver(node, b"", 204)
    yield "OK", deliver(node, b"OK", 204)
    yield "a temporary catch-all page", deliver(node, b"<h1>Back soon", 200)
