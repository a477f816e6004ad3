#!/usr/bin/env bash
# Builds the node of an earlier release with optimization, and prints the directory that contains it. The programs from
# tests/releases/build are not optimized, so they would flatter every comparison.
#
#   tests/bench/build_release.sh [VERSION]      0.5.0 or later; the default is the previous release
set -euo pipefail
cd "$(dirname "$0")/../.."

commit=$(tests/releases/build --list | awk -v version="${1:-}" 'version == "" || $1 == version { print $2 }' | tail -n 1)
if [ -z "$commit" ]; then
  echo "There is no release '${1:-}'; tests/releases/build --list prints the releases." >&2
  exit 2
fi
directory=${XDG_CACHE_HOME:-$HOME/.cache}/kathikon/optimized/$commit-gcc-$(gcc -dumpfullversion)
mkdir -p "$directory"
exec 4>"$directory/lock"
flock 4
if [ ! -x "$directory/kathikond" ]; then
  part=$(mktemp -d)
  trap 'rm -rf -- "$part"' EXIT
  git archive "$commit" | tar -x -C "$part"
  echo '#!/bin/sh' >"$part/deploy/install-deps" # A release must not install packages.
  CC=gcc deploy/libraft "$part/libraft" -fPIE >&2
  env -u MAKEFLAGS -u MAKEOVERRIDES -u CPPFLAGS -u LDFLAGS -u VARIANT -u BUILD -u DEVELOPER C_INCLUDE_PATH="$part/libraft/include" \
    make -C "$part" -s -j"$(nproc)" CC="gcc -Llibraft/raft" WARN=-w CFLAGS=-g0 build/release/kathikond >/dev/null
  mv "$part/build/release/kathikond" "$directory"
fi
echo "$directory"
