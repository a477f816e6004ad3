"""syscall_filter.py UNIT PROGRAM [ARGUMENT...]: executes a program under the seccomp filter that systemd builds for a unit.

It reads SystemCallFilter= and SystemCallErrorNumber=, and takes the groups of calls from the installed systemd-analyze.
"""
import ctypes
import errno
import os
import re
import subprocess
import sys
from pathlib import Path

KILL_PROCESS, RETURN_ERRNO, ALLOW = 0x80000000, 0x00050000, 0x7FFF0000


def read_groups():
    listing = subprocess.run(["systemd-analyze", "syscall-filter"], capture_output=True, text=True, check=True).stdout
    return {name: re.findall(r"^ +([@\w-]+)$", body, re.M) for name, body in re.findall(r"^(@\S+)\n((?: .*\n)+)", listing, re.M)}


def expand(names, groups):
    return {call for name in names for call in (expand(groups[name], groups) if name.startswith("@") else [name])}


def main(unit, *command):
    text, groups = Path(unit).read_text(), read_groups()
    allowed = expand(["@default"], groups)
    for deny, names in re.findall(r"^SystemCallFilter=(~?)(.*)", text, re.M):
        calls = expand(names.split(), groups)
        allowed = allowed - calls if deny else allowed | calls
    error = re.search(r"^SystemCallErrorNumber=(\w+)", text, re.M)

    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(seccomp.seccomp_init(ctypes.c_uint32(RETURN_ERRNO | getattr(errno, error[1]) if error else KILL_PROCESS)))
    for number in (seccomp.seccomp_syscall_resolve_name(call.encode()) for call in allowed):
        if number >= 0 and seccomp.seccomp_rule_add(context, ALLOW, number, 0) != 0:  # negative: not on this architecture
            sys.exit(f"cannot allow system call {number}")
    if seccomp.seccomp_load(context) != 0:
        sys.exit("cannot load the filter")
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
