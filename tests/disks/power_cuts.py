#!/usr/bin/python3 -B
"""Cuts the power of real file systems on disks that lose unflushed sectors, and checks every acknowledged job and backup."""
import argparse
import fcntl
import json
import os
import random
import signal
import struct
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from fnmatch import fnmatch
from http.client import HTTPException
from pathlib import Path

from fuse_server import isolate, mounted

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
from harness import BUILD, ELECTION_MS, ENVIRONMENT, HANG_S, ROOT, Cluster, Failure, Node, wait_for

LOOP_CONFIGURE, LOOP_CTL_ADD, LOOP_CTL_REMOVE, LO_FLAGS_AUTOCLEAR = 0x4C0A, 0x4C80, 0x4C81, 4
MKFS_OPTIONS = {"ext4": ["-E", "nodiscard,assume_storage_prezeroed=1"], "xfs": ["-K"], "btrfs": ["-K"]}
EXIT_DATA = 73
CONTROL_CUTS_MAX = 60


@dataclass
class Scenario:
    file_system: str
    nodes: int = 1
    backup: bool = False  # Backups to the first disk run during the cut.
    moved: bool = False  # The node starts from a new copy of its directory.
    cloned: bool = False  # A snapshot or a reflink copy shares the blocks of the running node.
    cache: str = "back"
    mount_options: str = "defaults"
    release: str = ""
    must_lose: bool = False


SCENARIOS = {
    "control/nobarrier": Scenario("ext4", mount_options="nobarrier", must_lose=True),
    "control/0.7.0": Scenario("btrfs", cloned=True, cache="through", release="0.7.0", must_lose=True),
    **{f"{kind}/{name}": scenario for kind in MKFS_OPTIONS for name, scenario in {
        "one": Scenario(kind),
        "three": Scenario(kind, nodes=3),
        "backup": Scenario(kind, backup=True),
        "moved": Scenario(kind, moved=True),
        "uncached": Scenario(kind, cloned=kind != "ext4", cache="through"),
    }.items()},
}


class Loss(Exception):
    """Acknowledged data did not survive a power cut."""


def run(*words: object, check: bool = True) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, env=ENVIRONMENT, timeout=HANG_S)
    if check and done.returncode != 0:
        raise Failure(f"{done.args}: {done.stderr}")
    return done


def control_loops(request: int, number: int) -> bool:
    with open("/dev/loop-control", "rb") as control, suppress(OSError):
        return fcntl.ioctl(control, request, number) >= 0
    return False


@contextmanager
def loop_device(image: Path, cache: str) -> Iterator[str]:
    """Creates a device, so that it has no cached pages, and so that its cache mode affects no other program."""
    number = next(number for number in range(1000, 2000) if control_loops(LOOP_CTL_ADD, number))
    try:
        with open(f"/dev/loop{number}", "r+b", buffering=0) as device, image.open("r+b", buffering=0) as file:
            fcntl.ioctl(device, LOOP_CONFIGURE, struct.pack("II52xI240x", file.fileno(), 512, LO_FLAGS_AUTOCLEAR))
            Path(f"/sys/block/loop{number}/queue/write_cache").write_text(f"write {cache}")
            yield device.name
    finally:
        wait_for(lambda: control_loops(LOOP_CTL_REMOVE, number), f"loop{number} is still in use")


def check_jobs(node: Node, expected: dict[str, str]) -> None:
    dump = run(BUILD / "kathikon", "--nodes", node.client, "--timeout", f"{HANG_S}s", "cluster", "dump", check=False)
    if "dumped" not in dump.stderr:
        raise Failure(dump.stderr)
    found = {row.get("id"): row.get("args") for row in map(json.loads, dump.stdout.splitlines())}
    if lost := sum(found.get(id) != json.dumps(args) for id, args in expected.items()):
        raise Loss(f"node {node.id} lacks {lost} of {len(expected)} jobs")


