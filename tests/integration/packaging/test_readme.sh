#!/usr/bin/env bash
# README.md: its blocks marked `sh run` are run as they stand, and what it says of folders and exit codes is so.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

# The blocks use the default port; another one is given by the environment, which does not change their text.
pick_port
awk '/^```sh run/ { on = 1; next } /^```/ { on = 0 } on' README.md >"$scratch/blocks.sh"
[ "$(wc -l <"$scratch/blocks.sh")" -ge 10 ] || fail 'README.md has lost its blocks'
env "$mark=1" PATH="$PATH" KATHIKON_LISTEN_CLIENT="127.0.0.1:$port" KATHIKON_NODES="127.0.0.1:$port" \
  KATHIKON_HTTP="127.0.0.1:$((port + 80))" \
  TMPDIR="$scratch" timeout $((60 * factor)) bash -m -e "$scratch/blocks.sh" >"$scratch/out" 2>"$scratch/err" ||
  fail "a block of README.md failed: $(tail -n 3 "$scratch/err")"
grep -q 'state *completed' "$scratch/out" || fail 'no job was completed by the blocks of README.md'
grep -qx 'sent to ada@example.org' "$scratch/out" || fail 'the application of README.md did nothing'
grep -q '"state":"available".*"to":"bob@example.org"' "$scratch/out" || fail 'the job that was made over HTTP is not found'
passed 'the five minutes by hand'

for folder in raft_fsm rpc client node tests deploy; do
  grep -q "^| \[$folder\](" README.md || fail "README.md does not name $folder"
  [ -d "$folder" ] || fail "there is no $folder"
done
passed 'the map of the folders'

expect_exit() {
  local want=$1 got=0
  shift
  timeout 30 "$kathikon" "$@" >"$scratch/out" 2>"$scratch/err" || got=$?
  [ "$got" -eq "$want" ] || fail "kathikon $* ended with $got, not with $want"
  [ "$want" -eq 0 ] || [ -s "$scratch/err" ] || fail "kathikon $* ended with $got and said nothing"
}
env "$mark=1" "$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
expect_exit 0 --nodes "127.0.0.1:$port" stats
expect_exit 1 --nodes "127.0.0.1:$port" enqueue x --queue 'no such name'
expect_exit 2 --nodes "127.0.0.1:$port" enqueue
expect_exit 2 --nodes "127.0.0.1:$port" show tomorrow
expect_exit 2 --nodes "127.0.0.1:$port" enqueue x --at tomorrow
expect_exit 3 --nodes "127.0.0.1:$port" show 0123456789abcdef0123456789abcdef
expect_exit 4 --nodes 127.0.0.1:9 --timeout 300ms stats
passed 'the exit codes of the tool'
