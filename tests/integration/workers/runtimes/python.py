"""The conformance handlers for the Python package."""
import ctypes
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import contextmanager
from pathlib import Path

QUEUE, STARTED, GRACE = (os.environ[name] for name in ("QUEUE", "STARTED", "GRACE"))
LONG = int(os.environ["LONG"])
if __name__ == "__main__" and "EMBEDDED" not in os.environ:
    os.environ["PYTHONPATH"] += f":{Path(__file__).parent}"
    os.execv(sys.executable, [sys.executable, "-B", "-m", "kathikon", "python", "--concurrency", "2", "--grace", GRACE])

from kathikon import Discard, Worker, current, task  # noqa: E402


def started(process):
    Path(STARTED).write_text(str(process))


@task("ok", queue=QUEUE)
def ok():
    return "ok"


@task("odd", queue=QUEUE)
def odd():
    raise Discard("no picture: caf\udce9")


@task("hang", queue=QUEUE, time_limit=1)
def hang():
    threading.Event().wait()


@task("hog", queue=QUEUE)
def hog():
    ctypes.PyDLL(None).sleep(LONG)  # no other thread runs meanwhile


@task("slow", queue=QUEUE)
def slow():
    started(os.getpid())
    while not os.path.exists(STARTED + ".go"):
        time.sleep(0.1)


@task("wait", queue=QUEUE)
def wait():
    started(os.getpid())
    while True:
        current().check()
        time.sleep(0.05)


@task("around", queue=QUEUE)
def around():
    """Its time goes by in what is around it."""


@contextmanager
def around_each(attempt):
    yield
    if attempt.worker == "around":
        wait()


if __name__ != "__main__":  # a process of its own has to find them by the name of this module

    @task("program", queue=QUEUE, process=True)
    def program():
        with subprocess.Popen(["sleep", "600"]) as process:
            started(process.pid)

    @task("limited", queue=QUEUE, process=True, time_limit=LONG)
    def limited():
        program()

    @task("crash", queue=QUEUE, process=True)
    def crash():
        started(subprocess.Popen(["sleep", "600"]).pid)
        os.kill(os.getpid(), signal.SIGSEGV)


if __name__ == "__main__":  # a program with a worker in it: after SIGTERM it still has a request to answer
    told = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: told.set())
    with Worker(concurrency=2, grace=float(GRACE), around=around_each):
        while not told.wait(0.1):
            pass
        time.sleep(1)
    sys.exit(7)
