#!/usr/bin/python3
"""Plays random histories on real nodes, and judges the four promises of docs/guides/promises.md. See README.md."""
import argparse
import sys
import textwrap
from collections import defaultdict
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
import limits
from harness import Failure
from histories import generate
from rounds import play_round, rounds_of
from shrinking import shrink

SEEDS_AT_ONCE = 4000


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default: 1)")
    parser.add_argument("--count", type=int, default=600, help="the number of histories (default: 600)")
    parser.add_argument("--steps", type=int, default=30, help="the length of a history (default: 30)")
    parser.add_argument("--jobs", type=int, default=4, help="the number of rounds that run at once (default: 4)")
    parser.add_argument("--shrink", type=int, default=3, metavar="N", help="shrink a history for N kinds of violation (default: 3)")
    parser.add_argument("--only", default="", metavar="TEXT", help="report only the kinds of violation that contain this text")
    parser.add_argument("--forbid", action="append", default=[], choices=limits.Limit.__members__, metavar="LIMIT",
                        help="do not allow this exception of limits.py, to see a history that needs it")
    arguments = parser.parse_args()
    if min(arguments.count, arguments.steps, arguments.jobs) < 1:
        parser.error("--count, --steps and --jobs must be positive")
    return arguments


def search(pool, arguments):
    """Returns the failing seeds with their outcomes for each kind of violation, and the number of histories that were not judged."""
    found, too_slow, end = defaultdict(dict), 0, arguments.seed + arguments.count
    for first in range(arguments.seed, end, SEEDS_AT_ONCE):
        histories = {seed: generate(seed, arguments.steps) for seed in range(first, min(first + SEEDS_AT_ONCE, end))}
        for outcomes in pool.map(play_round, rounds_of(histories)):
            for seed, outcome in outcomes.items():
                too_slow += outcome.was_too_slow
                for kind in outcome.violations:
                    if arguments.only in kind:
                        found[kind][seed] = outcome
    return dict(sorted(found.items())), too_slow


def show(kind, seed, outcome, arguments):
    print(f"\n{kind} (job {outcome.violations[kind]})")
    for step, effects in outcome.log:
        print(f"    {str(step):64}", textwrap.shorten(", ".join(effects), 400))
    forbids = "".join(f" --forbid {name}" for name in arguments.forbid)
    print(f"  repeat: tests/promises/main.py --seed {seed} --count 1 --steps {arguments.steps}{forbids}", flush=True)


def main():
    arguments = parse_arguments()
    if missing := limits.missing_from_manual():
        sys.exit("\n".join("{} lacks the sentence: {}".format(*limit.value) for limit in missing))
    print(f"seeds {arguments.seed} to {arguments.seed + arguments.count - 1}", flush=True)
    forbidden = [limits.Limit[name] for name in arguments.forbid]
    with ProcessPoolExecutor(arguments.jobs, initializer=limits.forbid, initargs=forbidden) as pool:
        found, too_slow = search(pool, arguments)
        for kind, outcomes in found.items():
            print(f"{len(outcomes):5}  {kind} (seeds {', '.join(map(str, sorted(outcomes)[:4]))})", flush=True)
        firsts = [(kind, min(outcomes)) for kind, outcomes in found.items()][:arguments.shrink]
        shrunk = [pool.submit(shrink, generate(seed, arguments.steps), kind, found[kind][seed]) for kind, seed in firsts]
        for (kind, seed), future in zip(firsts, shrunk):
            show(kind, seed, future.result(), arguments)
    print(f"{len(found)} kinds of violation in {arguments.count} histories, of which {too_slow} ran too slowly to be judged to the end")
    return 1 if found or too_slow > arguments.count / 2 else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
