"""Disk images with a volatile write cache, for loop devices.

usage: volatile_disks.py SEED back|through. In the mode "through", the disks have no cache, so only the write in progress can be torn.

The images are the files "0" to "2". The file "power" has the size 0 while the power is off, and takes these commands:

    cut N P   All disks lose power at the Nth write or flush from now. Each unflushed sector is lost with a probability of P percent.
    on        The power returns.
"""
import errno
import mmap
import random
import struct
import sys

from fuse_server import Server

INODES = {"power": 2, "0": 3, "1": 4, "2": 5}
DISK_BYTES, SECTOR_BYTES = 1 << 30, 512


class VolatileDisks(Server):
    def __init__(self, has_cache: bool) -> None:
        self.has_cache, self.is_on, self.countdown, self.lost_percent = has_cache, True, 0, 0
        self.images = {INODES[name]: mmap.mmap(-1, DISK_BYTES, mmap.MAP_PRIVATE) for name in "012"}
        self.overwritten: dict[int, list[tuple[int, bytes]]] = {inode: [] for inode in self.images}  # Since each disk's last flush.

    def find(self, name: str) -> int:
        if name not in INODES:
            raise OSError(errno.ENOENT, name)
        return INODES[name]

    def size(self, inode: int) -> int:
        return DISK_BYTES if inode in self.images else int(self.is_on)

    def check_power(self) -> None:
        if not self.is_on:
            raise OSError(errno.EIO, "the power is off")

    def cut(self) -> None:
        self.is_on = False
        for inode, writes in self.overwritten.items():
            while writes:
                offset, old = writes.pop()
                for at in range(0, len(old), SECTOR_BYTES):
                    if random.randrange(100) < self.lost_percent:
                        self.images[inode][offset + at:offset + at + SECTOR_BYTES] = old[at:at + SECTOR_BYTES]

    def count_down(self) -> None:
        if self.countdown == 1:
            self.cut()
        self.countdown -= 1
        self.check_power()

    def write(self, inode: int, offset: int, data: bytes) -> None:
        if inode in self.images:
            self.check_power()
            self.overwritten[inode].append((offset, self.images[inode][offset:offset + len(data)]))
            self.images[inode][offset:offset + len(data)] = data
            self.count_down()
            if not self.has_cache:
                self.overwritten[inode].clear()
        elif data == b"on":
            self.is_on = True
        else:
            self.countdown, self.lost_percent = map(int, data.split()[1:])

    def on_read(self, inode: int, body: bytes) -> bytes:
        offset, size = struct.unpack_from("8xQI", body)
        return self.images[inode][offset:offset + size]

    def on_fsync(self, inode: int, body: bytes) -> None:
        self.count_down()
        self.overwritten[inode].clear()


random.seed(sys.argv[1])
VolatileDisks(has_cache=sys.argv[2] == "back").serve()
