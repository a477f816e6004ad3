"""Edits the generated parts of the result pages, and labels each figure with the release of this source tree."""
import contextlib
import io
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from languages.tables import TITLES

RELEASE = re.findall(r'NODE_VERSION "([\d.]+)', (Path(__file__).resolve().parents[2] / "node/version.h").read_text())[0]
PEERS = {"BullMQ": "JavaScript", "Sidekiq": "Ruby"}
# The README's rows: a label, the key of a language table, and a workload in that table.
HEADLINE: list[tuple[str, int | str, str]] = [
    ("**Three imitated zones:** worker", "imitated", "worker"),
    ("One caller enqueueing", "imitated", "enqueue, 1 caller"),
    ("**One machine:** worker", 3, "worker"),
    ("One caller enqueueing", 3, "enqueue, 1 caller"),
    ("**Redis without persistence:** worker", 0, "worker"),
    ("Worker with `prefetch=256`", 0, "worker with `prefetch`"),
    ("One caller enqueueing", 0, "enqueue, 1 caller"),
]


def split(path: Path, mark: str) -> tuple[str, str, str]:
    """Returns the text before, inside and after the generated part."""
    begin, end = f"<!-- {mark} -->\n\n", f"\n<!-- end of {mark} -->\n"
    before, rest = path.read_text(encoding="utf-8").split(begin)
    inside, after = rest.split(end)
    return before + begin, inside, end + after


def replace(path: Path, mark: str, text: str) -> None:
    before, _, after = split(path, mark)
    path.write_text(before + text + after, encoding="utf-8")


def write_between(path: Path, mark: str, output: Callable[..., None], *what: object, versions: str = "") -> None:
    """Replaces a whole part with what output(*what) prints. `versions` names the other software that was measured."""
    with contextlib.redirect_stdout(io.StringIO()) as text:
        output(*what)
    replace(path, mark, f"{text.getvalue()}\nMeasured on release {RELEASE}{versions and ', with '}{versions}.\n")


def format_row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |\n"


def read_rows(path: Path, mark: str) -> dict[str, list[str]]:
    """Returns the other cells of each row, keyed by its first cell."""
    rows = [line[2:-2].split(" | ") for line in split(path, mark)[1].splitlines() if line.startswith("| ")]
    return {label: cells for label, *cells in rows}


def update_rows(path: Path, mark: str, rows: Mapping[str, Sequence[str | None]]) -> None:
    """Updates the existing rows of a table whose last column is the release. None leaves a cell unchanged."""
    text, old = split(path, mark)[1], read_rows(path, mark)
    for label, cells in rows.items():
        if label in old:
            merged = (cell or kept for cell, kept in zip([*cells, RELEASE], old[label], strict=True))
            text = text.replace(format_row(label, *old[label]), format_row(label, *merged))
        else:
            print(f"{path} has no row for: {label}", file=sys.stderr)
    replace(path, mark, text)


def read_results(page: Path, key: int | str) -> dict[tuple[str, str], str]:
    """Returns each row's rate and ratio in one language table, keyed by the workload and the other queue. A ratio whose interval
    includes 1 is a tie."""
    [table] = (part for part in split(page, "languages")[1].split("\n\n") if part.startswith(f"| {TITLES[key]} |"))
    rows = re.findall(r"(?m)^\| \S+ (.+) \| (\S+) \| (\S+): \S+ \| (\S+) \((\S+) to (\S+)\)", table)
    return {(workload, peer): f"{rate} ({'tie' if float(low) <= 1 <= float(high) else ratio + '×'})"
            for workload, rate, peer, ratio, low, high in rows}


def write_headline(root: Path) -> None:
    """Copies the README's figures from the benchmark page, so that the two always agree."""
    page = root / "docs/benchmarks.md"
    throughput, failover = (read_rows(page, mark) for mark in ("throughput", "failover"))
    [cores] = re.findall(r"on (\d+) cores", split(page, "throughput")[1])
    peers = dict(re.findall(r"(BullMQ|Sidekiq) ([\d.]*\d)", split(page, "languages")[1]))
    text = format_row("Jobs per second", *(f"{language}, against {peer} {peers.get(peer, '')}".strip() for peer, language in PEERS.items()))
    text += "|---" * 3 + "|\n"
    for label, key, workload in HEADLINE:
        results = read_results(page, key)
        text += format_row(label, *(results.get((workload, peer), "-") for peer in PEERS))
    crash, silent = failover["The leader crashes"], failover["The leader stops responding"]
    releases = {crash[-1], silent[-1], *(re.findall(r"on release ([\d.]*\d)", split(page, mark)[1])[0] for mark in ("throughput", "languages"))}
    measured = " and ".join(sorted(releases, key=lambda release: [*map(int, release.split("."))]))
    replace(root / "README.md", "headline", f"""{text}
**Kathikon is slower where the ratio is below 1.** A ratio is the median of paired runs{", and a tie is within their noise" * ("(tie)" in text)}.
In these [benchmarks](docs/benchmarks.md) of {measured}, jobs do nothing, workers have four slots, and all processes share {cores} cores.
Kathikon's three nodes always sync. In the first four rows, Redis also has three syncing servers, and waits for a replica.
From C, 64 connections enqueue {throughput["Enqueue, 64 connections"][0]} jobs/s.
Failover takes {crash[0]} ms if the leader's process crashes, and {silent[0]} ms if its machine stops responding.
""")
