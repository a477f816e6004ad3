"""Checks that a subject's differences.txt lists exactly the differences between each release's output and today's.

    compare.py DIFFERENCES CHANGELOG OUTPUTS
    compare.py DIFFERENCES CHANGELOG

The second form prints the values of KATHIKON_COMPAT that the listed conflicts need. OUTPUTS is a directory with today.txt,
today-VALUE.txt for each of these values, and VERSION.txt for each release. A release that did not run has VERSION.skipped instead, and
its entries are checked only against today's results. README.md describes the formats.
"""
import itertools
import sys
from collections import defaultdict, namedtuple
from collections.abc import Iterator
from pathlib import Path

Change = namedtuple("Change", "case was now")
Entry = namedtuple("Entry", "place releases changes regression is_conflict")
# The keywords that can follow each keyword of an entry.
START, END = "the start of the entry", "the end of the entry"
NEXT = {START: ["releases"], "releases": ["case"], "case": ["was"], "was": ["now"], "now": ["case", "wrong", "regression", "conflict"],
        "wrong": ["changelog"], "changelog": [END], "regression": [END], "conflict": [END]}


class Malformed(Exception):
    """An input cannot be compared."""


def read_output(path):
    """Returns the result of each combination that a program printed."""
    results = {}
    for number, line in enumerate(path.read_text().splitlines(), 1):
        case, _, result = (part.strip() for part in line.partition(": "))
        if not case or not result:
            raise Malformed(f"{path}:{number}: expected COMBINATION: RESULT, but found {line!r}")
        if case in results:
            raise Malformed(f"{path}:{number}: the combination {case!r} is printed twice")
        results[case] = result
    return results


def parse_entry(lines, changelog):
    """Returns the entry in a list of (place, line)."""
    values, previous = defaultdict(list), START
    for place, line in lines:
        keyword, *value = line.split(maxsplit=1)
        if keyword not in NEXT[previous]:
            raise Malformed(f"{place}: expected {' or '.join(NEXT[previous])}, but found {keyword!r}")
        if not value:
            raise Malformed(f"{place}: {keyword} needs a value")
        if keyword == "changelog" and " ".join(value[0].split()) not in changelog:
            raise Malformed(f"{place}: the changelog does not contain {value[0]!r}")
        values[keyword] += value
        previous = keyword
    if END not in NEXT[previous]:
        raise Malformed(f"{place}: expected {' or '.join(NEXT[previous])} after this line")
    changes = list(map(Change, values["case"], values["was"], values["now"]))
    return Entry(lines[0][0], values["releases"][0].split(), changes, "".join(values["regression"]), "conflict" in values)


def read_entries(path, changelog_path):
    """Returns the entries of a differences.txt. A subject without differences needs no file."""
    changelog = " ".join(changelog_path.read_text().split())
    text = path.read_text() if path.exists() else ""
    lines = [(f"{path}:{number}", line.strip()) for number, line in enumerate(text.splitlines(), 1) if not line.lstrip().startswith("#")]
    return [parse_entry(list(group), changelog) for is_blank, group in itertools.groupby(lines, lambda line: not line[1]) if not is_blank]


def setting_for(release: str) -> str:
    """Returns the value of KATHIKON_COMPAT that restores a release's behavior. The oldest value also covers the earlier releases."""
    return "0.4" if release in ("0.2.0", "0.3.0") else release.rpartition(".")[0]


def needed_settings(entries: list[Entry]) -> list[str]:
    """Returns the values of KATHIKON_COMPAT with which today's code must also run."""
    return sorted({setting_for(release) for entry in entries if entry.is_conflict for release in entry.releases})


def conflict_problems(entries: list[Entry], restored: dict[str, dict[str, str]]) -> Iterator[str]:
    """Yields a message for each conflict in which KATHIKON_COMPAT does not restore the release's result."""
    for entry in entries:
        for setting, change in itertools.product(needed_settings([entry]), entry.changes):
            result = restored[setting].get(change.case, "(no such line)")
            if result != change.was:
                yield (f"{entry.place}: KATHIKON_COMPAT={setting} does not restore {change.case!r}\n"
                       f"  expected: {change.was}\n  printed:  {result}")


