"""Waits for conditions and threads. Real time serves only to detect a hang."""
import threading
import time
from concurrent.futures import Future

from harness import HANG_S, Failure


def tries(goal, pause_max=1):
    """Yields after growing pauses, until the caller leaves its loop. `goal` is a string, or a function that returns one."""
    deadline, pause = time.monotonic() + HANG_S, 0.02
    while time.monotonic() < deadline:
        yield
        time.sleep(pause)
        pause = min(1.5 * pause, pause_max)
    raise Failure(f"waited {HANG_S} s for {goal() if callable(goal) else goal}")


def wait_for(goal, condition, pause_max=1):
    """Returns the first true value of condition()."""
    return next(value for _ in tries(goal, pause_max) if (value := condition()))


def spawn(function, *arguments):
    """Calls a function in a thread that does not delay the program's exit, and returns its future."""
    future = Future()

    def call():
        try:
            future.set_result(function(*arguments))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=call, daemon=True).start()
    return future
