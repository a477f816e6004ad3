"""KATHIKON_COMPAT, which selects one release's meaning where releases 0.4.0 and 0.5.0 conflict."""
from __future__ import annotations

import os

from .secret import plain


def release() -> str | None:
    """Return "0.4" or "0.5", or None if the variable is unset or empty. Raises ValueError for any other value."""
    value = plain(os.environ.get("KATHIKON_COMPAT", ""))
    if value not in ("", "0.4", "0.4.0", "0.5", "0.5.0"):
        raise ValueError(f"KATHIKON_COMPAT must be 0.4, 0.5 or empty, not {value!r}")
    return value.removesuffix(".0") or None
