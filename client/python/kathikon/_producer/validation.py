"""The cluster's rules for a new job. Only the spool applies them, because a node checks every other job."""
from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping
from typing import Any

from .._transport.transport import to_json

DAY_MS = 86_400_000
QUEUE_PADDING = " \t\r\n\v\f\u00a0\u200b\ufeff"  # a node removes these characters around a queue's name
DELAY_MS_MAX = 3650 * DAY_MS
TIME_MS_MAX = 253_402_300_799_999
Rule = tuple[str, Callable[[Any], Any]]  # what is expected, and its test


def _number(value: Any) -> Any:
    """Return the number in a string such as "5" or "5.0", which a node accepts. Return any other value unchanged."""
    found = re.fullmatch(r"0*([0-9]{1,20})(\.0+)?", value) if isinstance(value, str) else None
    return int(found[1]) if found else value


def _is_within(value: Any, low: int, high: int) -> bool:
    return isinstance(value, (int, float)) and not isinstance(value, bool) and low <= value <= high and value % 1 == 0


def _matches(value: Any, pattern: str) -> bool:
    return isinstance(value, str) and re.fullmatch(pattern, value) is not None


def _integer(low: int, high: int) -> Rule:
    return f"an integer from {low} to {high}", lambda value: _is_within(_number(value), low, high)


def _time(low: int) -> Rule:
    """Return the rule for a time. A node rejects milliseconds that look like seconds."""
    return "a time from 1974 to 9999", lambda value: _is_within(value, low, TIME_MS_MAX) and not 1e9 <= value < 1e11


def _text(size: int) -> Rule:
    return f"1 to {size} bytes of printable UTF-8", lambda value: _matches(value, r"[^\x00-\x1f\x7f]+") and len(value.encode(errors="replace")) <= size


def _json(size: int) -> Rule:
    return f"at most {size} bytes of JSON", lambda value: len(to_json(value)) <= size


def _list(count: int, item: Rule) -> Rule:
    return f"at most {count} items, each {item[0]}", lambda value: len(value) <= count and all(map(item[1], value))


ID: Rule = "32 hex digits or a UUID", lambda value: _matches(value, r"(?i)(?![0-]*$)([0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8})")
BOOLEAN: Rule = "true or false", lambda value: isinstance(value, bool)
RULES: dict[str, Rule] = {
    "id": (f"{ID[0]}; for any other value, use the option key", ID[1]),
    "worker": _text(255),
    "queue": ("at most 128 characters from A-Z a-z 0-9 . _ : / -",
              lambda value: isinstance(value, str) and _matches(value.strip(QUEUE_PADDING), r"[A-Za-z0-9._:/-]{0,128}")),
    "args": _json(1 << 20),
    "meta": _json(4096),
    "priority": _integer(0, 65535),
    "max_attempts": _integer(1, 65535),
    "lease_ms": _integer(1000, DAY_MS),
    "schedule_in_ms": _integer(0, DELAY_MS_MAX),
    "schedule_at_ms": _time(0),
    "tags": _list(16, _text(64)),
    "unique_key": _text(255),
    "unique_until": ('"start", "done" or a duration of at most 10 years',
                     lambda value: _is_within(value, 1, DELAY_MS_MAX) or _matches(value, r"start|done|\s*0*[1-9]\d*\s*(ms|sec|min|[smhdw])\s*")),
    "unique_replace": BOOLEAN,
    "after": _list(64, ID),
    "if_failed": ('"cancel", "run" or "wait"', lambda value: _matches(value, "cancel|run|wait")),
    "group": _text(128),
    "group_limit": _integer(1, 65535),
    "group_ordered": BOOLEAN,
    "group_rate_count": _integer(1, 1_000_000),
    "group_rate_period_ms": _integer(1, 31 * DAY_MS),
    "expires_in_ms": _integer(1, DELAY_MS_MAX),
    "expires_at_ms": _time(1),
}
NEEDS = {"unique_until": "unique_key", "unique_replace": "unique_key", "if_failed": "after",
         "group_limit": "group", "group_ordered": "group", "group_rate_count": "group"}
EXCLUDES = {"group_limit": "group_ordered", "expires_at_ms": "expires_in_ms"}


def find_problem(body: Mapping[str, Any]) -> str | None:
    """Return why a node would reject this request body, as "field: reason", or None."""
    for field, (expected, is_valid) in RULES.items():
        if field not in body:
            continue
        if not is_valid(body[field]):
            return f"{field}: expected {expected}"
        if field in NEEDS and NEEDS[field] not in body and body[field] not in (False, "done"):
            return f"{NEEDS[field]}: is required with {field}"
        if field in EXCLUDES and body.get(EXCLUDES[field]):
            return f"{field}: cannot be combined with {EXCLUDES[field]}"
    delay_ms = body["schedule_at_ms"] - time.time() * 1000 if body.get("schedule_at_ms") else body.get("schedule_in_ms", 0)
    if "expires_in_ms" in body and delay_ms >= body["expires_in_ms"]:
        return "expires_in_ms: must be longer than the job's delay, because it counts from the enqueue"
    return None
