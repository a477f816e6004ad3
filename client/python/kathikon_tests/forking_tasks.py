"""Tasks that start and stop child processes. Each scenario is a task in a thread, on the event loop, and with process=True."""
import atexit
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from concurrent.futures.process import BrokenProcessPool

from kathikon import task
from kathikon._watchdog import supervisor

supervisor.START_TIMEOUT = 600  # even on a busy machine, the watchdog must be a process and not a thread
FORK = multiprocessing.get_context("fork")
PLACES = ("thread", "async", "process")


def scenario(function):
    async def on_loop(**arguments):
        return function(**arguments)
    for place in PLACES:
        define = task(f"{function.__name__}.{place}", queue="forks", max_attempts=1, process=place == "process")
        define(on_loop if place == "async" else function)
    return function


def blocked():
    return sorted(signal.pthread_sigmask(signal.SIG_BLOCK, []))


def signal_state():
    return [signal.getsignal(signal.SIGTERM) == signal.SIG_DFL, signal.getsignal(signal.SIGHUP) == signal.SIG_DFL,
            signal.getsignal(signal.SIGINT) is signal.default_int_handler, signal.set_wakeup_fd(-1), blocked()]


@scenario
def pool():
    with FORK.Pool(2) as processes:
        processes.apply_async(signal.pause)
        return processes.map(abs, [-1, -2])


@scenario
def executor():
    """When one child dies, the executor terminates the other one."""
    with ProcessPoolExecutor(2, mp_context=FORK) as processes:
        processes.submit(signal.pause)
        return isinstance(processes.submit(os._exit, 1).exception(), BrokenProcessPool)


@scenario
def terminate():
    child = FORK.Process(target=signal.pause)
    child.start()
    child.terminate()
    child.join()
    return child.exitcode


@scenario
def early_signal():
    """The signal arrives before any fork hook of the package has run in the child: see EARLY_HOOK in test_forks.py."""
    os.environ["SIGNAL_NEXT_FORK"] = "1"
    child = os.fork()
    if child == 0:
        os._exit(0)
    del os.environ["SIGNAL_NEXT_FORK"]
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


@scenario
def state():
    with FORK.Pool(1) as processes:
        return {"child": processes.apply(signal_state), "parent": blocked()}


@scenario
def programs():
    """Only with preexec_fn does subprocess run the fork hooks."""
    command = [sys.executable, "-Sc", "import signal as s; print(s.getsignal(s.SIGTERM).name, s.pthread_sigmask(s.SIG_BLOCK, []))"]
    return [subprocess.check_output(command, text=True, preexec_fn=hook).strip() for hook in (None, os.getpid)]


@scenario
def leave(how):
    """The child leaves the handler. Returns its exit code, its buffered output, and the last line of its stderr."""
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
        child = os.fork()
        if child == 0:
            sys.stdout, sys.stderr = (open(os.dup(file.fileno()), "w") for file in (out, err))
            print("buffered", end="")
            atexit.register(print, " and atexit")
            if how == "return":
                return "the child's result"
            raise {"exit": SystemExit(3), "message": SystemExit("no"), "raise": ValueError("no"), "interrupt": KeyboardInterrupt()}[how]
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        out.seek(0)
        err.seek(0)
        return [code, out.read(), err.read().splitlines()[-1:]]


@task("sleeping_child", queue="forks", max_attempts=1)
def sleeping_child(pipe):
    """The child writes its process id to a named pipe, and sleeps."""
    return subprocess.run(["sh", "-c", 'echo $$ >"$0"; exec sleep 600', pipe]).returncode


@task("own_handler", queue="forks", max_attempts=1, process=True)
def own_handler():
    before = signal.signal(signal.SIGTERM, lambda *_: os._exit(7))
    child = os.fork()
    if child == 0:
        signal.raise_signal(signal.SIGTERM)
        os._exit(0)
    signal.signal(signal.SIGTERM, before)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


@task("signal_own_process", queue="forks", max_attempts=1, process=True)
def signal_own_process():
    pool()
    signal.raise_signal(signal.SIGTERM)
    return "alive"