def entry_problems(entries, releases, skipped, today):
    """Yields a message for each listed difference that is stale or repeated."""
    seen = set()
    for entry in entries:
        for release, change in itertools.product(entry.releases, entry.changes):
            was = change.was if release in skipped else releases.get(release, {}).get(change.case)
            now = today.get(change.case)
            if release not in releases and release not in skipped:
                yield f"{entry.place}: {release} is not a release; the releases are {' '.join([*skipped, *releases])}"
            elif (release, change.case) in seen:
                yield f"{entry.place}: {change.case!r} is listed twice for {release}"
            elif was == now or (was, now) != (change.was, change.now):
                yield (f"{entry.place}: {change.case!r} is stale, so update or remove it\n"
                       f"  {release} prints: {was or '(no such line)'}\n  today prints: {now or '(no such line)'}")
            seen.add((release, change.case))


def output_problems(entries, releases, today, path):
    """Yields a message for each combination that today's code lacks, and entries to paste for the unlisted differences."""
    if not any(releases.values()):
        yield "no release printed anything, so nothing was compared"
    listed = {pair for entry in entries for pair in itertools.product(entry.releases, entry.changes)}
    unlisted = defaultdict(list)
    for release, results in releases.items():
        for case, was in results.items():
            change = Change(case, was, today.get(case))
            if change.now is None:
                yield f"{release} prints {case!r}, but today's code does not"
            elif was != change.now and (release, change) not in listed:
                unlisted[change].append(release)
    if unlisted:
        yield f"the behavior has changed. Restore it, or complete these entries and add them to {path}:\n" + "".join(
            f"\nreleases   {' '.join(versions)}\ncase       {case}\nwas        {was}\nnow        {now}\nwrong\nchangelog\n"
            for (case, was, now), versions in unlisted.items())


def by_version(paths: Iterator[Path]) -> list[Path]:
    """Returns files that are named after releases, the oldest release first."""
    return sorted(paths, key=lambda path: [*map(int, path.stem.split("."))])


def main(differences, changelog, outputs):
    """Prints the known regressions and the problems, and returns the exit code."""
    subject = differences.parent.name
    try:
        entries = read_entries(differences, changelog)
        today = read_output(outputs / "today.txt")
        releases = {path.stem: read_output(path) for path in by_version(outputs.glob("[0-9]*.txt"))}
        restored = {setting: read_output(outputs / f"today-{setting}.txt") for setting in needed_settings(entries)}
    except Malformed as error:
        print(f"FAILED: {subject}: {error}")
        return 1
    for entry in entries:
        if entry.regression:
            print(f"known regression of {subject}, compared with {' '.join(entry.releases)}: {entry.regression}")
    if any(entry.regression for entry in entries):
        print(f"WARNING: tests/releases/behavior/{subject}/differences.txt lists known regressions")
    skipped = [path.stem for path in by_version(outputs.glob("*.skipped"))]
    problems = [*entry_problems(entries, releases, skipped, today), *conflict_problems(entries, restored),
                *output_problems(entries, releases, today, differences)]
    for problem in problems:
        print(f"FAILED: {subject}: {problem}")
    if problems:
        return 1
    for release, results in releases.items():
        if results:
            print(f"ok  {subject}: {len(results)} combinations of {release}, of which {len(results.items() - today.items())} differ as listed")
    return 0


def print_settings(differences: Path, changelog: Path) -> int:
    """Prints the values of KATHIKON_COMPAT that the conflicts need, and returns the exit code."""
    try:
        print(*needed_settings(read_entries(differences, changelog)))
    except Malformed as error:
        print(f"FAILED: {differences.parent.name}: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    command = {3: print_settings, 4: main}.get(len(sys.argv))
    sys.exit(command(*map(Path, sys.argv[1:])) if command else __doc__)
