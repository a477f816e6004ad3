"""Workers of each language package, which hold a job while a storm lasts. They are the agents of the whole-product test."""
import json
import subprocess
import sys

from fleet import Fleet
from nodes import BUILD, ROOT, harness, servers

# The test's modules have the same names as the benchmark's, so a separate process compiles the agents.
DESCRIBE = """import json, main, programs as p
print(json.dumps([{name: p.command_of(name) for name in p.LANGUAGES}, {**p.api.environment(), "ERL_FLAGS": p.ERLANG_FLAGS}], default=str))"""


class RealWorkers:
    def __init__(self, fleet: Fleet, count: int) -> None:
        """Starts `count` workers of each package, and waits until each one runs a job."""
        directory, node = fleet.nodes.directory, fleet.nodes[0]
        self.hold, self.jobs, self.journals = directory / "hold", [], []
        self.hold.touch()
        commands, env = json.loads(subprocess.check_output([sys.executable, "-B", "-c", DESCRIBE], cwd=ROOT / "tests/chaos/product"))
        env |= {**fleet.client_environment, "SLOTS": "2", "PREFETCH": "0", "POOLS": "", "PATH": f"{BUILD}:{env['PATH']}"}
        for name, command in [*commands.items()] * count:
            queue = f"{name}-{len(self.jobs)}"
            job = {"worker": "timed", "queue": queue, "args": {"ticks": 1, "hold": str(self.hold), "crashes": False}}
            self.jobs.append("/v1/jobs/" + node.call("POST", "/v1/jobs", job)["id"])
            self.journals.append(directory / queue)
            self.journals[-1].touch()
            log = fleet.stack.enter_context((directory / f"{queue}.log").open("w"))
            fleet.stack.enter_context(servers.process(command, cwd=directory, stdout=log, stderr=log, env={**env, "QUEUES": queue, "JOURNAL": queue}))
            harness.wait_for(self.journals[-1].read_text, f"the {name} worker has no job")

    def finish(self, node: harness.Node) -> int:
        """Lets the handlers return, and returns the number of jobs that ran more than once."""
        self.hold.unlink()
        harness.wait_for(lambda: all(node.call("GET", job)["state"] == "completed" for job in self.jobs), "a real worker's job is unfinished")
        return sum(journal.read_text().count(" starts ") > 1 for journal in self.journals)
