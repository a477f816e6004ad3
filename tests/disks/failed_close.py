#!/usr/bin/python3 -B
"""Tests the programs that write files, on a file system that reports a failed write only in close()."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from fuse_server import isolate, mounted

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
from harness import BUILD, ENVIRONMENT, HANG_S, ROOT, Cluster, reserve_port

GO_PRODUCER = """package main

import ("os"; kathikon "kathikon.example/kathikon.git/client/go")

func main() {
    spool, err := kathikon.NewSpool(os.Args[1])
    if err == nil { _, err = spool.Enqueue(kathikon.NewJob{Task: "mail"}) }
    if err != nil { panic(err) }
}
"""


def run(*words: object, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, cwd=ROOT,
                          env=ENVIRONMENT | environment, timeout=HANG_S)


class StoreTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="kathikon-store-")))
        self.bucket = self.directory / "bucket"
        self.bucket.mkdir()
        self.mount = self.enterContext(mounted(self.directory / "mount", "object_store.py", self.bucket))

    def output_of(self, *words: object, **environment: str) -> str:
        done = run(*words, **environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def files(self) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in self.bucket.iterdir()}

    def check_writer(self, *words: object, **environment: str) -> None:
        """Checks that the command stores a file, but fails and changes nothing once the store is full."""
        self.output_of(*words, **environment)
        self.assertEqual([len(data) > 0 for data in self.files().values()], [True])
        (self.bucket / "full").touch()
        before = self.files()
        done = run(*words, **environment)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, "(?i)no space left|full")
        self.assertEqual(self.files(), before)


class Commands(StoreTest):
    def setUp(self) -> None:
        super().setUp()
        node = self.enterContext(Cluster(1, segment_size="8M"))[0]
        node.call("POST", "/v1/jobs", {"worker": "mail"})
        self.cli = [BUILD / "kathikon", "--yes", "--timeout", f"{HANG_S}s", "--nodes", node.client]

    def redirected(self, *words: object) -> list[object]:
        return ["sh", "-c", 'exec "$@" >"$0"', self.mount / "output", *words]

    def test_a_rejected_backup_fails_and_keeps_the_previous_one(self) -> None:
        self.check_writer(*self.cli, "cluster", "backup", self.mount / "latest.kth")
        self.output_of(BUILD / "kathikond", "--verify", self.bucket / "latest.kth")

    def test_a_rejected_backup_to_standard_output_fails(self) -> None:
        self.check_writer(*self.redirected(*self.cli, "cluster", "backup", "-"))

    def test_a_rejected_dump_fails(self) -> None:
        self.check_writer(*self.redirected(*self.cli, "cluster", "dump"))

    def test_a_dump_that_cannot_be_synced_fails(self) -> None:
        done = run(*self.redirected("strace", "-o", os.devnull, "-e", "inject=fdatasync:error=EIO", *self.cli, "cluster", "dump"))
        self.assertEqual(done.returncode, 1)
        self.assertIn("the dump is incomplete", done.stderr)

    def test_a_rejected_token_file_fails_and_keeps_the_previous_access_token(self) -> None:
        self.output_of(*self.cli, "user", "set", "anonymous", "cluster")
        self.output_of(*self.cli, "user", "set", "app", "enqueue:mail")
        self.check_writer(*self.cli, "user", "token", "app", "--token-to", self.mount / "app.token")
        self.output_of(*self.cli, "enqueue", "mail", "--queue", "mail", KATHIKON_TOKEN_FILE=str(self.bucket / "app.token"))

    def test_any_other_rejected_output_fails(self) -> None:
        self.check_writer(*self.redirected(*self.cli, "token"))


class SpoolWriters(StoreTest):
    def test_c(self) -> None:
        port = self.enterContext(reserve_port()).getsockname()[1]
        self.check_writer(BUILD / "kathikon", "--nodes", f"127.0.0.1:{port}", "--timeout", "100ms", "enqueue", "mail", "--spool", self.mount)

    def test_python(self) -> None:
        program = "import sys, kathikon; kathikon.Spool(sys.argv[1]).enqueue(kathikon.NewJob('mail', {}))"
        self.check_writer(sys.executable, "-Bc", program, self.mount, PYTHONPATH="client/python")

    def test_javascript(self) -> None:
        program = "import {Spool} from './client/javascript/lib/index.js'; await new Spool(process.argv[1]).enqueue('mail', {});"
        self.check_writer("node", "--input-type=module", "-e", program, self.mount)

    def test_ruby(self) -> None:
        self.check_writer("ruby", "-Iclient/ruby/lib", "-rkathikon", "-e", "Kathikon::Spool.new(ARGV[0]).enqueue('mail', {})", self.mount)

    def test_go(self) -> None:
        (self.directory / "main.go").write_text(GO_PRODUCER)
        module = "kathikon.example/kathikon.git/client/go"
        (self.directory / "go.mod").write_text(f'module producer\ngo 1.19\nrequire {module} v0.0.0\nreplace {module} => "{ROOT}/client/go"\n')
        self.output_of("env", "-C", self.directory, *self.output_of("tests/support/go-settings").splitlines(),
                       "go", "build", "-o", "producer", "main.go", HOME=str(self.directory))
        self.check_writer(self.directory / "producer", self.mount)

    def test_elixir(self) -> None:
        program = """Application.ensure_all_started(:kathikon)
                     {:ok, _} = Kathikon.Spool.insert(Kathikon.Job.build("mail", %{}), hd(System.argv()))"""
        self.check_writer("elixir", "-e", program, "--", self.mount, ERL_LIBS=self.output_of("tests/support/compile-elixir", "client/elixir"))


isolate("/dev/fuse")
unittest.main()
