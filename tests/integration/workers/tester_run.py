"""Runs one row of tester_rows.json with one package's test helpers. See README.md."""
import asyncio
import contextlib
import re
import subprocess
from pathlib import Path

from nodes import BUILD, FACTOR, PATIENCE, environment, reserve_port, within
from producer_run import ERLANG_FLAGS, expect


class TesterRun:
    def __init__(self, runtime, row, folder, command):
        self.row, self.command = row, command
        self.folder = folder / re.sub("[^a-z0-9]+", "-", f"tester {runtime} {row['name']}")
        self.folder.mkdir()

    def count_nodes(self):
        count = 0
        for path in Path("/proc").glob("[0-9]*"):  # With a longer pattern, glob() raises if a process exits.
            with contextlib.suppress(OSError):
                count += f"--data\0{self.folder}/".encode() in (path / "cmdline").read_bytes()
        return count

    async def is_clean(self):
        return not any(self.folder.glob("kathikon-*")) and self.count_nodes() == 0

    async def play(self):
        with reserve_port() as closed, open(self.folder / "log", "wb") as log:
            env = environment(ERL_FLAGS=ERLANG_FLAGS, KATHIKOND=BUILD / "kathikond", TMPDIR=self.folder, HELPER=self.row["helper"],
                              SETTINGS=self.row.get("settings", ""), KATHIKON_URL=f"http://127.0.0.1:{closed.getsockname()[1]}")
            tester = await asyncio.create_subprocess_exec(*self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=env)
            try:
                for command, want in self.row["dialog"]:
                    await asyncio.wait_for(self.ask(tester, command, want), PATIENCE * FACTOR)
                await asyncio.wait_for(self.finish(tester), 2 * PATIENCE * FACTOR)
            finally:
                if tester.returncode is None:
                    tester.kill()
                await tester.wait()
        return ""

    async def ask(self, tester, command, want):
        tester.stdin.write(f"{command}\n".encode())
        response = (await tester.stdout.readline()).decode().strip()
        if response.endswith(" leader"):
            response = f"{self.count_nodes()} up, {response}"
        expect(re.fullmatch(want, response), f"{command}: {response!r} instead of {want!r}")

    async def finish(self, tester):
        if self.row.get("killed"):
            tester.kill()
            expect(await within(PATIENCE, self.is_clean), "the cluster outlives the test")
            return
        tester.stdin.close()
        output = (await tester.stdout.read()).decode() + (self.folder / "log").read_text()
        code = await tester.wait()
        expect((code != 0) == ("fails" in self.row) and self.row.get("fails", "") in output, f"exit code {code}: {output[-600:]}")
        runs = re.findall("(?m)^ran (.*)", output)
        expect(runs == [f"{name}, attempt {attempt}, step 1" for name in self.row.get("runs", []) for attempt in (1, 2)], f"the runs are {runs}")
        expect(await self.is_clean(), "the cluster outlives the helper")
