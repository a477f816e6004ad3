"""Scenarios for a package's clients: enqueue options with and without the spool, the cost of enqueueing, and two clusters."""
import json
import os

from processes import Node, output, start, stop

OPTIONS = {"no options": {}, "priority": {"priority": 2}, "priority as a string": {"priority": "2"},
           "max_attempts as a string": {"max_attempts": "2"}, "invalid priority": {"priority": -1}, "tags": {"tags": ["a"]}}


def produce(producer, **environment):
    """Returns the job id or the error's name for each of OPTIONS."""
    return dict(zip(OPTIONS, output(*producer, "options", json.dumps([*OPTIONS.values()]), **environment).split(), strict=True))


def report(node, path, ids, has_traces=True):
    for name, id in ids.items():
        if id[0].isupper():
            print(f"{path}, {name}: raises {id}")
        elif job := node.job(id):
            print(f"{path}, {name}:", *(f"{field}={job[field]}" for field in ("priority", "max_attempts", "tags")))
        else:
            print(f"{path}, {name}: accepted, but never stored")
    if has_traces:
        print(f"{path}, trace context:", node.job(ids["no options"]).get("trace", "none"))


def relay():
    output(os.environ["KATHIKON"], "relay", "--spool", "spool", "--exit-when-idle", "100ms")


def spool(producer):
    """Enqueues while the node is down."""
    os.mkdir("spool", 0o700)
    return produce(producer, KATHIKON_SPOOL="spool", KATHIKON_TIMEOUT="200ms")


def report_costs(node, producer):
    for line in output(*producer, "costs").splitlines():
        call, *ids = line.split()
        node.job(ids[-1])  # the node writes its audit log before it serves another request
        commits = [commit for commit in node.commits() if commit["jobs"][0] in ids]
        print(f"{call}, {len(ids)} jobs: commits={len(commits)} connections={len({commit['client'] for commit in commits})}")


def two_clusters(default, worker):
    """Runs a worker whose task `bill` names the second cluster. No task names the queue `urgent`.

    The worker claims one job at a time from each cluster, and lists `urgent` first. So an urgent job that it serves at all has finished
    before the other job of the same cluster.
    """
    second = Node(1)
    jobs = [(name, node, queue, node.enqueue(task, {}, queue=queue))
            for name, node, task in (("default", default, "mail"), ("second", second, "bill")) for queue in ("urgent", task)]
    process = start(*worker, second.url)
    for _, node, queue, id in jobs:
        if queue != "urgent":
            node.finished(id)
    stop(process)
    for name, node, queue, id in jobs:
        print(f"two clusters, queue {queue} of the {name} cluster: {node.job(id)['state']}")
    second.kill()
