"""The database transactions that a step can be part of. A step is saved only after they have committed."""
from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Any, Protocol


class Transaction(Protocol):
    """An open transaction or savepoint."""

    def on_commit(self, callback: Callable[[], None]) -> None: ...

    def will_call(self, callback: Callable[[], None]) -> bool:
        """Return whether the callback still waits for the commit. A rollback drops it."""


@dataclass
class DjangoTransaction:
    """The innermost `atomic` block of a Django connection."""

    _connection: Any
    _savepoints: list[str | None]  # distinguishes the blocks of one transaction

    def on_commit(self, callback: Callable[[], None]) -> None:
        self._connection.on_commit(callback)
        callbacks = self._connection.run_on_commit
        callbacks.insert(0, callbacks.pop())  # Django skips the callbacks that follow one that raises

    def will_call(self, callback: Callable[[], None]) -> bool:
        return any(entry[1] is callback for entry in self._connection.run_on_commit)


def used_connections() -> list[Any]:
    """Return the Django connections that the calling thread has used."""
    connections = getattr(sys.modules.get("django.db"), "connections", None)
    if connections is None or not sys.modules["django.conf"].settings.configured:
        return []
    used = (getattr(connections._connections, alias, None) for alias in connections)  # all() would load every driver
    return [one for one in used if one is not None]


def of_django() -> list[Transaction]:
    """Return the calling thread's open Django transactions."""
    return [DjangoTransaction(one, list(one.savepoint_ids)) for one in used_connections() if one.in_atomic_block]


class HookTransaction:
    """The transaction of a worker's `transaction` hook. It has committed if neither the handler nor the hook raised."""

    def __init__(self, is_handler_async: bool) -> None:
        self._is_handler_async = is_handler_async
        self._is_django = self._is_open = False
        self._callbacks: list[Callable[[], None]] = []

    @contextmanager
    def inside(self, hook: AbstractContextManager[Any]) -> Iterator[None]:
        outer, has_succeeded = len(of_django()), False
        try:
            with hook:
                self._is_django, self._is_open = len(of_django()) > outer, True
                yield
                has_succeeded = True
        finally:
            callbacks, self._callbacks, self._is_open = self._callbacks, [], False
        for callback in callbacks if has_succeeded else ():
            callback()

    def added_to(self, django: list[Transaction]) -> list[Transaction]:
        """Return all transactions of a step, given its Django transactions. If the hook is Django's `atomic`, Django
        knows better whether it has committed, and an async handler uses other connections.
        """
        is_redundant = self._is_django and (bool(django) or self._is_handler_async)
        return [*django, self] if self._is_open and not is_redundant else django

    def on_commit(self, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    def will_call(self, callback: Callable[[], None]) -> bool:
        return callback in self._callbacks


class Commit:
    """Calls `then` once all of the transactions have committed."""

    def __init__(self, transactions: list[Transaction], then: Callable[[], None]) -> None:
        self.transactions, self.then = transactions, then
        self._waiting: dict[Callable[[], None], Transaction] = {}
        for transaction in transactions:
            self._wait_for(transaction)

    def is_rolled_back(self) -> bool:
        return not all(transaction.will_call(callback) for callback, transaction in list(self._waiting.items()))

    def _wait_for(self, transaction: Transaction) -> None:
        def committed() -> None:
            if self._waiting.pop(committed, None) and not self._waiting:
                self.then()

        self._waiting[committed] = transaction
        transaction.on_commit(committed)
