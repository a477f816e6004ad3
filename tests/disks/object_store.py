"""A file system that behaves like a mounted object store. It ignores syncs, and uploads a file in the first close() after a write.

usage: object_store.py BUCKET. The uploads go to that directory, and fail while it has a file named "full".
"""
import errno
import sys
from pathlib import Path

from fuse_server import ROOT_INODE, Server


class ObjectStore(Server):
    def __init__(self, bucket: Path) -> None:
        self.bucket = bucket
        self.inodes: dict[str, int] = {}
        self.contents: dict[int, bytearray] = {}
        self.written: set[int] = set()

    def find(self, name: str) -> int:
        if name not in self.inodes:
            raise OSError(errno.ENOENT, name)
        return self.inodes[name]

    def size(self, inode: int) -> int:
        return len(self.contents[inode])

    def write(self, inode: int, offset: int, data: bytes) -> None:
        self.contents[inode][offset:offset + len(data)] = data
        self.written.add(inode)

    def on_create(self, inode: int, body: bytes) -> bytes:
        name, created = body[16:-1].decode(), ROOT_INODE + 1 + len(self.contents)
        self.inodes[name], self.contents[created] = created, bytearray()
        (self.bucket / name).touch()
        return self.on_lookup(inode, body[16:]) + self.on_open(created, body)

    def on_flush(self, inode: int, body: bytes) -> None:
        for name, found in self.inodes.items():
            if found == inode and inode in self.written:
                self.written.remove(inode)
                if (self.bucket / "full").exists():
                    raise OSError(errno.ENOSPC, name)
                (self.bucket / name).write_bytes(self.contents[inode])

    def on_rename(self, inode: int, body: bytes) -> None:
        old, new = body[8:-1].decode().split("\0")
        (self.bucket / old).rename(self.bucket / new)
        self.inodes[new] = self.inodes.pop(old)

    def on_unlink(self, inode: int, body: bytes) -> None:
        name = body[:-1].decode()
        (self.bucket / name).unlink()
        del self.inodes[name]


ObjectStore(Path(sys.argv[1])).serve()
