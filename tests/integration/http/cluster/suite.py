"""The cluster under test. It starts before the tests are loaded, because api.py contacts a node when it is imported."""
import os
import unittest
from pathlib import Path

from harness import ELECTION_MS, Cluster

NODES = Cluster(3, Path(os.environ["KTH_CLUSTER"]), election_timeout=ELECTION_MS)


def run() -> None:
    os.environ["KTH_HTTP"] = NODES[-1].http
    with NODES:
        unittest.main(module=None)
