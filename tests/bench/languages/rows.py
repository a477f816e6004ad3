"""The workloads of the language benchmark, in the order of the published tables."""
from typing import NamedTuple

PREFETCH = 256
LANGUAGES = {"bullmq": "javascript", "sidekiq": "ruby", "celery": "python", "pgboss": "javascript", "graphile": "javascript"}


class Row(NamedTuple):
    language: str
    load: str  # work, enqueue or latency
    concurrency: int
    peer: str | None
    target: float | None = None  # The lowest acceptable ratio of our rate to the peer's.
    prefetch: int = 0  # The PostgreSQL queues also fetch this many jobs at once.
    job_ms: int = 0  # How long the handler sleeps.
    synced: int = 0  # How many syncing servers each side has. With 0, three nodes face one Redis server that persists nothing.
    imitated: bool = False  # Whether the servers have imitated disks and round trips.
    near: bool = False  # Whether the client of an imitated row is in a follower's zone.
    their_nodes: str | None = None  # The release of the other side's nodes, if that side is Kathikon too.

    @property
    def name(self) -> str:
        servers = "near" if self.near else "imitated" if self.imitated else "replicated" if self.synced > 1 else "single"
        prefix = f"{self.language}-{servers}-{self.peer}" if self.synced else self.language
        if self.load == "latency":
            return f"{prefix}-latency"
        prefetch = "prefetch" if self.prefetch == PREFETCH else f"prefetch{self.prefetch}"
        return f"{prefix}-{'sleep' if self.job_ms else prefetch if self.prefetch else self.load}-{self.concurrency}"


def durable_rows(servers: int, *peers: str, imitated: bool = False, near: bool = False, **targets: tuple[float, float]) -> list[Row]:
    """Returns a default worker and a single caller for each peer. `targets` has both targets of a peer."""
    return [Row(LANGUAGES[peer], load, concurrency, peer, targets.get(peer, (None, None))[place], synced=servers, imitated=imitated, near=near)
            for place, (load, concurrency) in enumerate((("work", 4), ("enqueue", 1))) for peer in peers]


ROWS = [
    *durable_rows(3, *LANGUAGES, imitated=True, bullmq=(1.3, 1.25), sidekiq=(1.3, 1.25)),
    *(Row(LANGUAGES[peer], "work", 4, peer, 2.4, prefetch=4, synced=3, imitated=True) for peer in ("bullmq", "sidekiq")),
    *(Row(language, "work", 25, peer, {"sidekiq": 1.05}.get(peer), job_ms=10, synced=3, imitated=True) for peer, language in LANGUAGES.items()),
    *durable_rows(3, "bullmq", "sidekiq", imitated=True, near=True),
    *durable_rows(3, *LANGUAGES, bullmq=(2.3, 1.5), sidekiq=(1.5, 1.25)),
    *(Row("javascript", "work", 4, peer, prefetch=PREFETCH, synced=3) for peer in ("pgboss", "graphile")),
    *durable_rows(1, "bullmq", "sidekiq"),
    Row("javascript", "work", 4, "bullmq"),
    Row("javascript", "work", 4, "bullmq", 2, PREFETCH),
    Row("javascript", "work", 100, "bullmq", 1.2),
    Row("javascript", "work", 4, "bullmq", job_ms=10),
    Row("javascript", "enqueue", 1, "bullmq"),
    Row("javascript", "enqueue", 100, "bullmq", 1.1),
    Row("ruby", "work", 4, "sidekiq"),
    Row("ruby", "work", 4, "sidekiq", 1.5, PREFETCH),
    Row("ruby", "enqueue", 1, "sidekiq"),
    Row("ruby", "latency", 10, "sidekiq"),
    Row("python", "work", 4, "celery"),
    Row("python", "enqueue", 1, "celery"),
    Row("go", "work", 4, "javascript", 1.0),
    Row("elixir", "work", 10, "javascript", 1.0),
]
# These rows help to find regressions. They run only when they are selected, and are never published.
EXTRA_ROWS = [
    *durable_rows(1, "pgboss", "graphile"),
    Row("ruby", "work", 25, "sidekiq", 1.1, job_ms=10, synced=3),
    Row("javascript", "latency", 10, "bullmq"),
    Row("ruby", "work", 25, "sidekiq", 0.7),
    Row("ruby", "enqueue", 100, "sidekiq", 1.0),
    Row("python", "work", 100, "celery", 15),
    *(Row("python", "work", slots, "celery", prefetch=PREFETCH) for slots in (4, 10)),
    Row("python", "latency", 10, "celery"),
    Row("go", "work", 4, None, prefetch=PREFETCH),
    Row("elixir", "work", 10, None, prefetch=PREFETCH),
    Row("go", "work", 100, "libkathikon", 1.0),
    Row("elixir", "work", 100, "libkathikon", 0.6),
    *(Row(language, "enqueue", callers, "libkathikon") for language in ("go", "elixir") for callers in (1, 100)),
    *(Row(language, "latency", 10, None) for language in ("go", "elixir")),
]
