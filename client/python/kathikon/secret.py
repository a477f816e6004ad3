"""Who a client says it is: a user's token, in a header of each request, and nowhere else."""
from __future__ import annotations

import codecs
import re
from collections.abc import Mapping
from pathlib import Path

from .errors import Invalid

UNSEEN = " \t\r\n\v\f\u00a0\u200b\ufeff"
QUOTES = ('""', "''", "“”", "‘’", "„“", "„”", "«»")


def plain(text: str) -> str:
    """What is meant by a setting: without quotes and what nobody sees around it, as a node and the tool read them."""
    text = text.strip(UNSEEN)
    if text[:1] + text[1:][-1:] in QUOTES and text[-1] not in text[1:-1]:
        text = text[1:-1].strip(UNSEEN)
    return text


class Secret:
    """A token, or a file with one, which is read for each request: it may be replaced while the program runs."""

    def __init__(self, token: str | None = None, file: str | None = None, environment: Mapping[str, str] | None = None) -> None:
        there = environment or {}
        self._token, self._file = token, None if token else file
        self._where = "token"
        if not token and not file:
            named = there.get("KATHIKON_TOKEN", "")
            # Digits are the number of a lease, which `kathikon work` gives to its commands under the same name. Its own user's token
            # is then in KATHIKON_USER_TOKEN, which is read last: what a command sets by itself counts.
            self._token = None if re.fullmatch(r"\d*", named) else named
            self._file = None if self._token else there.get("KATHIKON_TOKEN_FILE")
            self._where = "KATHIKON_TOKEN"
            if not self._token and not self._file:
                self._token, self._where = there.get("KATHIKON_USER_TOKEN"), "KATHIKON_USER_TOKEN"
        self.headers()  # so that who gives it hears what is wrong

    def headers(self) -> dict[str, str]:
        if self._file:
            text, where = self._read(self._file), self._file
        elif self._token:
            text, where = self._token, self._where
        else:
            return {}
        token = plain(re.sub(r"\A\s*(export\s+)?[A-Z_]+=", "", plain(text)))  # a line for systemd or a shell
        # Whatever else is there, perhaps by mistake, is no node's business.
        if not re.fullmatch(r"kth[!-~]{1,509}", token):
            raise Invalid(f"{where} does not contain a valid access token", field="token")
        return {"Authorization": f"Bearer {token}"}

    def _read(self, file: str) -> str:
        if re.match(r"kthn?_", file):  # an error about the file would show it
            raise Invalid("expected the path of a token file, not the access token itself", field="token_file")
        path = Path(file)
        try:
            if path.exists() and not path.is_file():  # a pipe could be read once
                raise Invalid(f"{file} is not a regular file", field="token_file")
            raw = path.read_bytes()
            is_wide = raw[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)  # as PowerShell writes it
            return raw.decode("utf-16" if is_wide else "utf-8", "replace")
        except OSError as error:
            raise Invalid(f"{file} cannot be read: {error.strerror}", field="token_file") from None


class LastGood(Secret):
    """For what runs for long: while the file has no token, the last one counts."""

    def __init__(self, secret: Secret) -> None:
        self._secret = secret
        self._good = secret.headers()

    def headers(self) -> dict[str, str]:
        try:
            self._good = self._secret.headers()
        except Invalid:
            pass
        return self._good
