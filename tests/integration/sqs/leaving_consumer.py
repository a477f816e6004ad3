"""Disconnects long polls from a proxy in several ways, and checks that the next consumer gets the next job. See test_sqs_proxies.sh."""
import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import sys
import urllib.request
import uuid
from pathlib import Path
from urllib.parse import urlsplit

from raw_client import ENDPOINT, HANG_S, Client, eventually

NODE_SCHEME, PROXY, APIS = sys.argv[1], urlsplit(sys.argv[2]), sys.argv[3].split(",")
TOKEN = os.environ["AWS_SECRET_ACCESS_KEY"]
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.load_verify_locations("jobs.crt")
TLS.load_verify_locations("prod/ca.crt")


def sqs(action, **members):
    """Returns a request that is signed for the path that the node sees."""
    return "/", *Client("json", os.environ["AWS_ACCESS_KEY_ID"], TOKEN).prepare(action, members)


def native(path, **members):
    return path, {"Authorization": "Bearer " + TOKEN, "Content-Type": "application/json"}, json.dumps(members)


def start(request, method="POST"):
    path, headers, body = request
    connection = http.client.HTTPConnection(PROXY.netloc)
    connection.sock = socket.create_connection(("127.0.0.1", PROXY.port or 443), HANG_S)
    if PROXY.scheme == "https":
        connection.sock = TLS.wrap_socket(connection.sock, server_hostname=PROXY.hostname)
    connection.request(method, PROXY.path + path, body, headers)
    return connection


def finish(connection):
    with contextlib.closing(connection):
        response = connection.getresponse()
        body = response.read().decode()
    assert response.status < 300, (response.status, body)
    return body


def serves():
    with contextlib.suppress(OSError), contextlib.closing(start(("/readyz", {}, None), "GET")) as connection:
        return connection.getresponse().status == 200


def waiting_claims():
    headers = {"Authorization": "Bearer " + Path("prod/admin.token").read_text().strip()}
    count = 0
    for node in 1, 2, 3:
        request = urllib.request.Request(f"{NODE_SCHEME}://10.0.0.{node}:7680/metrics", headers=headers)
        with urllib.request.urlopen(request, timeout=HANG_S, context=TLS) as response:
            count += int(re.search(rb"(?m)^kathikon_claims_waiting (\d+)", response.read())[1])
    return count


def new_queue(api):
    """Returns the requests that poll a new queue and that send to it."""
    name = uuid.uuid4().hex
    if api == "native":
        return native("/v1/jobs/claim", queues=[name], wait_ms=600000), native("/v1/jobs", queue=name, worker="w", args="hello")
    url = json.loads(finish(start(sqs("CreateQueue", QueueName=name))))["QueueUrl"]
    assert url.startswith(ENDPOINT + "/") or PROXY.path, url
    return sqs("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=20), sqs("SendMessage", QueueUrl=url, MessageBody="hello")


def start_consumers(poll, leaving):
    """Starts consumers that disconnect when the ExitStack `leaving` closes, and returns their number."""
    closed, reset = start(poll), start(poll)
    reset.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    leaving.callback(closed.close)
    leaving.callback(reset.close)
    if PROXY.scheme == "http":
        return 2
    leaving.callback(close_with_tls_alert, start(poll))
    path, headers, body = poll  # curl uses HTTP/2 if the proxy offers it.
    curl = subprocess.Popen(["curl", "-s", "--cacert", "jobs.crt", "--resolve", PROXY.hostname + ":443:127.0.0.1", "-d", body,
                             *(f"-H{name}: {value}" for name, value in headers.items()), PROXY.geturl() + path])
    leaving.enter_context(curl)
    leaving.callback(curl.kill)
    return 4


def close_with_tls_alert(connection):
    connection.sock.setblocking(False)
    with contextlib.suppress(OSError):
        connection.sock.unwrap()
    connection.close()


eventually(serves)
queues = [new_queue(api) for api in APIS]
# An SQS poll also ends when its wait is over. This older poll would end first, and would then miss its job.
witness_poll, witness_send = new_queue(APIS[0])
witness = start(witness_poll)
with contextlib.ExitStack() as stack:
    consumers = sum(start_consumers(poll, stack) for poll, _ in queues)
    eventually(lambda: waiting_claims() == consumers + 1)
eventually(lambda: waiting_claims() <= 1)
finish(start(witness_send))
assert "hello" in finish(witness), "a poll has outlived its consumer"
for poll, send in queues:
    finish(start(send))
    assert "hello" in finish(start(poll))
