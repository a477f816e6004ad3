"""Worker command: `python3 -m kathikon MODULE...` runs the tasks defined in the given modules."""
from __future__ import annotations

import argparse
import importlib
import logging
import os
import sys
import threading

from . import flags
from ._base import logs
from ._producer.client import Client
from ._worker import django
from ._worker.worker import Worker
from .errors import Error


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m kathikon", description="Run a worker for the tasks defined in the given modules.")
    parser.add_argument("modules", nargs="+", metavar="MODULE", help="the import name of a module that defines tasks")
    parser.add_argument("--url", action=flags._OneValue,
                        help="node HTTP addresses, such as http://queue1:7680,http://queue2:7680 (default: KATHIKON_URL)")
    flags.add_to(parser)
    chosen = parser.parse_args()
    handler, formatter = logging.StreamHandler(), logs.UserCodeFirst(logs.FORMAT)
    handler.setFormatter(formatter)
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    if sys.excepthook is sys.__excepthook__:  # an error tracker may have installed its own
        sys.excepthook = lambda *info: print(formatter.formatException(info), file=sys.stderr)
    django.set_up()
    for module in chosen.modules:
        if module.endswith(".py") and os.path.isfile(module):
            name = os.path.relpath(module).removesuffix(".py").replace(os.sep, ".")
            print(f"kathikon: {module} is a file; specify the module's import name, such as {name.lstrip('.')}", file=sys.stderr)
            return 1
        importlib.import_module(module)
    try:
        Worker(Client(chosen.url), name=" ".join(chosen.modules), around=django.for_each_job, **flags.worker_options(vars(chosen))).run()
    except (Error, ValueError) as error:
        print(f"kathikon: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    code = main()
    logs.flush()
    # Force an exit after one second. Exit handlers can run, but a thread left by a job cannot keep the process alive.
    last = threading.Timer(1.0, os._exit, (code,))
    last.daemon = True
    last.start()
    sys.exit(code)
