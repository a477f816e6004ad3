"""State that a forked process must not share with its parent: connections, locks, and records of threads.

Servers such as uWSGI fork in C and skip the hooks of os.register_at_fork(), so each access compares the process id.
"""
from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Generic, TypeVar

T = TypeVar("T")


class ProcessLocal(Generic[T]):
    """A value that each process creates on first use.

    `disown` gets each inherited value. The value stays referenced, because its finalizers could disturb the parent.
    """

    def __init__(self, create: Callable[[], T], disown: Callable[[T], None] = lambda _: None) -> None:
        self._create, self._disown = create, disown
        self._values: dict[int, T] = {}
        self._inherited: list[T] = []

    def get(self) -> T:
        """Return this process's value. It takes no lock, because a fork could inherit a held lock."""
        pid = os.getpid()
        if (value := self._values.get(pid)) is not None:
            return value
        for other in set(self._values) - {pid}:
            with suppress(KeyError):  # another thread was faster
                self._inherited.append(inherited := self._values.pop(other))
                self._disown(inherited)
        return self._values.setdefault(pid, self._create())
