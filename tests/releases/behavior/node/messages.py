"""What the CLI and the backup script tell a person: warnings, the causes of failures, and tables on a terminal."""
import os
import subprocess
from pathlib import Path

from disks import backup_script
from node import HANG_S, Node, Results


def shell(node: Node, script: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["sh", "-c", script], env=node.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=5 * HANG_S, check=False)


def observe(node: Node) -> Results:
    keyed = node.cli("enqueue task --queue mail --unique invoice --unique-until 1d", check=True).stdout.strip()
    node.report(*node.claim("mail"), "complete")
    for name, words in (("a lost flag", "enqueue task --queue mail --queue other"), ("mistyped JSON", "enqueue task --args {to:1}"),
                        ("a freed timed key", f"delete {keyed} --yes")):
        run = shell(node, f"kathikon {words}")
        yield name, f"exit {run.returncode}; output lines {len(run.stdout.splitlines())}; warnings {run.stderr.count('warning')}"

    yield "a piped table", " ".join(shell(node, "kathikon jobs").stdout.splitlines()[0].split())
    table = shell(node, "script -qec 'stty cols 120; kathikon --color never jobs' /dev/null").stdout
    yield "a table on a terminal", " ".join(table.splitlines()[0].split())

    failing = node.enqueue("mail")
    node.report(*node.claim("mail"), "fail", reason="busy")
    run = shell(node, f"kathikon wait {failing} --for 1ms")
    yield "a wait for a failing job", f"exit {run.returncode}; {run.stderr.partition(f'{failing}: ')[2].strip()}"

    os.mkdir("killed")
    Path("killed/kathikond").write_text("#!/bin/sh\nkill -KILL $$\n")
    os.chmod("killed/kathikond", 0o700)
    node.environment["BACKUP"] = backup_script(node)
    run = shell(node, 'PATH=$PWD/killed:$PATH "$BACKUP" "$PWD/killed" 7')
    yield "a killed verification", f"exit {run.returncode}; the backup {'may be intact' if 'may be intact' in run.stderr else 'seems damaged'}"