class Trial:
    """The disks, nodes and acknowledged jobs of one scenario."""

    def __init__(self, scenario: Scenario, directory: Path, images: Path, seed: str) -> None:
        self.scenario, self.directory, self.images, self.power = scenario, directory, images, images / "power"
        self.random, self.cuts = random.Random(seed), 0
        program = BUILD / "kathikond"
        if scenario.release:
            release = subprocess.check_output([ROOT / "tests/bench/build_release.sh", scenario.release], text=True)
            program = Path(release.strip()) / "kathikond"
        self.nodes = Cluster(scenario.nodes, directory, program=program, segment_size="8M", snapshot_min="1M", log_keep=0,
                             election_timeout=ELECTION_MS)
        self.disks = [directory / f"disk-{node.id}" for node in self.nodes]
        for node, disk in zip(self.nodes, self.disks):
            disk.mkdir()
            node.settings["data"] = disk / "node"
        self.acknowledged: dict[str, str] = {}
        self.backed_up: dict[str, str] = {}

    @contextmanager
    def powered(self) -> Iterator[None]:
        """Mounts the disks, starts the nodes, and checks what they have."""
        kind = self.scenario.file_system
        self.power.write_text("on")
        with ExitStack() as stack:
            for number, disk in enumerate(self.disks):
                device = stack.enter_context(loop_device(self.images / str(number), self.scenario.cache))
                if self.cuts == 0:
                    run(f"/sbin/mkfs.{kind}", "-q", *MKFS_OPTIONS[kind], device)
                run("mount", "-t", kind, "-o", self.scenario.mount_options, device, disk)
                stack.callback(run, "umount", "--lazy", "--no-canonicalize", disk)
            for node in self.nodes:
                node.launch()
                stack.callback(node.kill)
            wait_for(self.is_ready, "the cluster is not ready")
            check_jobs(self.nodes[0], self.acknowledged)
            if self.backed_up:
                self.check_backup()
            yield

    def is_ready(self) -> bool:
        try:
            return all([node.is_ready() for node in self.nodes])
        except Failure:
            for node in self.nodes:
                if node.process.poll() == EXIT_DATA and self.cuts > 0:
                    raise Loss(node.log.read_text().splitlines()[-1]) from None
            raise

    def check_backup(self) -> None:
        copy = Node(self.directory / f"restored-{self.cuts}", 9, segment_size="8M")
        if copy.launch(restore=self.disks[0] / "backup").wait(HANG_S) != 0:
            raise Loss(copy.log.read_text())
        with copy.running():
            copy.wait_ready()
            check_jobs(copy, self.backed_up)

    def enqueue(self, size: int) -> None:
        args = os.urandom(size // 2).hex()
        self.acknowledged[random.choice(self.nodes).call("POST", "/v1/jobs", {"worker": "kept", "args": args})["id"]] = args

    def churn(self) -> None:
        """Adds and deletes a large job, so that the nodes take snapshots, recycle log segments and punch holes."""
        node = self.nodes[0]
        id = node.call("POST", "/v1/jobs", {"worker": "deleted", "args": os.urandom(75_000).hex()})["id"]
        node.call("POST", f"/v1/jobs/{id}/cancel", {})
        node.call("DELETE", f"/v1/jobs/{id}")

    def back_up(self) -> bool:
        before = self.acknowledged.copy()
        done = run(BUILD / "kathikon", "--nodes", self.nodes[0].client, "--yes", "--timeout", "2s", "cluster", "backup",
                   self.disks[0] / "backup", check=False)
        if done.returncode == 0:
            self.backed_up = before
        return done.returncode == 0

    def move(self) -> None:
        """Moves the data to another file system and back, which leaves all its files unsynced."""
        node = self.nodes[0]
        run(BUILD / "kathikon", "--nodes", node.client, "--timeout", f"{HANG_S}s", "cluster", "snapshot")
        node.kill(signal.SIGTERM)
        run("mv", self.disks[0] / "node", self.directory)
        run("mv", self.directory / "node", self.disks[0])
        node.start()

    def prepare(self) -> None:
        """Ensures that even the earliest cut has something to lose."""
        self.churn()
        self.enqueue(5000)
        if self.scenario.moved:
            self.move()
        disk, clone = self.disks[0], self.disks[0] / f"clone-{self.cuts}"
        if self.scenario.cloned and self.scenario.file_system == "btrfs":
            run("btrfs", "subvolume", "snapshot", disk, clone)
        elif self.scenario.cloned:  # The copy fails if the node removes a file meanwhile.
            wait_for(lambda: run("cp", "-aT", "--reflink=always", disk / "node", clone, check=False).returncode == 0, "cp fails")
        self.enqueue(16)
        if self.scenario.backup:
            wait_for(self.back_up, "no backup succeeds")

    def cut_under_load(self) -> None:
        is_over = threading.Event()

        def repeat(step: Callable[[], object]) -> None:
            while not is_over.is_set():
                try:
                    step()
                except (OSError, HTTPException):
                    is_over.wait(0.05)

        steps: list[Callable[[], object]] = [lambda: self.enqueue(16), lambda: self.enqueue(random.choice([16, 600, 5000, 30_000]))]
        steps += [self.churn] if self.cuts % 2 else []
        steps += [self.back_up] if self.scenario.backup else []
        # A partial loss could corrupt a control's file system, which would show nothing about the check of the jobs.
        percent = 100 if self.scenario.must_lose else self.random.choice([100, 50, 5])
        self.power.write_text(f"cut {self.random.randint(1, 600 * len(self.nodes))} {percent}")
        with ThreadPoolExecutor(len(steps)) as pool:
            loads = pool.map(repeat, steps)
            try:
                wait_for(lambda: self.power.stat().st_size == 0, "the nodes have stopped writing")
            finally:
                is_over.set()
                for node in self.nodes:
                    node.kill()
            list(loads)  # This raises any error of the threads.
        self.cuts += 1


def passes(name: str, cuts: int, seed: str) -> bool:
    scenario, directory = SCENARIOS[name], Path(tempfile.mkdtemp(prefix="kathikon-power-"))
    print(f"{name}: ", end="")
    with mounted(directory / "images", "volatile_disks.py", seed, scenario.cache) as images:
        trial = Trial(scenario, directory, images, seed)
        try:
            for _ in range(CONTROL_CUTS_MAX if scenario.must_lose else cuts):
                with trial.powered():
                    trial.prepare()
                    trial.cut_under_load()
            with trial.powered():
                outcome, is_right = f"{len(trial.acknowledged)} jobs survived {trial.cuts} power cuts", not scenario.must_lose
        except Loss as loss:
            outcome, is_right = f"after cut {trial.cuts}, {loss}", scenario.must_lose
    writer = "io_uring" if "how=io_uring" in trial.nodes[0].log.read_text() else "thread"
    print(f"{outcome} ({writer}):", "as expected" if is_right else f"FAILED; the logs are in {directory}")
    if is_right:
        run("rm", "-r", directory)
    return is_right


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cuts", type=int, default=10, help="the number of power cuts in each scenario")
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 9))
    parser.add_argument("patterns", nargs="*", default=["*"], help=f"shell patterns for these scenarios: {' '.join(SCENARIOS)}")
    options = parser.parse_args()
    names = [name for name in SCENARIOS if any(fnmatch(name, pattern) for pattern in options.patterns)]
    if not names or options.cuts < 1:
        parser.error("select at least one scenario and one cut")
    isolate("/dev/fuse", "/dev/loop-control")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print(f"seed {options.seed}")
    sys.exit(0 if all([passes(name, options.cuts, f"{options.seed} {name}") for name in names]) else 1)


main()
