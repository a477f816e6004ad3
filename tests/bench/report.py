#!/usr/bin/env python3
"""Creates tables and plots from the JSON lines of bench_cluster, capacity_large.py, peers/run.sh and languages/run.py.

    report.py FILE...                     prints Markdown tables with the medians of all runs
    report.py --plots DIRECTORY FILE...   writes an SVG scaling plot for each axis named in an `along` field
    report.py --publish ROOT FILE...      updates the parts of README.md and the result pages that the files have results for
"""
import collections
import json
import math
import os
import statistics
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from languages import tables as language_tables  # noqa: E402
from languages.rows import ROWS  # noqa: E402
from pages import RELEASE, update_rows, write_between, write_headline  # noqa: E402

# The phases that run on every system. The other systems have no con-ahead64 phase, so it is compared with their con-conc64.
COMPARED = ["enq-sync", "enq-conc64", "enq-pipe256", "enq-batch100", "con-conc64", "con-ahead64", "con-batch100", "mixed-peak"]
THEIRS = {"con-ahead64": "con-conc64"}
# Targets, as a multiple of the rate of a system with the same number of nodes.
BARS = {"enq-conc64": ("nats-3", 3), "enq-pipe256": ("nats-3", 4)}
OURS = "kathikon-3"


def read(paths):
    """Returns the header lines, the phases grouped by (peer, phase) in input order, and the rows of the language benchmark."""
    lines = collections.OrderedDict()
    headers = []
    languages = []
    for path in paths:
        with open(path, encoding="utf-8") as file:
            for text in file:
                if not text.startswith("{"):
                    continue
                line = json.loads(text)
                if "header" in line:
                    headers.append(line)
                elif "language" in line:
                    languages.append(line)
                else:
                    lines.setdefault((line["peer"], line["phase"]), []).append(line)
    return headers, lines, languages


def plain(runs):
    """Returns the runs that are not points of a plot."""
    return [line for line in runs if "along" not in line]


def median(lines, field):
    values = [line[field] for line in lines if field in line]
    return statistics.median(values) if values else None


def rate(lines, peer, phase):
    """Returns the jobs per second of a system in a phase, or None if the phase was not measured."""
    name = phase if peer.startswith("kathikon") else THEIRS.get(phase, phase)
    return median(plain(lines.get((peer, name), [])), "jobs_per_s")


def figure(value):
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}"


def row(*cells):
    print("| " + " | ".join(str(cell) for cell in cells) + " |")


def title(*cells):
    row(*cells)
    print("|" + "---|" * len(cells))


def ceiling(lines, cores):
    """Returns the jobs per second at which the nodes and the load generator would saturate all cores."""
    cost = median(lines, "srv_us_per_job"), median(lines, "cli_us_per_job")
    return None if None in cost else cores * 1e6 / sum(cost)


def nodes_of(peer):
    return peer.split("-")[1]


def print_comparison(lines, cores):
    """Prints the throughput of each system next to Kathikon with the same number of nodes."""
    others = {peer for peer, phase in lines if phase in COMPARED and not peer.startswith("kathikon")}
    if not others:
        return
    peers = sorted(others | {f"kathikon-{nodes_of(peer)}" for peer in others},
                   key=lambda peer: (nodes_of(peer), not peer.startswith("kathikon"), peer))
    print("\nJobs per second:\n")
    title("phase", *peers, "target", "met", f"{OURS}, separate disks", f"{OURS}, CPU limit of {cores} cores")
    for phase in COMPARED:
        rates = {peer: rate(lines, peer, phase) for peer in peers}
        bar = reached = "-"
        if phase in BARS and rates[OURS] and rates.get(BARS[phase][0]):
            peer, times = BARS[phase]
            ratio = rates[OURS] / rates[peer]
            bar, reached = f"{times} x {peer}", f"{'yes' if ratio >= times else '**no**'}, {ratio:.1f}"
        row(phase, *(figure(rates[name]) for name in peers), bar, reached,
            figure(median(lines.get((OURS, phase.replace("-", "-own-", 1)), []), "jobs_per_s")),
            figure(ceiling(plain(lines.get((OURS, phase), [])), cores)))
    use = {name: median(lines.get((name, "mixed-peak"), []), "srv_us_per_job") for name in peers}
    row("server CPU, us per job, mixed-peak", *(figure(use[name]) for name in peers), "-", "-", "-", "-")


