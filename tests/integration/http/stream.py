"""Reads Server-Sent Events the way a browser does."""
import http.client
import json
import time
from typing import NamedTuple, Optional

from api import ADDRESS, HANG_S


class Block(NamedTuple):
    """What stands between two empty lines: an event if it has data, else only the id from which to go on."""
    id: Optional[str] = None
    name: Optional[str] = None
    data: Optional[dict] = None


class Stream:
    def __init__(self, target, last_id=None, address=ADDRESS, **headers):
        headers = {"Accept": "text/event-stream", **({"Last-Event-ID": last_id} if last_id else {}), **headers}
        self.connection = http.client.HTTPConnection(address, timeout=HANG_S)
        self.connection.request("GET", target, headers=headers)
        self.answer = self.connection.getresponse()
        assert (self.answer.status, self.answer.headers.get_content_type()) == (200, "text/event-stream")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.answer.close()
        self.connection.close()

    def next(self):
        """Fails if the stream ends, or says nothing but that it is there."""
        block = {}
        until = time.monotonic() + HANG_S
        while line := self.answer.readline().decode():
            assert time.monotonic() < until, "nothing comes"
            key, _, value = line.rstrip("\n").partition(": ")
            if key in ("id", "event", "data"):
                block["name" if key == "event" else key] = json.loads(value) if key == "data" else value
            elif line == "\n" and block:
                return Block(**block)
        raise ConnectionError("the stream has ended")

    def next_event(self):
        until = time.monotonic() + HANG_S
        while (block := self.next()).data is None:
            assert time.monotonic() < until, "no event comes"
        return block
