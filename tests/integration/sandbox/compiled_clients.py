"""The rest of test_clients.py. These tests are a slow check, because they must compile their packages."""
import os
import subprocess

from harness import ROOT
from test_clients import ClientTest

SCRATCH = os.environ["TMPDIR"]


class CompiledClients(ClientTest):
    def test_go(self):
        subprocess.run(["go", "build", "-o", f"{SCRATCH}/client", os.path.abspath("clients/go.go")], cwd=ROOT / "client/go", check=True)
        self.check(f"{SCRATCH}/client")

    def test_elixir(self):
        subprocess.run(["env", f"MIX_HOME={SCRATCH}", f"MIX_BUILD_PATH={SCRATCH}", "mix", "compile"], cwd=ROOT / "client/elixir", check=True)
        self.check("env", f"ERL_LIBS={SCRATCH}/lib", "elixir", "clients/elixir.exs")