BESIDE = {
    "due": "a million scheduled jobs become due at once",
    "retry": "a million failed jobs become due at once",
    "retention": "a million completed jobs are removed at once",
    "catch-up": "a lagging follower catches up",
}


CROWDS = {
    "claims": "10,000 blocked claims",
    "waits": "100,000 waits for unfinished jobs",
    "quiet-followers": "100,000 subscribers to an idle queue",
    "followers": "1,000 subscribers to all events",
    "listings": "1,000 concurrent list requests",
    "stale-listings": "1,000 concurrent stale list requests",
    "removed": "the ids of 200,000 removed jobs",
    "queues": "100,000 queues without workers",
}
# Control experiments with known results, which validate the method.
CONTROLS = {"none": "none (expected: 1.00)", "halted": "leader paused 20% of the time (expected: 0.80)"}


def ratio(above, below):
    return above / below if above is not None and below else None


def payload_targets(lines):
    """Yields the targets for jobs whose args are on disk, in the format of held()."""
    def of(phase, field="value", peer="kathikon-1"):
        return median(lines.get((peer, phase), []), field)

    def relative(name, peer):
        return ratio(of(f"{name}-disk", "jobs_per_s", peer), of(f"{name}-memory", "jobs_per_s", peer))

    yield "Peak memory with 1 GB of 10 KB jobs waiting", of("backlog-memory"), "<=", 300, "MB"
    yield "Memory per job whose arguments are on disk", of("stored-memory"), "<=", 330, "bytes"
    yield "Snapshot size per job", of("stored-snapshot"), "<=", 120, "bytes"
    yield "Enqueue rate of 10 KB jobs on 3 nodes, relative to `payload_max = 0`", relative("enq-10k", OURS), ">=", 0.8, ""
    yield "Bytes written per byte of args, beside a backlog of 1 GB", ratio(
        of("backlog-traffic", "bytes_per_job") or None, of("backlog-traffic", "size")), "<=", 2.5, ""
    yield "Processing rate of an uncached backlog, relative to `payload_max = 0`", relative("cold", "kathikon-1"), ">=", 0.5, ""
    yield "Bytes sent to a lagging follower per byte that it missed, excluding the snapshot", ratio(
        of("catch-up-traffic", peer=OURS), 100), "<=", 1.1, ""
    for work in ("sweep", "scrub", "search"):
        yield f"p99 of enqueue during a {work}, relative to baseline", ratio(
            of(f"payloads-{work}", "enq_p99_us"), of("payloads-idle", "enq_p99_us")), "<=", 2, ""


def capacity_targets(lines):
    """Yields the targets of `make capacity`, in the format of held()."""
    def of(phase):
        return median(lines.get((OURS, phase), []), "value")

    yield "Jobs of 4 KB held by 3 nodes of 2 GiB each", of("capacity-jobs"), ">=", 2500000, "jobs"
    yield "Rejected while one of these nodes was replaced", of("capacity-rejected"), "<=", 0, "jobs"
    yield "Restart of one of these nodes", of("capacity-restart"), "<=", 30, "s"


