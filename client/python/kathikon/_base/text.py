"""The text of settings, which the node, the CLI and all packages read alike. Errors never show a value, which may be a secret."""
from __future__ import annotations

import codecs
import os
import re
from collections.abc import Mapping

from ..errors import Invalid

WHITESPACE = " \t\r\n\v\f"
STRAY = {  # the characters that must not start or end a setting
    "typographic quote": re.compile(r"[\u00ab\u00bb\u2018-\u201f\u2039\u203a\u300c-\u300f]"),
    "invisible character": re.compile(r"[\u0080-\u00a0\u00ad\u1680\u180e\u2000-\u200f\u2028-\u202f\u205f-\u206f\u3000\ufeff]"),
}


def decode(name: str, raw: bytes) -> str:
    """Return UTF-8 text. Raises Invalid for any other bytes."""
    if raw.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise Invalid(f"{name} is UTF-16 text; save it as UTF-8", field=name)
    if b"\0" in raw:
        raise Invalid(f"{name} contains a zero byte, as UTF-16 text does; save it as UTF-8", field=name)
    try:
        return raw.decode()
    except UnicodeDecodeError:
        pass  # raised below, because this exception holds the bytes
    raise Invalid(f"{name} is not valid UTF-8", field=name)


def trim(name: str, text: str) -> str:
    """Return a setting without a byte order mark, surrounding whitespace and one pair of quotes.

    Raises Invalid if it then starts or ends with a typographic quote or an invisible character.
    """
    text = text.removeprefix("\ufeff").strip(WHITESPACE)
    if len(text) > 1 and text[0] == text[-1] and text[0] in "\"'":
        text = text[1:-1].strip(WHITESPACE)
    for edge, character in ("starts", text[:1]), ("ends", text[-1:]):
        for kind, pattern in STRAY.items():
            if pattern.match(character):
                raise Invalid(f"{name} {edge} with the {kind} U+{ord(character):04X}; remove it", field=name)
    return text


def variable(name: str, environment: Mapping[str, str] = os.environ) -> str | None:
    """Return the setting in an environment variable, or None if it is unset or blank.

    Raises Invalid as `decode()` and `trim()` do, and for a trailing comment, which systemd and Docker keep in the value.
    """
    text = trim(name, decode(name, os.fsencode(environment.get(name, ""))))
    text = os.fsdecode(text.encode())  # a path keeps its bytes in any locale
    if "#" in text and not os.path.exists(text):
        raise Invalid(f"{name} has a trailing comment; put the comment on a separate line", field=name)
    return text or None
