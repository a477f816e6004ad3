"""The conformance producer for the Python package. An argument selects asyncio, eventlet or gevent."""
import sys

if "eventlet" in sys.argv:
    import eventlet
    eventlet.monkey_patch()
elif "gevent" in sys.argv:
    import gevent.monkey
    gevent.monkey.patch_all()

import asyncio
import contextvars
import ctypes
import json
import os
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import datetime, timezone
from types import SimpleNamespace

from kathikon import Client, Cron, Invalid, JobFailed, NewJob, OutcomeUnknown, Refused, ResultDropped, task

resolve = socket.getaddrinfo
# This propagator imitates OpenTelemetry, which also keeps the current span in a context variable.
trace_headers = contextvars.ContextVar("trace_headers")
propagator = SimpleNamespace(inject=lambda carrier: carrier.update(trace_headers.get({})))
sys.modules.update({"opentelemetry.trace": propagator, "opentelemetry.propagate": propagator})


def getaddrinfo(host, *arguments, **more):
    """Asks the rig's DNS server."""
    if host != "queue.test":
        return resolve(host, *arguments, **more)
    query = b"\0\0\1\0\0\1\0\0\0\0\0\0\5queue\4test\0\0\1\0\1"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.sendto(query, ("127.0.0.1", int(os.environ["DNS_PORT"])))
        records = server.recv(512)[len(query):]
    if not records:
        raise socket.gaierror("the lookup failed")
    return [resolve(socket.inet_ntoa(records[at:at + 4]), *arguments, **more)[0] for at in range(12, len(records), 16)]


def options_of(given):
    return {**given, **{name: datetime.fromtimestamp(given[name], timezone.utc) for name in ("at", "expires_at") if name in given}}


def job_of(task, args, options):
    return NewJob(task, args).with_options(**options_of(options))


def submit(defaults, options=None, id=None, copy=None, beside=None):
    job = task("t", **options_of(defaults))(lambda: None).options(**options_of(options or {})).job()
    job = (replace(job, id=id) if id else job).with_options(**options_of(copy or {}))
    return client.enqueue(job, **options_of(beside or {})).id


async def results_async(endless, ids, queue):
    waits = [asyncio.ensure_future(client.result_async(id)) for id in endless + ids]
    await asyncio.sleep(0)
    await client.enqueue_async(NewJob("t", {}), queue=queue)
    return await asyncio.gather(*waits[len(endless):])


def results(endless, ids, queue):
    if loop:
        return loop.run_until_complete(results_async(endless, ids, queue))
    for id in endless:
        threading.Thread(target=client.result, args=[id], daemon=True).start()
    with ThreadPoolExecutor(len(ids)) as threads:
        values = threads.map(client.result, ids)
        client.enqueue(NewJob("t", {}), queue=queue)
        return list(values)


def outcome(do, jobs, trace):
    trace_headers.set(trace)
    try:
        jobs = [job_of(**job) for job in jobs]
        if do == "bulk":
            return client.enqueue_many(jobs)
        return (loop.run_until_complete(client.enqueue_async(jobs[0])) if loop else client.enqueue(jobs[0])).outcome
    except (Invalid, ValueError):
        return "invalid"
    except OutcomeUnknown as error:
        return f"unknown: {error}"


def manage(call, arguments):
    selections = {"list": list, "first": lambda jobs: next(iter(jobs))}
    if "schedules" in arguments:
        arguments["schedules"] = {name: Cron(job=NewJob("t", {}), **rule) for name, rule in arguments["schedules"].items()}
    try:
        if call in ("submit", "results"):
            return globals()[call](**arguments)
        if hasattr(client, call):
            return getattr(client, call)(**arguments)
        jobs = client.jobs(**arguments)
        return selections[call](jobs) if call in selections else getattr(jobs, call)()
    except (TypeError, ValueError) as error:
        return f"invalid: {error}"
    except ResultDropped as error:
        return f"dropped: {error}"
    except JobFailed as error:
        return f"failed: {error}"
    except Refused:
        return "refused"


socket.getaddrinfo = getaddrinfo
client, loop = Client(), asyncio.new_event_loop() if "asyncio" in sys.argv else None
for command in map(json.loads, sys.stdin):
    if "call" in command:
        print(json.dumps(manage(command["call"], command["with"]), default=lambda value: getattr(value, "__dict__", None) or list(value)), flush=True)
        continue
    if command["do"] == "fork" and (child := ctypes.PyDLL(None).fork()):
        os.waitpid(child, 0)
        continue
    print(outcome(**command), flush=True)
    if command["do"] == "fork":
        os._exit(0)