def held(lines):
    """Yields the performance targets as (description, measured value, comparison, target, unit)."""
    def of(phase, field, peer=OURS):
        return median(lines.get((peer, phase), []), field)

    yield "server CPU per job in enq-conc64", median(plain(lines.get((OURS, "enq-conc64"), [])), "srv_us_per_job"), "<=", 20, "us"
    own = of("own-disks-p99", "value")
    yield "p99 at 15,000 enqueues/s with separate disks, relative to one node", own and own / 100, "<=", 1.5, ""
    sync = of("disk-sync-p99", "value")
    latency = None if sync is None else 3 * sync + 1000
    yield "mixed-peak with a million waiting jobs, relative to a thousand", ratio(of("deep-share", "value"), 100), ">=", 0.9, ""
    yield "memory per waiting job", of("deep-memory", "value"), "<=", 400, "bytes"
    yield "p99 of enqueue in mixed-half (target: 3 disk syncs + 1 ms)", of("mixed-half", "enq_p99_us"), "<=", latency, "us"
    yield "p99 of complete in mixed-half (same target)", of("mixed-half", "ack_p99_us"), "<=", latency, "us"
    yield "p50 from enqueue to a blocked worker, relative to an enqueue", ratio(
        of("hand-over", "e2e_p50_us"), of("hand-over-alone", "enq_p50_us")), "<=", 1.3, ""
    yield "p99 of enqueue during snapshots of a million jobs, relative to baseline", ratio(
        of("deep-enq-paced", "enq_p99_us"), of("shallow-enq-paced", "enq_p99_us")), "<=", 2, ""
    for page in ("Now", "Jobs"):
        yield (f"p99 of the dashboard's {page} page, under load with a million waiting jobs",
               of(f"page-{page.lower()}-p99", "value"), "<=", 100, "ms")
    for beside, words in BESIDE.items():
        yield f"p99 of enqueue while {words}, relative to baseline", ratio(
            of(f"paced-{beside}", "enq_p99_us"), of("paced-alone", "enq_p99_us")), "<=", 2, ""
    for crowd, words in CROWDS.items():
        share = of(f"share-{crowd}", "value")
        yield f"enqueue rate with {words}, relative to baseline", share and share / 100, ">=", 0.9, ""
    share = of("web-share", "value")
    yield "enqueue rate over HTTP, relative to the native protocol", share and share / 100, ">=", 0.5, ""
    yield "bulk enqueue over HTTP (NDJSON)", of("web-lines", "value"), ">=", 100000, "jobs/s"
    yield "signed SQS sends, relative to enqueues over HTTP", ratio(of("sqs-send-share", "value"), 100), ">=", 0.8, ""
    yield "SQS send, receive and delete in batches of ten, relative to mixed-peak", ratio(
        of("sqs-mixed-share", "value"), 100), ">=", 0.5, ""
    yield "p50 of enqueue under HTTP load, relative to native load", ratio(
        of("paced-beside-http", "enq_p50_us"), of("paced-beside-native", "enq_p50_us")), "<=", 2, ""
    for name, words in (("1", "one group"), ("1k", "1,000 groups"), ("1m", "a million groups")):
        rounds = zip(lines.get((OURS, f"groups-{name}"), []), lines.get((OURS, f"groups-{name}-none"), []))
        ratios = [{"ratio": grouped["jobs_per_s"] / none["jobs_per_s"]} for grouped, none in rounds]
        yield f"mixed-peak with {words}, relative to no groups", median(ratios, "ratio"), ">=", 0.8, ""
    yield "wait of one tenant behind a million jobs of another", of("tenants-ahead", "value"), "<=", 1, "job"
    yield "restart of a node with a million jobs", of("restart", "value"), "<=", 2000, "ms"
    yield "p50 from killing the leader to the next enqueue", of("failover-crash", "value"), "<=", 100, "ms"
    yield "p50 from pausing the leader to the next enqueue", of("failover-silent", "value"), "<=", 1500, "ms"
    yield "server CPU per job in mixed-peak, relative to NATS", ratio(
        of("mixed-peak", "srv_us_per_job"), of("mixed-peak", "srv_us_per_job", peer="nats-3")), "<=", 0.25, ""


def quantity(value, unit):
    return f"{value:.2f}" if unit == "" else f"{value:,.0f} {unit}"


def print_results(targets):
    title("Measurement", "Result")
    for words, ours, _, _, unit in targets:
        if ours is not None:
            row(words, quantity(ours, unit))


def print_targets(targets):
    title("Measurement", "Result", "Target", "Met")
    for words, ours, which, bar, unit in targets:
        if ours is None or bar is None:
            continue
        good = ours >= bar if which == ">=" else ours <= bar
        row(words, quantity(ours, unit), f"{which} {quantity(bar, unit)}", "yes" if good else "**no**")


def print_phases(lines):
    print("\nLatencies in us: p50, p99, max.\n")
    title("phase", "peer", "jobs/s", "enqueue", "claim", "complete", "hand-over", "srv us", "cli us", "cores", "B/job",
          "cmd/entry")
    groups = collections.OrderedDict()
    for (peer, phase), runs in lines.items():
        for line in runs:
            where = f"{phase}, {short(line['x'])} {line['along']}" if "along" in line else phase
            if "jobs_per_s" in line and peer.startswith("kathikon"):
                groups.setdefault((peer, where), []).append(line)
    for (peer, phase), runs in groups.items():
        took = [" ".join(figure(median(runs, f"{name}_{part}_us")) for part in ("p50", "p99", "max"))
                for name in ("enq", "claim", "ack", "e2e")]
        took = ["-" if text == "- - -" else text for text in took]
        busy = [line["jobs_per_s"] * (line["srv_us_per_job"] + line["cli_us_per_job"]) / 1e6 for line in runs]
        row(phase, peer, figure(median(runs, "jobs_per_s")), *took, figure(median(runs, "srv_us_per_job")),
            figure(median(runs, "cli_us_per_job")), f"{statistics.median(busy):.1f}", figure(median(runs, "bytes_per_job")),
            figure(median(runs, "commands_per_entry")))


