"""Sends a command that no client sends by itself, in the client protocol. Usage: send_command.py PORT FUNCTION ID..."""
import ctypes
import socket
import struct
import sys
import time
from io import BufferedIOBase

HELLO, REQUEST = 1, 3
ENQUEUE, CANCEL, RETRY, ACTIONS, BATCH_CANCEL = 1, 9, 16, 27, 54
UNIQUE, CALLED_AT, UNTIL_DONE, DROP_DUPLICATE = 3, 252, 2, 1 << 63
checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
checksum.argtypes, checksum.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint32


def exchange(stream: BufferedIOBase, kind: int, payload: bytes) -> None:
    frame = struct.pack("<QH6x", 1, kind) + payload
    stream.write(struct.pack("<II", len(payload), checksum(frame, len(frame))) + frame)
    stream.flush()
    stream.read(*struct.unpack("<I20x", stream.read(24)))


def command(number: int, body: bytes, version: int = 1) -> bytes:
    return struct.pack("<IHBx", len(body), number, version) + body


def cancel_one_member(batch: str) -> bytes:
    return command(BATCH_CANCEL, bytes.fromhex(batch) + struct.pack("<IH", 1, 0))


def cancel_and_retry(cancelled: str, retried: str) -> bytes:
    actions = command(CANCEL, bytes.fromhex(cancelled) + b"\0") + command(RETRY, bytes.fromhex(retried) + b"\0")
    return command(ACTIONS, struct.pack("<xI", len(actions)) + actions)


def enqueue_duplicate(job: str, key: str) -> bytes:
    unique = struct.pack("<BxQ", UNTIL_DONE, 0) + key.encode()
    options = struct.pack("<BxH", UNIQUE, len(unique)) + unique
    options += struct.pack("<BxHQ", CALLED_AT, 8, time.time_ns() // 10**6 | DROP_DUPLICATE)
    return command(ENQUEUE, struct.pack("<H16s26xH8xH", 1, bytes.fromhex(job), len(b"work"), len(options)) + b"work" + options, version=3)


def main(port: str, function: str, *ids: str) -> None:
    with socket.create_connection(("127.0.0.1", int(port))) as connection, connection.makefile("rwb") as stream:
        exchange(stream, HELLO, b"KHTK" + struct.pack("<4H", 1, 1, 0, 0))
        exchange(stream, REQUEST, globals()[function](*ids))


if __name__ == "__main__":
    main(*sys.argv[1:])
