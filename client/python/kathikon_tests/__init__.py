"""The package's tests. Importing this module prepares their environment, for both unittest and pytest.

Programs put client/python on their import path, where a package named `tests` would hide their own.
"""
import os
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
NODE = HERE.parents[2] / (os.environ.get("KATHIKOND") or Path(os.environ.get("KTH_BUILD") or "build/release", "kathikond"))
if not NODE.is_file():
    raise FileNotFoundError(f"{NODE} does not exist: run make in the repository's root, or set KATHIKOND")

for name in [name for name in os.environ if name.startswith("KATHIKON_")]:
    del os.environ[name]
os.environ.update(KATHIKOND=str(NODE), KATHIKON_TIMEOUT=f"{30 * int(os.environ.get('KTH_TIME_FACTOR', '1'))}s")

# The tests and the workers that they start import the task modules under the same names.
sys.path.append(str(HERE))
os.environ["PYTHONPATH"] = f"{HERE.parent}{os.pathsep}{HERE}"
