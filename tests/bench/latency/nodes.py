"""Three nodes on loopback, and the raw HTTP requests that the latency benchmarks send to them."""
import json
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "languages"))
import servers

BUILD, ROOT = servers.BUILD, servers.ROOT


class Nodes:
    """The lists of ports are indexed by node, from 0. The data is in memory, so the real disk adds no noise."""

    def __init__(self, stack):
        self.stack = stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-", dir="/dev/shm")))
        ports = servers.free_ports(9)
        self.peer, self.native, self.http = ports[:3], ports[3:6], ports[6:]
        self.processes, self.leader = [], None
        self.certificates = self.folder / "certificates"

    def create_certificates(self, client_certificate: bool = False) -> ssl.SSLContext:
        """Creates the files that tls_settings() names, and returns a client's context."""
        for words in ("ca", "client bench", *(f"node {node} 127.0.0.1" for node in (1, 2, 3))):
            subprocess.run([ROOT / "deploy/tls/make-certs", self.certificates, *words.split()], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.certificates / "ca.crt")
        if client_certificate:
            context.load_cert_chain(self.certificates / "bench.crt", self.certificates / "bench.key")
        return context

    def tls_settings(self, node: int, client_certificate: bool = False) -> dict[str, object]:
        own = self.certificates / f"node-{node + 1}"
        return {"http_tls": "yes", "tls_ca": self.certificates / "ca.crt", "tls_cert": f"{own}.crt", "tls_key": f"{own}.key",
                "tls_clients": "yes" if client_certificate else "no"}

    def start(self, program, settings_of, environment=None):
        """Starts the nodes and waits for a leader. settings_of(node) returns the settings that override the defaults."""
        logs = [self.folder / f"{node}.log" for node in range(3)]
        for node, log in enumerate(logs):
            settings = {"data": self.folder / str(node), "node_id": node + 1, "members": members(self.peer), "segment_size": "8M",
                        "listen_peer": address(self.peer[node]), "listen_client": address(self.native[node]),
                        "listen_http": address(self.http[node]), "election_timeout": 3000, **settings_of(node)}
            command = [program, *(f"--{key}={value}" for key, value in settings.items())]
            with log.open("w") as file:
                self.processes.append(self.stack.enter_context(servers.process(command, stderr=file, env=environment)))

        def leaders():
            if any(process.poll() is not None for process in self.processes):
                raise servers.Failure("a node has exited:\n" + "".join(log.read_text() for log in logs))
            return [node for node, log in enumerate(logs) if "event=leader_ready" in log.read_text()]

        servers.wait_for("a leader", leaders)
        self.leader = leaders()[0]


def address(port):
    return f"127.0.0.1:{port}"


def members(ports):
    return ",".join(f"{node + 1}={address(port)}" for node, port in enumerate(ports))


def request(method, path, body=None, headers="Content-Type: application/json"):
    text = "" if body is None else json.dumps(body, separators=(",", ":"))
    return f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{headers}\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()


def sqs_request(action, **parameters):
    return request("POST", "/", parameters, f"Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.{action}")


def body_size(head):
    """Returns the Content-Length in the head of a response, which must be a success."""
    if not head.startswith(b"HTTP/1.1 20"):
        raise servers.Failure(f"a request failed: {head!r}")
    return int(head.partition(b"Content-Length:")[2].split(maxsplit=1)[0])


def print_table(header, rows):
    for cells in (header, ["---"] * len(header), *rows):
        print("|", " | ".join(cells), "|")
