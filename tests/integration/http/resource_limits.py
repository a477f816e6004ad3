"""Tests a node that is limited to 400 open files (part "files"), and one that runs out of memory during an upload ("memory").

    resource_limits.py HOST:PORT PID PART...

Idle connections must leave the node the descriptors that it needs. An upload must either get a result for every line or be
rejected entirely. Otherwise the script prints the reason and exits with 1.
"""
import http.client
import json
import os
import resource
import socket
import sys

ADDRESS, PID = sys.argv[1], int(sys.argv[2])
FILES, KEPT = 400, 100  # what the node may open, and what is to be left of it
HANG_S = 60 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
IDLE = 500
SPARE = 1024 * 1024  # bytes: for all but the lines
UPLOADS, HALF = 14, 1200000


def check(good, words):
    if not good:
        raise SystemExit(words)


def store():
    connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
    connection.request("POST", "/v1/jobs", '{"worker":"w"}', {"Content-Type": "application/json"})
    status = connection.getresponse().status
    connection.close()
    return status


def files():
    """More idle connections than there are descriptors."""
    host, port = ADDRESS.split(":")
    idle = []
    for _ in range(IDLE):
        idle.append(socket.create_connection((host, port), timeout=HANG_S))
        check(len(os.listdir(f"/proc/{PID}/fd")) < FILES - KEPT, "idle connections take the descriptors that files need")
    check(store() == 201, "a new client is not served beside idle ones")
    for connection in idle:
        connection.close()


def data_bytes():
    with open(f"/proc/{PID}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith("VmData"))


def begin(body):
    connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
    connection.putrequest("POST", "/v1/jobs")
    connection.putheader("Content-Type", "application/x-ndjson")
    connection.putheader("Content-Length", str(len(body)))
    connection.endheaders()
    connection.send(body[:HALF])
    return connection


def memory():
    """The buffers of long lines cannot grow any more: such a line may not be left out, nor a part of it taken for the whole."""
    line = json.dumps({"worker": "w", "queue": "long", "args": "x" * 4000000}).encode()
    body = b'{"worker":"w","queue":"long"}\n' + line + b'\n{"worker":"w","queue":"long"}\n'
    open_ones = [begin(body) for _ in range(UPLOADS)]
    check(store() == 201, "no job is stored beside uploads")
    before = resource.prlimit(PID, resource.RLIMIT_DATA, (data_bytes() + SPARE, resource.RLIM_INFINITY))
    told = []
    try:
        for connection in open_ones:
            connection.send(body[HALF:])
        for connection in open_ones:
            answer = connection.getresponse()
            told.append((answer.status, json.loads(answer.read())))
    finally:
        resource.prlimit(PID, resource.RLIMIT_DATA, before)
    short = [problem for status, problem in told if status == 503]
    check(short, "no memory was short")
    check(all("Resend the whole body" in problem["detail"] for problem in short), f"it does not say what to do: {short[0]}")
    for status, answer in told:  # each other one has looked at all three lines, of which the long one is refused
        if status != 503:
            refused = [row["type"].rpartition(":")[2] for row in answer["errors"]]
            check(answer["new"] == 2 and refused in (["too_large"], ["nomem"]), f"a line was lost: {answer}")
    check(store() == 201, "it does not go on")


for part in sys.argv[3:]:
    {"files": files, "memory": memory}[part]()
print(f"a node that is short of {' and of '.join(sys.argv[3:])} loses nothing")
