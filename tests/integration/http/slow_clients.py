"""Loads one node's HTTP port with waiting claims, clients that disconnect, and clients that send very slowly.

    slow_clients.py HOST:PORT WAITING SLOW

A normal client must still be served, each waiting claim must get its job, and no job may stay with a disconnected client.
Otherwise the script prints the reason and exits with 1.
"""

import json
import os
import re
import selectors
import socket
import sys
import time
import urllib.request

HOST, PORT = sys.argv[1].rsplit(":", 1)
WAITING, SLOW = int(sys.argv[2]), int(sys.argv[3])
HANG_S = 60 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
FOREVER_MS = 600000  # the longest wait_ms


def dial():
    return socket.create_connection((HOST, int(PORT)), timeout=HANG_S)


def request(method, path, body):
    text = json.dumps(body).encode()
    head = f"{method} {path} HTTP/1.1\r\nHost: {HOST}\r\nContent-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n"
    return head.encode() + text


def receive(connection):
    """The status and the JSON of one answer."""
    got = b""
    while b"\r\n\r\n" not in got:
        piece = connection.recv(65536)
        if not piece:
            raise SystemExit(f"the connection was closed after {got!r}")
        got += piece
    head, body = got.split(b"\r\n\r\n", 1)
    size = next(int(line.split(b":")[1]) for line in head.split(b"\r\n") if line.lower().startswith(b"content-length"))
    while len(body) < size:
        body += connection.recv(65536)
    return int(head.split()[1]), json.loads(body)


def ask(connection, method, path, body):
    connection.sendall(request(method, path, body))
    return receive(connection)


def check(good, words):
    if not good:
        raise SystemExit(words)


def until_claims_wait(count):
    """Returns when the node holds exactly `count` waiting claims."""
    until = time.monotonic() + HANG_S
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        with direct.open(f"http://{HOST}:{PORT}/metrics", timeout=HANG_S) as answer:
            waiting = int(re.search(rb"(?m)^kathikon_claims_waiting (\d+)", answer.read())[1])
        if waiting == count:
            return
        check(time.monotonic() < until, f"{waiting} claims wait instead of {count}")
        time.sleep(0.05)


def hang_up(honest):
    """Claims that wait, and whose clients go: what comes then is for others, at its first attempt."""
    gone = []
    for _ in range(50):
        connection = dial()
        connection.sendall(request("POST", "/v1/jobs/claim", {"queues": ["left"], "wait_ms": FOREVER_MS}))
        gone.append(connection)
    until_claims_wait(len(gone))
    for connection in gone:
        connection.close()
    until_claims_wait(0)
    for _ in range(20):
        check(ask(honest, "POST", "/v1/jobs", {"worker": "w", "queue": "left"})[0] == 201, "no job was made")
    jobs = ask(honest, "POST", "/v1/jobs/claim", {"queues": ["left"], "count": 100, "wait_ms": FOREVER_MS})[1]["jobs"]
    check(len(jobs) == 20, f"{len(jobs)} of 20 jobs are there: others were given to clients that had hung up")
    check(all(job["attempt"] == 1 for job in jobs), "a job lost an attempt to somebody who had hung up")


def wait_together(honest):
    """Each of many claims gets one of as many jobs."""
    select = selectors.DefaultSelector()
    for number in range(WAITING):
        connection = dial()
        connection.sendall(request("POST", "/v1/jobs/claim", {"queues": ["shared"], "wait_ms": FOREVER_MS}))
        select.register(connection, selectors.EVENT_READ, number)
    check(ask(honest, "POST", "/v1/jobs", {"worker": "w"})[0] == 201, "no job was made beside claims that wait")
    lines = b"\n".join(b'{"worker":"w","queue":"shared"}' for _ in range(WAITING))
    honest.sendall(f"POST /v1/jobs HTTP/1.1\r\nHost: {HOST}\r\nContent-Type: application/x-ndjson\r\n"
                   f"Content-Length: {len(lines)}\r\n\r\n".encode() + lines)
    status, answer = receive(honest)
    check(status == 200 and answer["new"] == WAITING, f"{status} {answer}")
    seen = set()
    until = time.monotonic() + HANG_S
    while len(seen) < WAITING and time.monotonic() < until:
        for key, _ in select.select(1):
            status, answer = receive(key.fileobj)
            check(status == 200 and len(answer["jobs"]) == 1, f"a claim that waited got {status} {answer}")
            seen.add(answer["jobs"][0]["id"])
            select.unregister(key.fileobj)
            key.fileobj.close()
    check(len(seen) == WAITING, f"{len(seen)} of {WAITING} claims got a job")


def be_slow(honest):
    """Clients that send half a head keep no other out."""
    slow = []
    for _ in range(SLOW):
        connection = dial()
        connection.sendall(b"POST /v1/jobs HTTP/1.1\r\nHost:")
        slow.append(connection)
    check(ask(honest, "POST", "/v1/jobs", {"worker": "w"})[0] == 201, "no job was made beside slow clients")
    check(ask(dial(), "POST", "/v1/jobs", {"worker": "w"})[0] == 201, "a new client was kept out by slow ones")
    for connection in slow:
        connection.close()


def main():
    honest = dial()
    hang_up(honest)
    wait_together(honest)
    be_slow(honest)
    print(f"{WAITING} claims waited and got a job each, {SLOW} slow clients kept nobody out")


if __name__ == "__main__":
    main()
