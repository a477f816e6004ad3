"""The database transactions that a step can be part of. A step or a checkpoint is saved only after they have committed."""
from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Any

from .._base.logs import log
from ..errors import Stopped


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
        """Return whether the callback still waits for the commit. A rollback drops it."""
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


Transaction = DjangoTransaction | HookTransaction  # an open transaction or savepoint


class Commit:
    """Calls `save` once all of the transactions have committed. `what` names the saved thing in a warning."""

    def __init__(self, transactions: list[Transaction], save: Callable[[], None], what: str = "") -> None:
        self.transactions, self._save, self._what = transactions, save, what
        self._waiting: dict[Callable[[], None], Transaction] = {}
        for transaction in transactions:
            self._wait_for(transaction)

    def is_rolled_back(self) -> bool:
        return not all(transaction.will_call(callback) for callback, transaction in list(self._waiting.items()))

    def run(self) -> None:
        try:
            self._save()
        except (Exception, Stopped) as error:  # an exception would fail a job whose work is committed
            log.warning("%s was committed but not saved, so a retry may repeat its work: %s", self._what, error)

    def _wait_for(self, transaction: Transaction) -> None:
        def committed() -> None:
            if self._waiting.pop(committed, None) and not self._waiting:
                self.run()

        self._waiting[committed] = transaction
        transaction.on_commit(committed)


@dataclass
class DeferredSave:
    number: int  # commit callbacks run in any order
    commit: Commit
    value: Any = None
    is_unmarked: bool = False  # whether the handler has omitted `external`


class DeferredSaves:
    """The calls of save_checkpoint() that wait for a commit. The checkpoint's lock guards them, except during a snooze."""

    def __init__(self, what: str) -> None:
        self._what = what
        self._saves: list[DeferredSave] = []  # oldest first
        self._snoozed: list[DeferredSave] = []  # the unmarked saves that were waiting when the handler snoozed
        self._last = self._written = 0

    def add(self, value: Any, transactions: list[Transaction], is_marked: bool, write: Callable[[DeferredSave], None]) -> None:
        if (save := self.latest()) is None or save.commit.transactions != transactions:
            self._last += 1
            new: DeferredSave = DeferredSave(self._last, Commit(transactions, lambda: write(new), self._what))
            self._saves.append(save := new)
        save.value, save.is_unmarked = value, not is_marked

    def latest(self) -> DeferredSave | None:
        while self._saves and not self._is_waiting(self._saves[-1]):
            self._saves.pop()
        return self._saves[-1] if self._saves else None

    def supersede(self) -> None:
        """Drop all saves so far, because a later value has been written."""
        self._written = self._last

    def take(self, save: DeferredSave) -> bool:
        """Return whether a committed save is newer than the written value, which it then replaces."""
        is_newer, self._written = save.number > self._written, max(save.number, self._written)
        return is_newer

    def note_snooze(self) -> None:
        """Record the saves that a snooze is about to roll back."""
        self._snoozed = [save for save in list(self._saves) if save.is_unmarked and self._is_waiting(save)] or self._snoozed

    def is_undone_by_snooze(self) -> bool:
        return any(save.number > self._written and save.commit.is_rolled_back() for save in self._snoozed)

    def _is_waiting(self, save: DeferredSave) -> bool:
        return save.number > self._written and not save.commit.is_rolled_back()
