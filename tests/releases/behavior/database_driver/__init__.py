"""The code that the subjects python, ruby and rails share. Importing it reads the arguments of `run`."""
import os
import sys
from pathlib import Path

VERSION, CLIENT = sys.argv[1], Path(sys.argv[2], "client")
FACTOR = int(os.environ["KTH_TIME_FACTOR"])


def since(release):
    """Returns whether the version under test is this release or a later one."""
    return VERSION == "today" or [*map(int, VERSION.split("."))] >= [*map(int, release.split("."))]