def print_shares(lines):
    """Prints the enqueue rate under each background load, with the 95% confidence interval of the median."""
    rows = [(words, lines[OURS, f"share-{crowd}"][-1]) for crowd, words in (CONTROLS | CROWDS).items()
            if (OURS, f"share-{crowd}") in lines]
    if not rows:
        return
    print()
    title("background load", "relative rate", "from", "to", "jobs/s", "baseline")
    for words, line in rows:
        row(words, *(f"{line[field] / 100:.2f}" for field in ("value", "low", "high")), figure(line["beside"]),
            figure(line["alone"]))


def print_figures(lines):
    values = {key: runs for key, runs in lines.items() if median(runs, "value") is not None and "pairs" not in runs[0]}
    if not values:
        return
    print()
    title("figure", "peer", "median", "worst", "unit")
    for (peer, phase), runs in values.items():
        row(phase, peer, figure(median(runs, "value")), figure(max(line["value"] for line in runs)), runs[0]["unit"])


# ---- Plots ----

WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 560, 300, 76, 16, 36, 44


def short(number):
    for size, unit in ((1e6, "M"), (1e3, "k")):
        if number >= size:
            return f"{number / size:g}{unit}"
    return f"{number:g}"


def nice_top(value):
    step = 10 ** math.floor(math.log10(value))
    return next(step * times for times in (1, 2, 3, 4, 5, 6, 8, 10) if step * times >= value)


