"""The program of the watchdog process: keeper.py and the modules that it imports, which the worker sends through a pipe.

The sources are read when the package is imported. A watchdog that starts after a deploy has replaced or removed the
package therefore still matches its worker.
"""
from __future__ import annotations

import json
import pkgutil
import re
from typing import Any

# The command line omits the package's name, so that `pkill -f kathikon` does not kill the watchdog.
COMMAND = "import json; exec(json.loads(open(0, 'rb', 0, closefd=False).readline()))"
# The loader reads an exact number of bytes, because the worker's messages follow in the same pipe.
LOADER = """
import os, sys, types
data = b""
while len(data) < {size}:
    data += os.read(0, {size} - len(data)) or sys.exit()
sources, arguments = json.loads(data)
sys.modules["kathikon"] = types.ModuleType("kathikon")
for name, source in sources.items():
    module = sys.modules["kathikon." + name] = types.ModuleType("kathikon." + name)
    module.__package__ = "kathikon"
    exec(compile(source, "<kathikon." + name + ">", "exec"), vars(module))
module.main(*arguments)
"""


def _add_source(name: str, sources: dict[str, str]) -> dict[str, str]:
    """Add a module's source after the sources of the modules that it imports, and return `sources`."""
    if name not in sources:
        source = (pkgutil.get_data(__package__, f"{name}.py") or b"").decode()
        for module, names in re.findall(r"\nfrom \.(\w*) import ([\w, ]*)", source):
            for imported in (module or names).split(","):
                _add_source(imported.split()[0], sources)
        sources[name] = source
    return sources


try:
    _sources = _add_source("keeper", {})
except OSError:  # a frozen application has only bytecode
    _sources = {}


def program(*arguments: Any) -> bytes:
    """Return the input with which COMMAND calls keeper.main(). Raises OSError if the package has no source files."""
    if not _sources.get("keeper"):
        raise OSError("the package was installed without its source files")
    data = json.dumps([_sources, arguments])
    return f"{json.dumps(LOADER.format(size=len(data)))}\n{data}".encode()
