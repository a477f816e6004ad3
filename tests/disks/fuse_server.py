"""A minimal FUSE server for one flat directory. The numbers and layouts are those of <linux/fuse.h>."""
import errno
import os
import stat
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

ROOT_INODE, WRITE_MAX = 1, 1 << 20
OPERATIONS = {1: "lookup", 3: "getattr", 4: "setattr", 10: "unlink", 12: "rename", 14: "open", 15: "read", 16: "write", 17: "statfs",
              20: "fsync", 25: "flush", 26: "init", 27: "open", 35: "create"}
WITHOUT_REPLY = {2, 36, 42}
DIRECT_IO, BIG_WRITES, MAX_PAGES = 1, 1 << 5, 1 << 22


def isolate(*devices: str) -> None:
    """Restarts the program in a private mount namespace, or skips the test if it cannot mount with these devices."""
    if os.environ.get("KTH_DISKS_ISOLATED"):
        return
    if not all(os.access(device, os.W_OK) for device in devices) or subprocess.run(["unshare", "--mount", "true"]).returncode != 0:
        print(f"SKIPPED: the test needs root, a mount namespace and {' and '.join(devices)}")
        sys.exit(0)
    os.execvpe("unshare", ["unshare", "--mount", sys.executable, "-Bu", *sys.argv], os.environ | {"KTH_DISKS_ISOLATED": "1"})


@contextmanager
def mounted(path: Path, program: str, *arguments: object) -> Iterator[Path]:
    """Mounts the server `program` at the new directory `path`."""
    path.mkdir()
    with open("/dev/fuse", "r+b", buffering=0) as device:
        subprocess.run(["mount", "-i", "-t", "fuse", "-o", "fd=0,rootmode=40000,user_id=0,group_id=0,allow_other", "test", path],
                       stdin=device, check=True)
        # As the last process of the test's namespace, an exiting server would unmount the disks and wait for its own replies.
        server = subprocess.Popen(["unshare", "--mount", "setpriv", "--pdeathsig=KILL", sys.executable, "-B",
                                   Path(__file__).with_name(program), *map(str, arguments)], stdin=device, start_new_session=True)
    try:
        os.statvfs(path)  # This waits for the server.
        yield path
    finally:
        server.kill()
        server.wait()
        subprocess.run(["umount", "--lazy", "--no-canonicalize", path], check=True)


class Server:
    """Each method `on_OPERATION` takes the inode and the request's body, and returns the reply's body or raises OSError."""

    def find(self, name: str) -> int:
        raise NotImplementedError

    def size(self, inode: int) -> int:
        raise NotImplementedError

    def write(self, inode: int, offset: int, data: bytes) -> None:
        raise NotImplementedError

    def serve(self) -> None:
        """Answers the requests on standard input until the process is killed."""
        request = memoryview(bytearray(2 * WRITE_MAX))
        while os.readv(0, [request]):
            size, code, unique, inode = struct.unpack_from("IIQQ", request)
            if code in WITHOUT_REPLY:
                continue
            handler = getattr(self, f"on_{OPERATIONS.get(code)}", None)
            try:
                error, body = (0, handler(inode, bytes(request[40:size])) or b"") if handler else (errno.ENOSYS, b"")
            except OSError as failure:
                error, body = failure.errno, b""
            with suppress(FileNotFoundError):  # The caller was killed.
                os.write(0, struct.pack("IiQ", 16 + len(body), -error, unique) + body)

    def attributes(self, inode: int) -> bytes:
        size, mode = (0, stat.S_IFDIR | 0o700) if inode == ROOT_INODE else (self.size(inode), stat.S_IFREG | 0o600)
        return struct.pack("QQ44xII20x", inode, size, mode, 1)

    def on_init(self, inode: int, body: bytes) -> bytes:
        return struct.pack("IIII4xI4xH34x", 7, 31, 0, BIG_WRITES | MAX_PAGES, WRITE_MAX, 256)

    def on_statfs(self, inode: int, body: bytes) -> bytes:
        return struct.pack("5Q3I28x", *[1 << 30] * 5, 4096, 255, 4096)

    def on_lookup(self, inode: int, body: bytes) -> bytes:
        found = self.find(body[:-1].decode())
        return struct.pack("Q32x", found) + self.attributes(found)

    def on_getattr(self, inode: int, body: bytes) -> bytes:
        return bytes(16) + self.attributes(inode)

    on_setattr = on_getattr

    def on_open(self, inode: int, body: bytes) -> bytes:
        return struct.pack("8xI4x", DIRECT_IO)

    def on_write(self, inode: int, body: bytes) -> bytes:
        offset, size = struct.unpack_from("8xQI", body)
        self.write(inode, offset, body[40:])
        return struct.pack("I4x", size)
