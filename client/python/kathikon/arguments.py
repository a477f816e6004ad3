"""Errors that name an argument of the wrong type.

These checks reject only what the call could not use anyway, and raise the class that using it would, because programs catch that class.
"""
from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeVar
from urllib.parse import quote

T = TypeVar("T")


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
