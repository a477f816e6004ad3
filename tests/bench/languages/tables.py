"""Formats the JSON lines of run.py as Markdown."""

NAMES = {"javascript": "JavaScript", "ruby": "Ruby", "python": "Python", "go": "Go", "elixir": "Elixir",
         "bullmq": "BullMQ", "sidekiq": "Sidekiq", "celery": "Celery", "pgboss": "pg-boss", "graphile": "graphile-worker"}
# The published tables. A number is that of the synced servers on each side.
TITLES = {3: "Three synced servers each", "imitated": "The same, with imitated disks and network", 1: "One synced server each",
          0: "Against Redis without persistence", "javascript": "Against the JavaScript package"}


def print_row(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def print_title(*cells):
    print_row(*cells)
    print("|" + "---|" * len(cells))


def describe(line):
    """Returns the workload and the settings that are not Kathikon's defaults."""
    if line["near"]:
        return describe({**line, "near": False}) + ", in a follower's zone"
    if line["load"] == "latency":
        return "enqueue to start (p50, lower is better)"
    if line["load"] == "enqueue":
        return "enqueue, 1 caller" if line["concurrency"] == 1 else f"enqueue, {line['concurrency']} callers"
    if line["job_ms"]:
        return f"worker, {line['concurrency']} slots, {line['job_ms']} ms jobs"
    if line["prefetch"] == line["concurrency"]:
        return f"worker with `prefetch={line['prefetch']}`"
    if line["prefetch"]:
        return "worker, both sides batching" if line["synced"] else "worker with `prefetch`"
    return "worker" if line["concurrency"] == (10 if line["language"] == "elixir" else 4) else f"worker, {line['concurrency']} slots"


def value(line, side):
    return f"{line[side]['value']:.1f} ms" if line["load"] == "latency" else f"{line[side]['value']:,.0f}"


def comparison(line):
    """Returns the cells for Kathikon's result, the other system's result, and their ratio."""
    if "theirs" not in line:
        return value(line, "ours"), "-", "-"
    return (value(line, "ours"), f"{NAMES.get(line['peer'], line['peer'])}: {value(line, 'theirs')}",
            f"{line['ratio']:.2f} ({line['low']:.2f} to {line['high']:.2f})")


def costs(side):
    if "requests" not in side:
        return "-"
    return f"{side['client_us']:.0f} + {side['server_us']:.0f} us" + (f", {side['requests']:.3f}" if side["requests"] else "") + (
        f", {side['entries']:.2f} entries, {side['forwarded'] / side['requests']:.0%} forwarded" if "entries" in side else "") + (
        f", syncs of {side['sync_ms']:.2f} ms" if "sync_ms" in side else "")


def print_details_title():
    print_title("row", "Kathikon, jobs/s", "other", "ratio (90% interval)", "target", "our client + server CPU, requests per job", "theirs")


def print_details(line):
    target = "-" if line["target"] is None else f"{line['target']}, {'met' if line['ratio'] >= line['target'] else '**missed**'}"
    print_row(line["row"], *comparison(line), target, costs(line["ours"]), costs(line.get("theirs", {})))


def table_of(line: dict) -> int | str:
    """Returns the line's key in TITLES."""
    return "imitated" if line["imitated"] else "javascript" if line["peer"] == "javascript" else line["synced"]


def print_published(lines: list[dict]) -> None:
    for table, title in TITLES.items():
        if table != next(iter(TITLES)):
            print()
        print_title(title, "Kathikon", "Compared with", "Ratio (90% interval)")
        for line in lines:
            if table_of(line) == table:
                print_row(f"{NAMES[line['language']]} {describe(line)}", *comparison(line))


def versions(lines: list[dict]) -> str:
    """Returns the other queues, runtimes and servers that were measured, with their versions."""
    found = {f"{name} {version}" for line in lines for name, version in line["versions"].items()}
    return ", ".join(sorted(found, key=str.lower))
