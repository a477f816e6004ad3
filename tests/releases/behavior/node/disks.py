"""Backups and loads that write to a small file system."""
import subprocess
import tempfile
from pathlib import Path

from node import HANG_S, Node, Results, noise, started


def on_disk(node: Node, size: str, script: str, stdin: str = "") -> str:
    """Runs a shell script in a new file system of this size, and returns its output as one line."""
    with tempfile.TemporaryDirectory() as directory:
        command = ["unshare", "--map-root-user", "--mount", "sh", "-c", f'mount -t tmpfs -o size={size} tmpfs "$0" && cd "$0" || exit; {script}', directory]
        return " ".join(subprocess.check_output(command, env=node.environment, input=stdin, text=True, timeout=5 * HANG_S).split())


def backup_script(node: Node) -> str:
    released = node.programs / "kathikon-backup"
    return str(released if released.exists() else Path(__file__).resolve().parents[4] / "deploy/backup")


def observe(node: Node) -> Results:
    for _ in range(4):
        node.enqueue("mail", args=noise(500_000))

    node.environment["BACKUP"] = backup_script(node)
    # A backup's name has whole seconds.
    nights = 'echo exits; for pause in 0 1 1; do sleep $pause; "$BACKUP" "$PWD" 7 >&2; echo $?; done; echo and keeps; ls *.kth | wc -l'
    for count, size in ((2, "5m"), (3, "6m")):
        yield f"three nightly backups, space for {count}", on_disk(node, size, nights)

    dump = node.cli("cluster dump", check=True).stdout
    with started(node.programs) as target:
        code = on_disk(target, "1m", "TMPDIR=$PWD kathikon cluster load - --yes >&2; echo $?", dump)
        yield "load a pipe that exceeds TMPDIR", f"exit {code}; {target.counts('mail')}"
