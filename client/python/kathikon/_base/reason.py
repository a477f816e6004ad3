"""Formats an exception, with its notes, causes and group members, as a job's failure reason."""
from __future__ import annotations

import os
import traceback
from collections import deque
from collections.abc import Iterator
from itertools import islice

from ..errors import Discard, Retry, Snooze, Stopped

REASON_BYTES = 4096  # the cluster's limit on a failure reason
ERRORS_MAX = 8  # exceptions in one reason
MEMBER_BYTES = 256  # of a group's member in the first line
PACKAGE_DIRECTORY = os.path.dirname(os.path.dirname(__file__)) + os.sep


def reason_of(error: BaseException, message: str | None = None) -> str:
    """Return a failure reason. This function never raises.

    The first line, such as `ValueError: text`, is used to group similar failures. The notes and the stack trace follow,
    innermost frame first, and then the same for each cause and group member. A `message` replaces the outermost
    exception's first line and stack trace.
    """
    try:
        related = _related(error)
        sections = [_section(_with_member(error), error) if message is None else [message, *_notes(error)]]
        sections += [_section(f"{label}: {headline(other)}", other) for label, other in islice(related, ERRORS_MAX - 1)]
        if next(related, None):
            sections.append(["More exceptions were omitted."])
        return _fit(sections)
    except BaseException:  # an exception's attributes are application code
        return cut(message or headline(error), REASON_BYTES)


def headline(error: BaseException) -> str:
    """Return the exception's type and message, as the last line of a Python traceback has them."""
    message = text_of(error.msg if isinstance(error, SyntaxError) else error).strip()
    return f"{type_name(error)}: {message}" if message else type_name(error)


def type_name(error: BaseException) -> str:
    kind = type(error)
    return kind.__qualname__ if kind.__module__ in ("builtins", "__main__") else f"{kind.__module__}.{kind.__qualname__}"


def text_of(value: object) -> str:
    """Return `str(value)`, or a placeholder if that raises."""
    try:
        return str(value)
    except BaseException:
        return "<str() failed>"


def cut(text: str, most: int) -> str:
    """Truncate to `most` bytes of UTF-8 at a character boundary. Unencodable characters become `?`."""
    return text.encode("utf-8", "replace")[:most].decode("utf-8", "ignore")


def chain(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the exception and all its causes, contexts and group members."""
    seen, waiting = set(), [error]
    while waiting:
        if (error := waiting.pop()) is not None and id(error) not in seen:
            seen.add(id(error))
            yield error
            waiting += [error.__cause__, error.__context__]
            waiting += error.exceptions if isinstance(error, BaseExceptionGroup) else ()


def _with_member(error: BaseException) -> str:
    """Return the headline. A group's first line also names its first unexpected exception, because a TaskGroup's message does not."""
    member = next(_unexpected(error), error)
    first, newline, rest = headline(error).partition("\n")
    if member is not error:
        first += f": {cut(headline(member), MEMBER_BYTES).splitlines()[0]}"
    return first + newline + rest


def _unexpected(error: BaseException) -> Iterator[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            yield from _unexpected(member)
    elif not isinstance(error, (Discard, Retry, Snooze, Stopped)):
        yield error


def _related(error: BaseException) -> Iterator[tuple[str, BaseException]]:
    """Yield the causes and group members with their labels, nearest first."""
    seen, waiting = {id(error)}, deque([error])
    while waiting:
        for label, other in _neighbors(waiting.popleft()):
            if id(other) not in seen:
                seen.add(id(other))
                waiting.append(other)
                yield label, other


def _neighbors(error: BaseException) -> Iterator[tuple[str, BaseException]]:
    if error.__cause__ is not None:
        yield "Caused by", error.__cause__
    if isinstance(error, BaseExceptionGroup):
        yield from (("Group member", member) for member in error.exceptions)
    if error.__context__ is not None and not error.__suppress_context__:
        yield "While handling", error.__context__


def _notes(error: BaseException) -> list[str]:
    return [f"  Note: {text_of(note)}" for note in getattr(error, "__notes__", ())]


def _section(first: str, error: BaseException) -> list[str]:
    frames = [(frame.f_code, number) for frame, number in traceback.walk_tb(error.__traceback__)]
    locations = [f"  {code.co_filename}:{number} in {code.co_name}" for code, number in reversed(frames)
                 if not code.co_filename.startswith(PACKAGE_DIRECTORY)]
    return [first, *_notes(error), *locations]


def _fit(sections: list[list[str]]) -> str:
    """Join the sections within the limit. Short sections stay whole, and long sections share the remaining bytes, so
    that a long message or a deep stack cannot push out a cause.
    """
    texts = [cut("\n".join(lines), REASON_BYTES) for lines in sections]
    left = REASON_BYTES - (len(texts) - 1)
    for done, index in enumerate(sorted(range(len(texts)), key=lambda index: len(texts[index].encode()))):
        texts[index] = cut(texts[index], left // (len(texts) - done))
        left -= len(texts[index].encode())
    return "\n".join(texts)
