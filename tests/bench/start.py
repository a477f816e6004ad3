#!/usr/bin/python3
"""Measures the time from starting an empty node to its first acknowledged job, for a first start and for a restart.

Usage: tests/bench/start.py OLD_KATHIKOND NEW_KATHIKOND [PAYLOAD_FILES]

The two programs alternate, with their data in TMPDIR. Each result is the median of 21 rounds.
PAYLOAD_FILES adds that many small payload files before the restart, where a real node has one for every 256 MiB.
"""

import http.client
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time

ROUNDS = 21


def first_job_ms(program, data):
    os.sync()
    began = time.perf_counter()
    command = [program, "--data", data, "--listen_client", "127.0.0.1:0"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env={}) as node:
        try:
            ready = next((line for line in node.stderr if "event=ready" in line), None)
            if ready is None:
                sys.exit(f"{program} did not start")
            port = int(re.search(r"http_port=(\d+)", ready)[1])
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
            connection.request("POST", "/v1/jobs", '{"worker": "bench"}', {"Content-Type": "application/json"})
            response = connection.getresponse()
            elapsed = time.perf_counter() - began
            if response.status >= 300:
                sys.exit(f"{program} rejected the job: {response.read()}")
            connection.close()
            time.sleep(0.5)  # Let the node prepare its spare log segment, as it would before a real restart.
        finally:
            node.terminate()
    return elapsed * 1000


def first_start_and_restart(program, payload_files):
    with tempfile.TemporaryDirectory(prefix="kathikon-start-") as directory:
        first_ms = first_job_ms(program, f"{directory}/node")
        for number in range(payload_files):
            with open(f"{directory}/node/payloads-{number:016x}", "wb") as file:
                file.write(b"payload")
        return {"first start": first_ms, "restart": first_job_ms(program, f"{directory}/node")}


def main():
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    payload_files = int(sys.argv[3]) if sys.argv[3:] else 0
    rounds = [[first_start_and_restart(program, payload_files) for program in sys.argv[1:3]] for _ in range(ROUNDS)]
    for phase in rounds[0][0]:
        old, new = (statistics.median(pair[side][phase] for pair in rounds) for side in (0, 1))
        print(f"{phase}: {new:.1f} ms instead of {old:.1f} ms, a ratio of {new / old:.2f}")


main()
