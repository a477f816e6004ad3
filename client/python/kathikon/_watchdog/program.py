"""The program of the watchdog process: process.py and what it imports, which the worker sends through a pipe.

The sources are read when the package is imported. A watchdog that starts after a deploy has replaced or removed the
package therefore still matches its worker.
"""
from __future__ import annotations

import json
import pkgutil
import sys
from typing import Any

from . import process, watched_session

# The command line omits the package's name, so that `pkill -f kathikon` does not kill the watchdog.
COMMAND = "import json; exec(json.loads(open(0, 'rb', 0, closefd=False).readline()))"
# The loader reads an exact number of bytes, because the worker's messages follow in the same pipe. A package has no source.
LOADER = """
import importlib.machinery, os, sys
data = b""
while len(data) < {size}:
    data += os.read(0, {size} - len(data)) or sys.exit()
sources, arguments = json.loads(data)
class Importer:
    def find_spec(name, *_):
        if name.partition(".")[0] == "kathikon":
            return importlib.machinery.ModuleSpec(name, Importer, is_package=name not in sources)
    def create_module(spec): pass
    def exec_module(module): exec(compile(sources.get(module.__name__, ""), "<" + module.__name__ + ">", "exec"), vars(module))
sys.meta_path.insert(0, Importer)
importlib.import_module("kathikon._watchdog.process").main(*arguments)
"""
_NEEDED = "kathikon.errors", "kathikon._base.", "kathikon._transport.", process.__name__, watched_session.__name__

try:
    _sources = {name: (pkgutil.get_data("kathikon", "/".join(name.split(".")[1:]) + ".py") or b"").decode()
                for name in list(sys.modules) if name.startswith(_NEEDED)}
except OSError:  # a frozen application has only bytecode
    _sources = {}


def program(*arguments: Any) -> bytes:
    """Return the input with which COMMAND calls process.main(). Raises OSError if the package has no source files."""
    if not _sources.get(process.__name__):
        raise OSError("the package was installed without its source files")
    data = json.dumps([_sources, arguments])
    return f"{json.dumps(LOADER.format(size=len(data)))}\n{data}".encode()
