"""Formats the JSON lines of run.py as Markdown."""

NAMES = {"javascript": "JavaScript", "ruby": "Ruby", "python": "Python", "go": "Go", "elixir": "Elixir",
         "bullmq": "BullMQ", "sidekiq": "Sidekiq", "celery": "Celery", "pgboss": "pg-boss", "graphile": "graphile-worker"}


def print_row(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def print_title(*cells):
    print_row(*cells)
    print("|" + "---|" * len(cells))


def describe(line):
    if line["load"] == "latency":
        return "enqueue to start (p50)"
    if line["job_ms"]:
        return f"worker, concurrency {line['concurrency']}, {line['job_ms']} ms jobs"
    if line["concurrency"] == 1 and line["peer"] == "libkathikon":
        return "enqueue, 1 caller at the leader"
    if line["load"] == "enqueue":
        return "enqueue, 1 caller" if line["concurrency"] == 1 else f"enqueue, {line['concurrency']} callers"
    return f"worker, concurrency {line['concurrency']}" + (f", `prefetch` {line['prefetch']}" if line["prefetch"] else "")


def value(line, side):
    return f"{line[side]['value']:.1f} ms" if line["load"] == "latency" else f"{line[side]['value']:,.0f} jobs/s"


def comparison(line):
    """Returns the cells for Kathikon's result, the other system's result, and their ratio."""
    if "theirs" not in line:
        return value(line, "ours"), "-", "-"
    return (value(line, "ours"), f"{NAMES.get(line['peer'], line['peer'])}: {value(line, 'theirs')}",
            f"{line['ratio']:.2f} ({line['low']:.2f} to {line['high']:.2f})")


def costs(side):
    return f"{side['client_us']:.0f} + {side['server_us']:.0f} us, {side['requests']:.3f}" if "requests" in side else "-"


def print_details_title():
    print_title("row", "Kathikon", "other", "ratio (90% interval)", "target", "our client + server CPU, requests per job", "theirs")


def print_details(line):
    target = "-" if line["target"] is None else f"{line['target']}, {'met' if line['ratio'] >= line['target'] else '**missed**'}"
    print_row(line["row"], *comparison(line), target, costs(line["ours"]), costs(line.get("theirs", {})))


def published_rows(lines: list[dict]) -> dict[str, tuple[str, str, str]]:
    """Returns the comparisons with other queues and libkathikon, but not those with earlier releases."""
    return {f"{NAMES[line['language']]} {describe(line)}": comparison(line) for line in lines if "theirs" in line and line["peer"] in NAMES}
