"""The version under test. Importing this module reads the arguments and the environment of `run`."""
import os
import sys
from pathlib import Path

VERSION, CLIENT = sys.argv[1], Path(sys.argv[2], "client")
BUILD = Path(os.environ["KTH_BUILD"])
FACTOR = int(os.environ["KTH_TIME_FACTOR"])


def since(release):
    """Returns whether the version under test is this release or a later one."""
    return VERSION == "today" or [*map(int, VERSION.split("."))] >= [*map(int, release.split("."))]


def added_in(release, *features):
    """Returns the features of this release if the version under test has them, and otherwise an empty list."""
    return list(features) if since(release) else []
