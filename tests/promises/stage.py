"""The cluster that a round of histories shares, and the steps that affect all of those histories at once."""
import hashlib
import os
import random
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from connection import Connection
from harness import BUILD, ELECTION_MS, ENVIRONMENT, FACTOR, HANG_S, Cluster, Failure, wait_for

TIMER_MS = 1000 * FACTOR  # The length of an expiry and of a short lease. A node accepts no lease under a second.
LEVEL_BEFORE_PROMISES = 10
ONCALL_TOKEN = "kth_" + "0123456789abcdef" * 4  # This user may only operate the queues named risky.*.
BALLAST = random.Random(0).randbytes(30_000).hex()  # The node would compress a regular text.


@contextmanager
def staged(plot):
    """Yields a new stage that can perform the steps of `plot`."""
    with ExitStack() as cleanup:
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        yield Stage(plot, Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-promises-", dir=memory))), cleanup)


class Stage:
    def __init__(self, plot, directory, cleanup):
        self.plot, self.directory, self.cleanup = plot, directory, cleanup
        self.inboxes = {}  # For each job id, the unread events of the job's history
        self.has_timers = False
        self.http = None
        self.start_cluster("first")
        cleanup.callback(lambda: self.http.close())

    def start_cluster(self, name):
        settings = {"segment_size": "8M", "election_timeout": ELECTION_MS, "log_level": "warning"}
        if "failover" not in self.plot:
            settings.update(members=None)  # A node starts sooner without this list.
        if "upgrade" in self.plot:
            settings.update(hold_level=LEVEL_BEFORE_PROMISES)
        if "evict" in self.plot:
            settings.update(state_max="16M", payload_max=0)
        self.nodes = self.cleanup.enter_context(Cluster(3 if "failover" in self.plot else 1, self.directory / name, **settings))
        self.connect()
        half = hashlib.sha256((ONCALL_TOKEN + b"kathikon".hex()).encode()).hexdigest()
        self.http.call("PUT", "/v1/users/anonymous", {"rights": ["cluster"]})
        self.http.call("PUT", "/v1/users/oncall", {"rights": ["operate:risky.*"], "hash": hashlib.sha256(half.encode()).hexdigest()})
        self.cursor = self.http.call("GET", "/v1/events?cursor=now")["cursor"]

    def connect(self):
        if self.http:
            self.http.close()
        self.leader = self.nodes.leader()
        self.http = Connection(self.leader)

    def cli(self, *arguments, token=None, may_reject=False):
        """Runs `kathikon`, and returns its output."""
        environment = ENVIRONMENT | {"KATHIKON_NODES": self.leader.client, "KATHIKON_TIMEOUT": f"{HANG_S}s"}
        done = subprocess.run([BUILD / "kathikon", "--yes", *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                              env=environment | ({"KATHIKON_TOKEN": token} if token else {}), timeout=2 * HANG_S)
        if done.returncode not in ((0, 1, 3) if may_reject else (0,)):
            raise Failure(f"kathikon {' '.join(map(str, arguments))} exited with {done.returncode}: {done.stderr.decode()}")
        return done.stdout

    def deliver_events(self):
        is_full = True
        while is_full:
            page = self.http.call("GET", f"/v1/events?limit=1000&cursor={self.cursor}")
            self.cursor, is_full = page["cursor"], len(page["events"]) == 1000
            for event in page["events"]:
                self.inboxes.get(event["job"], []).append(event)

    # ---- What histories can ask for ----

    def wait(self):
        """Returns once every expiry and short lease has ended, which a job with a later expiry shows."""
        if self.has_timers:
            last = self.http.call("POST", "/v1/jobs", {"worker": "clock", "queue": "clock", "expires_in_ms": TIMER_MS + 50})["id"]
            wait_for(lambda: self.http.call("GET", f"/v1/jobs/{last}?wait_ms=10000")["state"] == "cancelled", "a job has not expired")
        self.has_timers = False

    def crash(self):
        """Kills the node, which then replays its log."""
        self.leader.kill()
        self.leader.start()
        self.connect()

    def restart(self):
        """Restarts the node from a snapshot."""
        self.cli("cluster", "snapshot")
        self.crash()

    def failover(self):
        self.leader.kill()
        survivor = next(node for node in self.nodes if node is not self.leader)
        wait_for(lambda: survivor.is_ready() and self.nodes.leader() is not self.leader, "there is no new leader")
        self.connect()

    def upgrade(self):
        self.leader.settings["hold_level"] = None
        self.crash()
        if self.http.call("POST", "/v1/cluster/upgrade")["before"] != LEVEL_BEFORE_PROMISES:
            raise Failure("the feature level was not held")

    def load(self):
        """Moves to a new cluster, with a dump."""
        dump = self.directory / "dump.jsonl"
        dump.write_bytes(self.cli("cluster", "dump"))
        self.leader.kill()
        self.start_cluster("second")
        self.cli("cluster", "load", "--finished", "--without-batches", dump)

    def evict(self):
        """Fills the memory until the cluster has evicted all that it can, and frees the memory again."""
        ballast = {"worker": "ballast", "queue": "ballast", "args": BALLAST}
        for _ in range(30):  # Eviction spares the newest records of each kind, so these take that place.
            self.http.call("POST", f"/v1/jobs/{self.http.call('POST', '/v1/jobs', ballast)['id']}/cancel")
            self.http.call("POST", f"/v1/batches/{self.http.call('POST', '/v1/batches', {'when': 'failed', 'job': ballast})['id']}/close")
        for _ in range(2):  # A record is safe for a second after it has finished.
            time.sleep(1.05)  # A full cluster may reject the job that wait() needs.
            if not any("rejected" in self.http.attempt("POST", "/v1/jobs", ballast) for _ in range(1000)):
                raise Failure("the memory does not fill")
        self.cli("queues", "purge", "ballast", "--state", "available")
