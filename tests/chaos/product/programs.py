"""Runs the programs in agents/, each of which uses one client as an application would. See ../README.md for their protocol."""
import base64
import fcntl
import os
import subprocess
import sys
from pathlib import Path

import api
import rig
from history import PUSH_TIME_LIMIT_MS
from waiting import Failure

SOURCES = {path.stem: path for path in sorted((Path(__file__).resolve().parent / "agents").glob("*.*"))}
LANGUAGES = [name for name in SOURCES if name not in ("cli", "push", "endpoint")]
COMPILERS = {"go": rig.compile_go, "elixir": rig.compile_elixir}
ERLANG_FLAGS = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"  # By default, idle schedulers spin.


def command_of(name):
    """Returns the command that starts an agent, after compiling the agent if it is outdated."""
    source, program = SOURCES[name], rig.BUILD / "tests/chaos/agents" / name
    if name not in COMPILERS:
        return [*rig.HOW[source.suffix], source]
    program.parent.mkdir(parents=True, exist_ok=True)
    with open(program.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        changed = max(path.stat().st_mtime for path in [source, *(rig.ROOT / "client" / name).rglob(f"*{source.suffix}")])
        if not program.exists() or program.stat().st_mtime < changed:
            COMPILERS[name](source, program)
    return [program]


class Agent:
    def __init__(self, name, directory, queues, command=None, **settings):
        self.name, self.directory, self.queues, self.command, self.pids = name, directory, queues, command or command_of(name), []
        self.settings = settings
        self.start()

    def start(self):
        self.journal = self.directory / f"{self.name}-{len(self.pids) + 1}.journal"
        self.journal.touch()
        env = {**api.CLIENT_ENV, "QUEUES": ",".join(self.queues), "JOURNAL": self.journal.name,
               "ERL_FLAGS": ERLANG_FLAGS, "PATH": f"{rig.BUILD}:{os.environ['PATH']}", **self.settings}
        with open(self.directory / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=env,
                                            cwd=self.directory, text=True, start_new_session=True)
        self.pids.append(self.process.pid)

    def check_alive(self):
        if self.process.poll() is not None:
            raise Failure(f"the {self.name} agent exited with {self.process.returncode}")

    def kill(self) -> None:
        self.check_alive()
        self.process.kill()
        self.process.wait()

    def restart(self):
        self.kill()
        self.start()

    def ask(self, line):
        """Sends a line and returns the response, which is empty if the agent was killed."""
        process = self.process
        try:
            print(line, file=process.stdin, flush=True)
        except BrokenPipeError:
            return ""
        return process.stdout.readline().strip()


class Endpoint(Agent):
    """The HTTP endpoint of a push worker, whose agent needs the `worker_settings` and the same directory."""

    def __init__(self, directory: Path, port: int) -> None:
        (directory / "secret").write_bytes(b"whsec_" + base64.b64encode(os.urandom(32)))
        self.worker_settings = {"URL": f"http://127.0.0.1:{port}/jobs", "TIME_LIMIT": f"{PUSH_TIME_LIMIT_MS}ms"}
        super().__init__("endpoint", directory, [], PORT=str(port), PYTHONPATH=os.pathsep.join(sys.path))

    def start(self) -> None:
        super().start()
        if not self.process.stdout.readline():
            raise Failure("the endpoint did not start")
