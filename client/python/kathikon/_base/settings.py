"""Connection settings, from arguments or the environment."""
from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from urllib.parse import urlsplit

from ..errors import Invalid
from .arguments import wrong_type
from .secret import Secret
from .text import trim, variable
from .tls import TlsFiles

CLIENT_PORT = 7600
HTTP_PORT_OFFSET = 80  # the default HTTP port is the client port plus this offset
TIMEOUT = 10.0  # seconds; longer than a failover, shorter than the typical 30 s timeout of a web server
DURATION_MAX = 315_360_000  # ten years in seconds, which is the longest delay that a node accepts
UNITS = {"ms": 0.001, "s": 1.0, "sec": 1.0, "m": 60.0, "min": 60.0, "h": 3600.0, "d": 86400.0, "w": 604800.0}


@dataclass(frozen=True)
class Node:
    """A node's HTTP address."""

    host: str
    port: int
    tls: bool = False
    client_port: int | None = field(default=None, compare=False)  # the KATHIKON_NODES port that `port` was derived from

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


@dataclass
class Cluster:
    """The id of the cluster that a client last used. Nodes of any other cluster reject requests that carry this id."""

    id: str | None = None

    def headers(self) -> dict[str, str]:
        return {} if self.id is None else {"Kathikon-Cluster": self.id}


@dataclass(frozen=True)
class Settings:
    """Resolved connection settings."""

    nodes: tuple[Node, ...]
    timeout: float = TIMEOUT
    tls: TlsFiles | None = None
    files: tuple[str | None, str | None, str | None] = (None, None, None)  # tls_ca, tls_cert, tls_key
    named: bool = True  # the URL was passed explicitly, not taken from the environment
    secret: Secret = field(default_factory=Secret, repr=False)
    cluster: Cluster = field(default_factory=Cluster, compare=False)  # shared by a client and its workers


def seconds(value: float | timedelta, name: str) -> float:
    """Return a duration in seconds. Raises TypeError or ValueError if it is invalid."""
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeError(f"{name}: expected seconds or a timedelta, not {value!r}")
    if not 0 <= value <= DURATION_MAX:
        raise ValueError(f"{name} must be between 0 seconds and 10 years, not {value!r}")
    return float(value)


def milliseconds(value: float | timedelta, name: str) -> int:
    """Return a duration in whole milliseconds. A positive duration never rounds down to zero."""
    exact = seconds(value, name) * 1000
    return max(round(exact), 1 if exact > 0 else 0)


def delay_ms(value: float | timedelta, name: str, clamp: bool = False) -> int:
    """Return a delay in whole milliseconds. A negative delay is already over, so it becomes 0. With `clamp`, a delay
    beyond the node's limit becomes that limit.
    """
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if isinstance(value, (int, float)) and value < 0:
        value = 0
    elif isinstance(value, (int, float)) and value > DURATION_MAX and clamp:
        value = DURATION_MAX
    return milliseconds(value, name)


def parse_duration(text: str, name: str) -> float:
    """Parse a duration in the CLI's format, such as `30s`, `500ms` or `2m`, and return seconds."""
    found = re.fullmatch(rf"(\d+)\s*({'|'.join(UNITS)})", text)
    if found is None:
        raise Invalid(f"{name}: expected a number with a unit (ms, s, m, h or d), such as 30s, not {text!r}", field=name)
    return int(found[1]) * UNITS[found[2]]


def environment_ms(name: str, default: int, low: int, high: int) -> int:
    """Return the milliseconds in an environment variable. Raises ValueError if they are invalid."""
    text = variable(name) or str(default)
    if not re.fullmatch("[0-9]{1,20}", text) or not low <= int(text) <= high:
        raise ValueError(f"{name} must be a number of milliseconds from {low} to {high}, not {text!r}")
    return int(text)


def parse_url(text: str, port: int = CLIENT_PORT + HTTP_PORT_OFFSET) -> tuple[Node, ...]:
    """Parse a list such as `http://a:7680,http://b:7680`. An address without a scheme defaults to HTTP and `port`."""
    nodes = []
    for part in filter(None, re.split(r"[\s,;]+", text)):
        bare = "://" not in part
        shown = part.rpartition("@")[2]  # keep any password out of error messages
        try:
            url = urlsplit(f"http://{part}" if bare else part)
            host, given = url.hostname, url.port
        except ValueError as error:
            why = "" if "@" in part else f": {error}"
            raise Invalid(f"{shown!r} is not a valid node address{why}", field="url") from None
        if url.scheme not in ("http", "https") or not host or url.path not in ("", "/") or url.query or url.username:
            raise Invalid(f"{shown!r} is not a valid node address (example: http://queue1:7680)", field="url")
        usual = port if bare else 443 if url.scheme == "https" else 80
        nodes.append(Node(host, usual if given is None else given, url.scheme == "https"))
    if not nodes:
        raise Invalid("the URL contains no node address", field="url")
    return tuple(nodes)


def parse_native(text: str, tls: bool) -> tuple[Node, ...]:
    """Parse KATHIKON_NODES, which lists client ports, and return the nodes' HTTP addresses."""
    nodes = tuple(Node(node.host, node.port + HTTP_PORT_OFFSET, tls, node.port) for node in parse_url(text, CLIENT_PORT))
    if any(node.port > 65535 for node in nodes):
        raise Invalid("KATHIKON_NODES: the HTTP port (client port + 80) exceeds 65535; set KATHIKON_URL to the nodes' HTTP addresses", field="url")
    return nodes


def settings(
    url: str | None = None,
    timeout: float | timedelta | None = None,
    tls_ca: str | None = None,
    tls_cert: str | None = None,
    tls_key: str | None = None,
    token: str | None = None,
    token_file: str | None = None,
    environment: Mapping[str, str] = os.environ,
) -> Settings:
    """Build the settings from the arguments, falling back to the environment."""
    authority = tls_ca or variable("KATHIKON_TLS_CA", environment)
    certificate = tls_cert or variable("KATHIKON_TLS_CERT", environment)
    key = tls_key or variable("KATHIKON_TLS_KEY", environment)
    for name, given in ("url", url), ("token", token), ("token_file", None if token else token_file):
        if given and (isinstance(given, bytes) or not hasattr(given, "strip")):  # Django has lazy strings
            raise wrong_type(name, "a string", given, TypeError if isinstance(given, bytes) or name == "token_file" else AttributeError)
    if url:
        nodes = parse_url(trim("url", url))
    elif text := variable("KATHIKON_URL", environment):
        nodes = parse_url(text)
    else:
        nodes = parse_native(variable("KATHIKON_NODES", environment) or "127.0.0.1", authority is not None)
    if timeout is None:
        text = variable("KATHIKON_TIMEOUT", environment)
        timeout = parse_duration(text, "KATHIKON_TIMEOUT") if text else TIMEOUT
    tls = TlsFiles(authority, certificate, key) if any(node.tls for node in nodes) else None
    return Settings(nodes, seconds(timeout, "timeout"), tls, (authority, certificate, key), bool(url), Secret(token, token_file, environment))
