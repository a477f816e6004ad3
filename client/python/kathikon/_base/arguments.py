"""Errors that name an unknown option, or an argument of the wrong type."""
from __future__ import annotations

import difflib
import functools
import inspect
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import ParamSpec, TypeVar
from urllib.parse import quote

P = ParamSpec("P")
T = TypeVar("T")


def check_names(given: Iterable[str], known: Collection[str], advice: Mapping[str, str] | None = None, others: Iterable[str] = ()) -> None:
    """Raise TypeError for an unknown option, with its `advice` or with the nearest name, which may be one of the `others`."""
    for name in given:
        if name not in known:
            nearest = difflib.get_close_matches(name, [*known, *others], 1, cutoff=0.7)
            hint = f"did you mean {nearest[0]!r}?" if nearest else f"the options are {', '.join(known)}"
            raise TypeError(f"unknown option {name!r}; {(advice or {}).get(name, hint)}")


def checks_names(function: Callable[P, T]) -> Callable[P, T]:
    """Make a function suggest the nearest name for an unknown keyword argument."""
    known = [name for name in inspect.signature(function).parameters if name != "self"]

    @functools.wraps(function)
    def checked(*arguments: P.args, **options: P.kwargs) -> T:
        check_names(options, known)
        return function(*arguments, **options)
    return checked


def wrong_type(name: str, expected: str, value: object, kind: type[Exception] = TypeError) -> Exception:
    """Return the error for an argument. It omits the value, which may be a secret."""
    return kind(f"{name}: expected {expected}, not a value of type {type(value).__name__}")


def items(values: Iterable[T], name: str, expected: str) -> Iterator[T]:
    """Return an iterator over the argument."""
    if not isinstance(values, Iterable) and not hasattr(values, "__getitem__"):
        raise wrong_type(name, expected, values)
    return iter(values)


def segment(value: str, name: str) -> str:
    """Return the argument as a segment of a URL's path."""
    try:
        return quote(value, "")
    except TypeError:
        raise wrong_type(name, "a string", value) from None
