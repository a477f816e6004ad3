#!/usr/bin/env bash
# Tests the build on systems that lack libraft 0.22.1. The source archive comes from LIBRAFT_SOURCE or the machine's Debian mirror.
# All other downloads are mocked.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
unset MAKEFLAGS MAKEOVERRIDES

name=raft_0.22.1.orig.tar.gz
pool=mirror/pool/main/r/raft
mkdir -p bin clone/deploy $pool system/{sys,linux}
cp "$root/deploy/libraft" clone/deploy
mock() {
  printf '#!/bin/bash\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"
}
PATH=$scratch/bin:$PATH
mock curl "cp '$scratch/upstream' \"\${@: -2:1}\""
"$root/deploy/libraft" --source original || fail 'cannot get the source archive'
unset LIBRAFT_SOURCE
# apt has no lists, as in most container images, and its first repository is not Debian's.
mkdir -p lists/partial
printf 'deb copy:%s bookworm main\n' "$scratch"/{other,mirror} >sources.list
printf 'Dir::%s "%s";\n' State::Lists "$scratch/lists" Cache "$scratch" Etc::SourceList "$scratch/sources.list" Etc::SourceParts /dev/null >apt.conf
export APT_CONFIG=$scratch/apt.conf

tar -xf original && tar -czf repacked raft-0.22.1
echo >>raft-0.22.1/src/raft.c && tar -czf changed raft-0.22.1

expect_source() {
  { clone/deploy/libraft --source taken 2>out && cmp taken "$1"; } || fail "the $1 archive was not taken: $(cat out)"
  [ ! -s out ] || fail "the download succeeded, but printed errors: $(cat out)"
}
expect_error() {
  ! clone/deploy/libraft --source taken 2>out || fail "no error about: $1"
  expect_text out "$1"
  expect_text out "Save the file as $name next to the Makefile"
}

expect_error 'cannot download'
cp changed upstream && expect_error 'have the checksum'
cp repacked upstream && expect_source repacked
cp changed $pool/$name && expect_source repacked
cp original $pool/$name && expect_source original
cp repacked clone/$name && expect_source repacked
LIBRAFT_SOURCE=original expect_source original
LIBRAFT_SOURCE=changed expect_error 'have the checksum'
LIBRAFT_SOURCE=absent expect_error 'absent is not the source archive'
passed 'the origins are tried in order, and only unchanged sources are accepted'

# system_raft VERSION_NUMBER: gives the mocked system a static libraft.
system_raft() {
  printf '#define RAFT_VERSION_NUMBER %s\nint raft_version_number(void);\n' "$1" >system/raft.h
  echo "int raft_version_number(void) { return $1; }" | cc -xc -c -o version.o - && ar rcs system/libraft.a version.o
}
system_suffices() {
  LIBRAFT_SOURCE=absent clone/deploy/libraft probe -Isystem -Lsystem >out 2>&1
}
system_raft 2201
system_suffices || fail "the system's libraft is not used: $(cat out)"
ar d system/libraft.a version.o
! system_suffices || fail 'a header without a static library, as in Fedora, is accepted'
for number in 1103 2202 2200; do
  system_raft $number
  ! system_suffices || fail "libraft $number is accepted"
done
passed "the system's libraft is used only if it is static and has the tested version"

# Compiles the files that depend on libraft or on recent headers, and links a node from this build's archives.
echo '#error glibc 2.35 has no such header' >system/sys/pidfd.h
grep -v FUSE_SUPER_MAGIC /usr/include/linux/magic.h >system/linux/magic.h
mkdir -p build/{release,installed} && touch build/installed/test && ln -s "$build"/lib*.a build/release
archives=("$scratch"/build/release/lib*.a)
LIBRAFT_SOURCE=$scratch/original make -C "$root" BUILD="$scratch/build" CPPFLAGS="-O0 -g0 -isystem $scratch/system" VARIANT_CFLAGS= \
  "${archives[@]/#/--old-file=}" LDFLAGS=-Wl,--trace \
  "$scratch"/build/release/{node/peers/peer_codec_raft.o,node/storage/disk/file_system.o,client/cli/work/crash_report.o,kathikond} \
  >out 2>&1 || fail "$(tail -n 20 out)"
expect_text out "$scratch/build/raft/libraft.a"
! nm build/raft/libraft.a | matches __assert_fail || fail "libraft has assertions, which Debian's build lacks, and which stop healthy nodes"
kathikond=$scratch/build/release/kathikond start_node node
"$kathikon" --timeout $((30 * factor))s enqueue check >out || fail "the node accepts no job: $(cat node.log)"
passed 'with an old libraft and old headers, make builds a node that works'
