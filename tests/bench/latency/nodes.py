"""Three nodes on loopback, and the raw HTTP requests that the latency benchmarks send to them."""
import json
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "languages"))
import servers
from servers import harness

BUILD, ROOT = servers.BUILD, servers.ROOT


def three_nodes(stack, program, **options):
    """Returns a cluster that has not started yet. Its data is in memory, so the real disk adds no noise."""
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-", dir="/dev/shm")))
    return harness.Cluster(3, directory, program=program, **{"new_session": True, "segment_size": "8M", "election_timeout": 3000, **options})


def enable_tls(nodes: harness.Cluster, client_certificate: bool = False) -> ssl.SSLContext:
    """Creates certificates, adds the TLS settings that the nodes lack, and returns a client's context."""
    directory = nodes.directory / "certificates"
    for words in ("ca", "client bench", *(f"node {node.id} 127.0.0.1" for node in nodes)):
        subprocess.run([ROOT / "deploy/tls/make-certs", directory, *words.split()], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(directory / "ca.crt")
    if client_certificate:
        context.load_cert_chain(directory / "bench.crt", directory / "bench.key")
    for node in nodes:
        node.tls = context
        node.settings = {"http_tls": "yes", "tls_ca": directory / "ca.crt", "tls_cert": directory / f"node-{node.id}.crt",
                         "tls_key": directory / f"node-{node.id}.key", "tls_clients": "yes" if client_certificate else "no", **node.settings}
    return context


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
