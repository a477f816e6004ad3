#!/usr/bin/python3
"""Packs the node and the CLI of the unpacked static archives as the wheels and the npm package named kathikon-server.

    deploy/static/packages.py VERSION TO DIRECTORY...      Each directory's name ends in -x86_64 or -aarch64.

The npm package has all architectures. With a package for each, a project that installs them from files could not run `npm ci`.
"""
import base64
import gzip
import hashlib
import io
import json
import sys
import tarfile
import zipfile
from pathlib import Path

NPM_CPUS = {"x86_64": "x64", "aarch64": "arm64"}
CONTENTS = ("LICENSE", "bin/kathikond", "bin/kathikon", "share/kathikon/licenses/*", "share/kathikon/zoneinfo/**/*")
PROGRAMS = ("kathikond", "kathikon")
SUMMARY = "The server and the CLI of Kathikon, a replicated job queue"
# The licenses of Kathikon and of the libraries in its programs. NOTICE has the details.
LICENSES = (
    "Apache-2.0 AND LGPL-2.1-or-later AND LGPL-3.0-or-later AND LGPL-3.0-only WITH LGPL-3.0-linking-exception"
    " AND GPL-3.0-or-later WITH GCC-exception-3.1 AND MIT AND ISC AND BSD-2-Clause AND BSD-3-Clause AND PostgreSQL AND Zlib AND curl"
)
README = f"""\
# kathikon-server

{SUMMARY}, for Linux on x86-64 and arm64.

    kathikond --data node &
    kathikon enqueue hello

With npm, put `npx` in front of each command. The client library is the separate package `kathikon`, whose test helper finds this
server by itself. `share/kathikon/licenses/NOTICE` describes the licenses and sources of the libraries in the programs.
"""
INDEX = """\
// Returns the path of "kathikond" or "kathikon".
exports.path = (program) => {
  const file = `${__dirname}/${process.platform}-${process.arch}/bin/${program}`;
  if (require("fs").existsSync(file)) return file;
  throw new Error("kathikon-server needs Linux on x64 or arm64. On other systems, run the node in a container.");
};
"""
# With exec, signals reach the program. A launcher that stayed as its parent would leave it running after SIGKILL.
LAUNCHER = """\
#!/bin/sh
program=$(NODE_OPTIONS='' node -p 'try {
  require(path.dirname(fs.realpathSync(process.argv[1]))).path("%s");
} catch (error) {
  console.error(error.message);
  process.exit(1);
}' "$0") && exec "$program" "$@"
"""
Files = dict[str, tuple[bytes, int]]  # path: content, mode


def text(content: str, mode: int = 0o644) -> tuple[bytes, int]:
    return content.encode(), mode


def wheel(files: Files, machine: str, version: str, to: Path) -> None:
    name = f"kathikon_server-{version}"
    platforms = [f"manylinux_2_17_{machine}", f"musllinux_1_1_{machine}"]
    places = {"bin": "data/scripts", "share": "data/data/share", "LICENSE": "dist-info/LICENSE"}
    members = {}
    for path, file in files.items():
        top = path.partition("/")[0]
        members[f"{name}.{places[top]}{path[len(top):]}"] = file
    members[f"{name}.dist-info/METADATA"] = text(
        f"Metadata-Version: 2.1\nName: kathikon-server\nVersion: {version}\nSummary: {SUMMARY}\nLicense: {LICENSES}\n"
        f"Description-Content-Type: text/markdown\n\n{README}"
    )
    tags = "".join(f"Tag: py3-none-{platform}\n" for platform in platforms)
    members[f"{name}.dist-info/WHEEL"] = text(f"Wheel-Version: 1.0\nGenerator: kathikon\nRoot-Is-Purelib: false\n{tags}")
    record = "".join(
        f"{path},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"
        for path, (data, _) in members.items()
    )
    members[f"{name}.dist-info/RECORD"] = text(f"{record}{name}.dist-info/RECORD,,\n")
    with zipfile.ZipFile(to / f"{name}-py3-none-{'.'.join(platforms)}.whl", "w") as archive:
        for path, (data, mode) in members.items():
            info = zipfile.ZipInfo(path)
            info.external_attr = (0o100000 | mode) << 16
            archive.writestr(info, data, zipfile.ZIP_DEFLATED)


def npm(files: Files, to: Path, **manifest: object) -> None:
    files = {**files, "README.md": text(README), "package.json": text(json.dumps({**manifest, "description": SUMMARY}, indent=2))}
    with gzip.GzipFile(to / f"{manifest['name']}-{manifest['version']}.tgz", "w", compresslevel=6, mtime=0) as compressed:
        with tarfile.TarFile(fileobj=compressed, mode="w") as archive:
            for path, (data, mode) in files.items():
                info = tarfile.TarInfo(f"package/{path}")
                info.size, info.mode = len(data), mode
                archive.addfile(info, io.BytesIO(data))


def main(version: str, to: str, *directories: str) -> None:
    members = {"index.js": text(INDEX), **{program: text(LAUNCHER % program, 0o755) for program in PROGRAMS}}
    for directory in directories:
        machine = directory.rpartition("-")[2]
        paths = sorted(path for pattern in CONTENTS for path in Path(directory).glob(pattern) if path.is_file())
        files = {str(path.relative_to(directory)): (path.read_bytes(), path.stat().st_mode & 0o777) for path in paths}
        wheel(files, machine, version.replace("~dev", ".dev0"), Path(to))
        members["LICENSE"] = files.pop("LICENSE")
        members |= {f"linux-{NPM_CPUS[machine]}/{path}": file for path, file in files.items()}
    npm(members, Path(to), name="kathikon-server", version=version.replace("~", "-"), license=LICENSES, preferUnplugged=True,
        bin={"kathikon-server": "kathikond", **{program: program for program in PROGRAMS}})


if __name__ == "__main__":
    main(*sys.argv[1:])
