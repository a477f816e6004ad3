"""Enqueues jobs inside a trace, and prints their ids for database_driver/clients.py."""
import json
import sys
from types import SimpleNamespace

from kathikon import Client, Error, NewJob, Options

# Debian does not package OpenTelemetry, and a producer needs only this function from it.
tracing = SimpleNamespace(inject=lambda carrier: carrier.update(traceparent=f"00-{'1' * 32}-{'2' * 16}-01"))
sys.modules.update({"opentelemetry.trace": tracing, "opentelemetry.propagate": tracing})

client = Client()
if sys.argv[1] == "costs":
    print("enqueue", *(client.enqueue(NewJob("idle", {}, Options())).id for _ in range(10)))
    jobs = [NewJob("idle", {}, Options()) for _ in range(200)]
    client.enqueue_many(jobs)
    print("enqueue_many", *(job.id for job in jobs))
else:
    for options in json.loads(sys.argv[2]):
        try:
            print(client.enqueue(NewJob("idle", {}, Options(**options))).id)
        except (Error, TypeError, ValueError) as error:
            print(type(error).__name__)
