"""Edits the generated parts of the result pages, and labels each figure with the release of this source tree."""
import contextlib
import io
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from languages.tables import TITLES

RELEASE = re.findall(r'NODE_VERSION "([\d.]+)', (Path(__file__).resolve().parents[2] / "node/version.h").read_text())[0]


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


def read_ratios(page: Path, synced: int) -> dict[tuple[str, str], str]:
    """Returns the ratio of each row in one language table, or "tie" if its interval includes 1. The key is the workload and the other queue."""
    [table] = (part for part in split(page, "languages")[1].split("\n\n") if part.startswith(f"| {TITLES[synced]} |"))
    rows = re.findall(r"(?m)^\| \S+ (.+) \| \S+ \| (\S+): \S+ \| (\S+) \((\S+) to (\S+)\)", table)
    return {(workload, peer): "tie" if float(low) <= 1 <= float(high) else f"{ratio}×" for workload, peer, ratio, low, high in rows}


def write_headline(root: Path) -> None:
    """Copies the README's figures from the benchmark page, so that the two always agree."""
    page = root / "docs/benchmarks.md"
    throughput, failover = (read_rows(page, mark) for mark in ("throughput", "failover"))
    [cores] = re.findall(r"on (\d+) cores", split(page, "throughput")[1])
    peers = "BullMQ", "Sidekiq", "pg-boss", "graphile-worker"
    text = format_row("Kathikon's jobs per second, relative to", *peers) + "|---" * 5 + "|\n"
    for synced, batching in (3, "worker, both sides batching"), (0, "worker with `prefetch`"):
        ratios = read_ratios(page, synced)
        text += f"| **{TITLES[synced]}** |{'|' * 4}\n"
        for workload, label in ("worker", "Default worker"), (batching, batching.capitalize()), ("enqueue, 1 caller", "One caller enqueueing"):
            text += format_row(label, *(ratios.get((workload, peer), "-") for peer in peers))
    crash, silent = failover["The leader crashes"], failover["The leader stops responding"]
    releases = {crash[-1], silent[-1], *(re.findall(r"on release ([\d.]*\d)", split(page, mark)[1])[0] for mark in ("throughput", "languages"))}
    measured = " and ".join(sorted(releases, key=lambda release: [*map(int, release.split("."))]))
    replace(root / "README.md", "headline", f"""{text}
**Kathikon is slower where the ratio is below 1.** A ratio is the median of paired runs{", and a tie is within their noise" * ("| tie" in text)}.
In these [benchmarks](docs/benchmarks.md) of {measured}, jobs do nothing, all workers have four slots, `prefetch` holds 256 jobs, and all
processes share {cores} cores and one disk. Synced servers write every job to disk, and Redis is made to wait for a replica.
Kathikon's three nodes always sync. From C, 64 connections enqueue {throughput["Enqueue, 64 connections"][0]} jobs/s.
Failover takes {crash[0]} ms if the leader's process crashes, and {silent[0]} ms if its machine stops responding.
""")
