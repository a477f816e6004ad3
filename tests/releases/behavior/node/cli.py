"""The exit codes and effects of the CLI's commands, for jobs in each state and for dumps."""
import itertools
import json
import subprocess
from pathlib import Path

from jobs import ENDINGS
from node import DAY_MS, HANG_S, ORDERED, Node, Results, new_queue, started

COMMANDS = ("cancel {id}", "retry {id}", "rerun {id}", "delete {id}", "change {id} --queue {queue}.new", "group cancel {queue} tenant",
            "group move {queue} tenant {queue}.new", "dead retry --queue {queue}", "enqueue task --queue {queue} --unique {queue} --replace")


def dumps(node):
    node.call("PATCH", "/v1/queues/mail", executing_max=2)
    done = node.enqueue("mail", "done")
    node.report(*node.claim("mail"), "complete", result=42)
    running = node.enqueue("mail", "running", after=[done], **ORDERED)
    node.call("PUT", f"/v1/jobs/{running}/checkpoint", token=node.claim("mail")[0]["token"], number=1, checkpoint="saved")
    node.enqueue("mail", "next", args="large " * 1000, **ORDERED)
    node.enqueue("mail", "dependent", after=[running])
    delayed = node.enqueue("mail", "delayed", schedule_in_ms=DAY_MS, unique_key="key")
    for _ in range(3):
        node.enqueue("mail", "last", **ORDERED)
    dump = node.cli("cluster dump", check=True).stdout
    for name, flags, text, existing in (
            ("a dump", "", dump, None),
            ("finished jobs", "--finished", dump, None),
            ("a truncated dump", "", dump[:dump.index("\n", dump.index('"last"')) + 1], None),
            ("a taken id", "--finished", dump, {"id": delayed}),
            ("a taken unique key", "--finished", dump, {"unique_key": "key"})):
        with started(node.programs) as target:
            if existing:
                target.call("POST", "/v1/jobs", worker="other", **existing)
            codes = [target.cli(f"cluster load - --yes {flags}", text).returncode for _ in range(2)]
            counts = target.counts("mail")
            claimed = [(job["worker"], target.checkpoint(job)) for job in target.claim("mail", 5)]
            yield f"load {name} twice", f"exits {codes}; {counts}; claims {claimed}"
            before = target.request("GET", f"/v1/jobs/{running}/before")[1]
            yield f"load {name}, results of dependencies", [job.get("result") for job in before.get("jobs", [])]


def actions(node):
    for ending, command in itertools.product(("release", "fail", "complete", "discard", "request a cancel"), COMMANDS):
        queue = new_queue()
        job_id = node.enqueue(queue, unique_key=queue, **ORDERED)
        dependent = node.enqueue(f"{queue}.after", after=[job_id], if_failed="wait")
        ENDINGS[ending](node, *node.claim(queue))
        code = node.cli(command.format(id=job_id, queue=queue) + " --yes").returncode
        yield f"{ending}, {command}", f"exit {code}; {node.counts(queue)}; moved {node.counts(f'{queue}.new')}; dependent {node.state(dependent)}"


def workers(node):
    for script in ("cat", "exit 1", "kathikon enqueue child --queue $KATHIKON_QUEUE.child --after $KATHIKON_JOB_ID >&2"):
        queue = new_queue()
        batch = node.cli(f"batch open --then callback --queue {queue}.after", check=True).stdout.strip()
        job_id = node.cli(f"enqueue task --queue {queue} --batch {batch} --args text --max-attempts 1 --lease 1h", check=True).stdout.strip()
        runs = [node.cli(words) for words in (f"batch close {batch}", f"work --queue {queue} --max-jobs 1 --exec '{script}'",
                                              f"batch wait {batch}", f"wait {job_id}")]
        yield f"batch, work, {script}", (f"exits {[run.returncode for run in runs]}; result {runs[-1].stdout!r}; "
                                        f"callback {node.counts(f'{queue}.after')}; children {node.counts(f'{queue}.child')}")


def settings(node: Node) -> Results:
    for name, line in (("an equals sign", "color = never"), ("a colon", "token_file: missing")):
        Path("node.conf").write_text(f"node_id = 1\n{line}\n")
        run = subprocess.run(["kathikon", "whoami"], env={**node.environment, "KATHIKON_CONFIG": "node.conf"}, capture_output=True, text=True,
                             timeout=5 * HANG_S, check=False)
        yield f"a setting with {name} in a node's file", f"exit {run.returncode}; warnings {run.stderr.count('node.conf')}"


def repeated_flags(node: Node) -> Results:
    queue = new_queue()
    done, waiting = node.enqueue(queue), node.enqueue(new_queue())
    node.report(*node.claim(queue), "complete")
    for name, flags in (("two dependencies", f"--after {waiting} --after {done}"), ("one dependency twice", f"--after {done} --after {done}"),
                        ("an overridden queue", "--queue unused")):
        queue = new_queue()
        run = node.cli(f"enqueue task {flags} --queue {queue}")
        yield f"repeated flags, {name}", f"exit {run.returncode}; claims {len(node.claim(queue))}"


def permissions(node: Node) -> Results:
    with started(node.programs) as target:
        for queue in "own", "other":
            target.enqueue(queue)
            ENDINGS["discard"](target, *target.claim(queue))
        target.environment["KATHIKON_TOKEN"] = json.loads(target.cli("--json user set team inspect,manage:own", check=True).stdout)["token"]
        code = target.cli("dead retry --yes").returncode
        yield "dead retry by the manager of one queue", f"exit {code}; own {target.counts('own')}; other {target.counts('other')}"


def observe(node):
    for part in (dumps, actions, workers, settings, repeated_flags, permissions):
        yield from part(node)
