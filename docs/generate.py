#!/usr/bin/env python3
"""Generates the tables in docs/reference from the tables in the source code.

    docs/generate.py            updates the pages (`make docs`)
    docs/generate.py --check    changes nothing, and exits with 1 if a page is out of date

Each table goes between the comments `<!-- NAME -->` and `<!-- end of NAME -->` of its page.
"""
import itertools
import math
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
STRING = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'  # adjacent C string literals

Rows = Iterator[tuple[str, ...]]  # the heading, then the rows

# The macros in braces come from limits.h. `size` and `time` format bytes and milliseconds.
LIMITS = {
    "Jobs that one request can enqueue or update": "{KTH_ENQUEUE_COUNT_MAX}",
    "Jobs returned by one claim":
        "{KTH_CLAIM_COUNT_MAX} jobs from {KTH_CLAIM_QUEUES_MAX} queues, about {KTH_CLAIM_BYTES_MAX:size} in total "
        "({KTH_CLAIM_UNPACKED_MAX:size} after decompression)",
    "Time that a claim can wait for jobs": "{KTH_WAIT_MS_MAX:time}",
    "Result of a job": "{KTH_RESULT_MAX:size}",
    "Error message of an attempt": "truncated to {KTH_REASON_MAX:size}, or to {KTH_REASON_FULL_MAX:size} while memory is full",
    "Error message of an earlier attempt": "truncated to {KTH_REASON_OLD_MAX:size}",
    "History of a job": "the last {KTH_ERRORS_MAX} errors and {KTH_HISTORY_MAX} events, "
    "or [fewer](../operations/sizing.md#memory-limit) while memory is full",
    "Progress note": "{KTH_NOTE_MAX:size}",
    "Checkpoint of a job": "{KTH_CHECKPOINT_MAX:size}",
    "Worker sessions": "{KTH_SESSIONS_MAX}, each with {KTH_SESSION_LEASES_MAX} leases and {KTH_SESSION_TASKS_MAX} declared tasks "
    "({KTH_SESSION_TASKS_BYTES_MAX:size}); a worker with more takes every task",
    "Queues": "{KTH_QUEUES_MAX}",
    "Schedules": "{KTH_SCHEDULES_MAX}",
    "Batches": "{KTH_BATCHES_MAX}, nested up to {KTH_BATCH_DEPTH_MAX} levels deep",
    "Users": "{KTH_USERS_MAX}, each with {KTH_RIGHTS_MAX} permissions and {KTH_TOKENS_MAX} access tokens",
    "Events kept for subscribers": "{KTH_EVENTS_MAX}",
    "Rows in one page of a list": "{KTH_PAGE_MAX}",
}
UNITS = {"size": ((2**20, "MiB"), (2**10, "KiB"), (1, "bytes")), "time": ((60_000, "minutes"), (1, "ms"))}


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def unquote(literals: str) -> str:
    """Returns the text of adjacent C string literals."""
    return "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals)).replace("\\n", "\n").replace('\\"', '"')


def number(expression: str) -> int:
    """Evaluates a C product such as `(64u * 1024)`."""
    return math.prod(int(word.rstrip("ul")) for word in re.findall(r"\w+", expression))


def summary(text: str) -> str:
    """Returns the first sentence of a setting's help, and the sentences about its default. The man page has the rest."""
    first, *others = re.split(r"(?<=\.) ", text)
    return " ".join([first, *(sentence for sentence in others if re.search(r"[Dd]efault|Required", sentence))])


def settings() -> Rows:
    yield "Setting", "Default", "Description"
    for name, default, text in re.findall(rf'KEY\((\w+), CONFIG_\w+, "(.*?)", [^,]+, [^,]+,\s*{STRING}\)', read("node/config/config_keys.c")):
        yield f"`{name}`", default and f"`{default}`", summary(unquote(text))


def limits() -> Rows:
    macros = dict(re.findall(r"^#define (\w+) +([^/\n]+)", read("raft_fsm/base/limits.h"), re.M))

    def show(match: re.Match[str]) -> str:
        value = number(macros[match[1]])
        size, unit = next(pair for pair in UNITS.get(match[2], ((1, ""),)) if value % pair[0] == 0)
        return f"{value // size:,} {unit}".rstrip()

    yield "Item", "Limit"
    for item, template in LIMITS.items():
        yield item, re.sub(r"\{(\w+):?(\w*)\}", show, template)


def codes() -> Rows:
    problems = {name: (status, f"`{kind}`") for name, status, kind in
                re.findall(r'\{KTH_(\w+), (\d+), "(\w+)"', read("rpc/api/problem.c")) if kind != "internal"}
    rows = [(*problems.get(name, ("", "")), f"`KTH_{name}`", unquote(text))
            for name, text in re.findall(rf"X\((ERR_\w+), \d+, {STRING}\)", read("raft_fsm/base/status.h"))]
    yield "HTTP", "Type", "C status", "Meaning"
    yield from sorted(rows, key=lambda row: row[0] or "999")


def commands() -> Rows:
    yield "Topic", "Commands"
    for topic, lines in re.findall(r'HEADING\("(.+)"\) *\\\n((?: +X\(.*\n)+)', read("client/cli/commands.h")):
        cells = []
        names: list[tuple[str, str]] = re.findall(r"X\(([a-z]+)_?(\w*)\)", lines)
        for first, family in itertools.groupby(names, key=lambda words: words[0]):
            seconds = [f"`{second.replace('_', '-')}`" for _, second in family if second]
            cells.append(f"`{first}` ({', '.join(seconds)})" if seconds else f"`{first}`")
        yield topic.capitalize(), ", ".join(cells)


PAGES: dict[str, Callable[[], Rows]] = {"cli.md": commands, "configuration.md": settings, "errors.md": codes, "jobs.md": limits}


def updated(text: str, table: Callable[[], Rows]) -> str:
    """Returns the text of a page with its table regenerated."""
    begin, end = f"<!-- {table.__name__} -->\n", f"<!-- end of {table.__name__} -->\n"
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n" for row in table()]
    lines.insert(1, "|---" * (lines[0].count("|") - 1) + "|\n")
    return f"{text[:text.index(begin)]}{begin}\n{''.join(lines)}\n{text[text.index(end):]}"


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["--check"]):
        sys.exit(__doc__)
    status = 0
    for name, table in PAGES.items():
        path = f"docs/reference/{name}"
        text = updated(read(path), table)
        if text == read(path):
            continue
        if arguments:
            print(f"{path} is out of date: run `make docs` and commit the result", file=sys.stderr)
            status = 1
        else:
            (ROOT / path).write_text(text, encoding="utf-8")
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