def plot(along, series):
    """Returns an SVG line chart. `series` maps each label to {x: jobs per second}."""
    colors = ["#1f5fa8", "#b5441a", "#2e7d4f", "#7a4fa0"]
    xs = sorted({x for points in series.values() for x in points})
    top = nice_top(max(y for points in series.values() for y in points.values()))

    def place(x, y):
        part = xs.index(x) / max(len(xs) - 1, 1)
        return LEFT + part * (WIDTH - LEFT - RIGHT), HEIGHT - BOTTOM - y / top * (HEIGHT - TOP - BOTTOM)

    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" '
           f'viewBox="0 0 {WIDTH} {HEIGHT}" font-family="sans-serif" font-size="12">',
           f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>']
    for i in range(5):
        _, y = place(xs[0], top * i / 4)
        out.append(f'<path d="M{LEFT} {y:.0f}H{WIDTH - RIGHT}" stroke="#ddd"/>'
                   f'<text x="{LEFT - 8}" y="{y + 4:.0f}" text-anchor="end">{short(top * i / 4)}</text>')
    for x in xs:
        across, _ = place(x, 0)
        out.append(f'<text x="{across:.0f}" y="{HEIGHT - BOTTOM + 18}" text-anchor="middle">{short(x)}</text>')
    out.append(f'<text x="{(LEFT + WIDTH - RIGHT) // 2}" y="{HEIGHT - 8}" text-anchor="middle">{along}</text>')
    for number, (phase, points) in enumerate(series.items()):
        color = colors[number % len(colors)]
        places = [place(x, points[x]) for x in sorted(points)]
        line = " ".join(f"{x:.0f},{y:.0f}" for x, y in places)
        out.append(f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="2"/>')
        out += [f'<circle cx="{x:.0f}" cy="{y:.0f}" r="3" fill="{color}"/>' for x, y in places]
        out.append(f'<text x="{LEFT + number * 130}" y="20" fill="{color}">{phase}, jobs/s</text>')
    out.append(f'<text x="{WIDTH - RIGHT}" y="20" text-anchor="end" fill="#555">Release {RELEASE}</text>')
    return "\n".join(out + ["</svg>"]) + "\n"


def collect_plots(lines):
    """Returns the series of each plot, keyed by the label of its x axis."""
    plots = collections.OrderedDict()
    for (_, phase), runs in lines.items():
        for x in sorted({line["x"] for line in runs if "along" in line}):
            here = [line for line in runs if line.get("x") == x]
            series = plots.setdefault(here[0]["along"], collections.OrderedDict())
            series.setdefault(phase, {})[x] = median(here, "jobs_per_s")
    series = collections.OrderedDict()
    for phase in ("enq-conc64", "con-conc64", "mixed-peak"):
        rates = {int(peer.split("-")[1]): median(plain(runs), "jobs_per_s")
                 for (peer, name), runs in lines.items() if name == phase and peer.startswith("kathikon")}
        if len(rates) > 1:
            series[phase] = rates
    if series:
        plots["nodes"] = series
    return plots


def write_plots(directory, lines):
    os.makedirs(directory, exist_ok=True)
    for along, series in collect_plots(lines).items():
        path = os.path.join(directory, along.replace(" ", "-") + ".svg")
        with open(path, "w", encoding="utf-8") as file:
            file.write(plot(along, series))
        print(path, file=sys.stderr)


def print_tables(headers, lines):
    if lines and all(phase.startswith("huge-") for _, phase in lines):
        print_backlogs(lines)
        return
    for header in headers[:1]:
        print(f"{header['cores']} cores, Linux {header['kernel']}")
    print_comparison(lines, headers[0]["cores"] if headers else os.cpu_count())
    if (OURS, "enq-large") in lines:
        print()
        print_large(lines)
    if (OURS, "failover-crash") in lines:
        print()
        print_failover(lines)
    print()
    print_targets([*held(lines), *payload_targets(lines), *capacity_targets(lines)])
    print_shares(lines)
    print_phases(lines)
    print_figures(lines)


# ---- The published pages ----

SYSTEMS = {"kathikon-3": "**Kathikon, 3 nodes**", "nats-3": "NATS, 3", "rabbitmq-3": "RabbitMQ, 3", "kathikon-1": "**Kathikon, 1 node**",
           "redis-1": "Redis", "postgres-1": "PostgreSQL", "beanstalkd-1": "beanstalkd"}
WORKLOADS = {"enq-sync": "Enqueue, 1 connection", "enq-conc64": "Enqueue, 64 connections",
             "enq-batch100": "Enqueue, 100 per request", "con-conc64": "Process, 64 connections",
             "con-batch100": "Process, 100 per request", "mixed-peak": "End to end, 32 producers and 32 workers"}
LARGE = {"enq-large": "Enqueue, 64 connections", "con-large": "Process, 64 connections",
         "mixed-large": "End to end, 32 producers and 32 workers"}
FAILOVERS = {"failover-crash": "The leader crashes", "failover-silent": "The leader stops responding",
             "deep-failover-crash": "The leader crashes, with a million waiting jobs",
             "deep-failover-silent": "The leader stops responding, with a million waiting jobs"}
BACKLOGS = {"jobs": "Jobs held", "fill": "Time to fill", "state": "Usage of `state_max`", "job": "Usage per job without options",
            "memory": "Peak memory of a node", "snapshot-bytes": "Snapshot size per job", "disk": "Disk usage after the snapshot",
            "fill-stall": "Longest stall during the fill", "snapshot-stall": "Longest stall during a snapshot",
            "move-stall": "Longest stall while a bulk action moves 5% of the jobs", "restart": "Restart after a crash",
            "restart-cpu": "CPU time of the restart", "restart-memory": "Peak memory of the restart", "failures": "Failed"}


def print_backlogs(lines: dict) -> None:
    def cell(runs: list[dict] | None) -> str:
        return f"{median(runs, 'value'):,.{int(runs[0]['unit'] in ('s', 'GiB'))}f} {runs[0]['unit']}" if runs else "-"

    title("Measurement", "Three nodes", "One node")
    for name, label in BACKLOGS.items():
        row(label, *(cell(lines.get((peer, f"huge-{name}"))) for peer in (OURS, "kathikon-1")))


def print_throughput(headers, lines):
    print(f"Jobs per second on {headers[0]['cores']} cores, Linux {headers[0]['kernel']}:\n")
    title("Workload", *SYSTEMS.values())
    for phase, label in WORKLOADS.items():
        row(label, *(figure(rate(lines, peer, phase)) for peer in SYSTEMS))


def print_large(lines):
    systems = [peer for peer in SYSTEMS if (peer, "enq-large") in lines]
    title("Jobs of 10 KB, per second", *(SYSTEMS[peer] for peer in systems))
    for phase, label in LARGE.items():
        row(label, *(figure(rate(lines, peer, phase)) for peer in systems))
    row("Memory per node with 500 MB waiting", *(f"{median(lines[peer, 'large-memory'], 'value'):,.0f} MB" for peer in systems))


def latency_rows(lines: dict) -> dict[str, list[str]]:
    rows = {}
    for phase, name, label in (("mixed-half", "enq", "Enqueue latency at half of peak load"),
                               ("hand-over", "e2e", "From enqueue to a waiting worker")):
        if (OURS, phase) in lines:
            p50, p99 = (median(lines[OURS, phase], f"{name}_{part}_us") / 1000 for part in ("p50", "p99"))
            rows[f"{label} (p50, p99)"] = [f"{p50:.1f}, {p99:.1f} ms"]
    for phase, label, unit in (("deep-share", "End-to-end rate with a million waiting jobs", "% of the rate with a thousand"),
                               ("deep-memory", "Resident memory per waiting job", " bytes"),
                               ("restart", "Restart of a node with a million jobs", " ms")):
        if (OURS, phase) in lines:
            rows[label] = [f"{median(lines[OURS, phase], 'value'):,.0f}{unit}"]
    return rows


def print_failover(lines):
    systems = [peer for peer in SYSTEMS if (peer, "failover-crash") in lines]
    title("Median time to the next acknowledged enqueue, in ms", *(SYSTEMS[peer] for peer in systems))
    for phase, label in FAILOVERS.items():
        if (OURS, phase) in lines:
            row(label, *(figure(median(lines.get((peer, phase), []), "value")) for peer in systems))


def publish_languages(page: Path, languages: list[dict]) -> None:
    """Replaces all language tables. If a row was measured twice, its last result counts."""
    measured = {(line["row"], line["peer"]): line for line in languages if "theirs" in line}
    lines = [measured[row.name, row.peer] for row in ROWS if (row.name, row.peer) in measured]
    if not lines:
        return
    if missing := [row.name for row in ROWS if (row.name, row.peer) not in measured]:
        print(f"The language tables omit these rows, which were not measured: {' '.join(missing)}", file=sys.stderr)
    write_between(page, "languages", language_tables.print_published, lines, versions=language_tables.versions(lines))


def publish(root: Path, headers: list[dict], lines: dict, languages: list[dict]) -> None:
    page, details = root / "docs/benchmarks.md", root / "tests/bench/results.md"
    update_rows(page, "latency", latency_rows(lines))
    publish_languages(page, languages)
    update_rows(page, "failover", {
        label: [figure(median(lines[peer, phase], "value")) if (peer, phase) in lines else None for peer in (OURS, "nats-3", "rabbitmq-3")]
        for phase, label in FAILOVERS.items() if (OURS, phase) in lines})
    if (OURS, "enq-large") in lines:
        write_between(page, "large", print_large, lines)
    if ("kathikon-1", "backlog-memory") in lines:
        write_between(details, "payloads", print_results, payload_targets(lines))
    if (OURS, "capacity-jobs") in lines:
        write_between(details, "capacity", print_results, capacity_targets(lines))
    if any(phase == "huge-jobs" for _, phase in lines):
        write_between(details, "backlogs", print_backlogs, lines)
    if all(rate(lines, peer, phase) is not None for peer in SYSTEMS for phase in WORKLOADS):  # Rates are comparable only within one run.
        write_between(page, "throughput", print_throughput, headers, lines)
    elif (OURS, "enq-sync") in lines:
        print("The throughput table is unchanged, because some of its systems or workloads were not measured.", file=sys.stderr)
    if bulk := collect_plots(lines).get("jobs of one command"):
        (root / "docs/benchmarks.svg").write_text(
            plot("jobs per request (3 nodes, 4 connections)", {"enqueue": bulk["enq-list"], "process": bulk["con-list"]}))
    write_headline(root)


def main(arguments):
    option = target = None
    if arguments and arguments[0] in ("--plots", "--publish"):
        option, target, arguments = arguments[0], arguments[1], arguments[2:]
    if not arguments:
        sys.exit(__doc__)
    headers, lines, languages = read(arguments)
    if option == "--plots":
        write_plots(target, lines)
    elif option == "--publish":
        publish(Path(target), headers, lines, languages)
    else:
        print_tables(headers, lines)


if __name__ == "__main__":
    main(sys.argv[1:])
