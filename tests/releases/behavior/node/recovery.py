"""What becomes of a node that a forced recovery has dropped."""
import contextlib
import json
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import harness
from node import HANG_S, SETTINGS, Node, wait_for


class Machine(Node):
    def __init__(self, programs: Path, directory: str, node_id: int) -> None:
        super().__init__(harness.Node(Path(directory), node_id, program=programs / "kathikond", **SETTINGS))
        self.peer, self.running = self.server.peer, self.server.running
        self.server.settings |= {"members": f"1={self.peer}"} if node_id == 1 else {"join": "yes"}

    def force(self, cluster: str) -> str:
        self.server.launch(**{"force-new-cluster": cluster}).wait(HANG_S)
        return self.server.log.read_text()

    def outcome(self) -> str | None:
        with contextlib.suppress(OSError):
            status, body = self.request("GET", "/readyz")
            if status == 200:
                return "forms a cluster"
            if "lost" in str(body):
                return "waits"
        return None

    def reinstall(self, cluster: Node) -> str | None:
        shutil.rmtree(self.server.settings["data"])
        if json.loads(cluster.cli("--json cluster status", check=True).stdout).get("lost_members"):
            with self.running(bootstrap="no"):  # On a busy machine, the cluster may need more time to connect.
                wait_for(self.outcome)
        with self.running():
            wait_for(self.outcome)
            return self.outcome()


def observe(node: Node) -> Iterator[tuple[str, object]]:
    with tempfile.TemporaryDirectory() as directory:
        old, new = (Machine(node.programs, directory, node_id) for node_id in (1, 2))
        with old.running(), new.running():
            old.cli(f"cluster add 2 {new.peer}", check=True)
        new.force(re.findall(r"--force-new-cluster ([0-9a-f]{16})", new.force("ask"))[0])
        with new.running():
            new.cli("enqueue task", check=True)
            yield "the chart finds a lost node in the status", f'"{old.peer}"' in new.cli("--json cluster status", check=True).stdout
            yield "reinstall a lost node", old.reinstall(new)
            new.cli("--yes cluster remove 1", check=True)
            yield "reinstall a removed node", old.reinstall(new)
