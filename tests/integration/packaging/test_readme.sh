#!/usr/bin/env bash
# Runs the `sh run` blocks of README.md verbatim, and checks the directories and exit codes that it documents.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

# The example runs in a directory that looks like a clone. The environment moves it off the default port.
run_example() {
  pick_port
  mkdir -p "$scratch/clone/build"
  ln -s "$build" "$scratch/clone/build/release"
  ln -s "$root/client" "$scratch/clone/client"
  blocks README.md "$scratch/clone"
  printf '%s\n' 'kill %1' 'wait %1' >>"$scratch/clone/run.sh"
  env -C "$scratch/clone" "$mark=1" PATH="/usr/bin:$PATH" KATHIKON_LISTEN_CLIENT="127.0.0.1:$port" KATHIKON_NODES="127.0.0.1:$port" \
    KATHIKON_TIMEOUT="$((10 * factor))s" TMPDIR="$scratch" timeout $((60 * factor)) bash -m -e run.sh >"$scratch/out" 2>"$scratch/err" ||
    fail "the example in README.md failed: $(tail -n 3 "$scratch/err")"
  grep -qx 'sent to ada@example.org' "$scratch/out" || fail 'the example in README.md did not print its result'
  grep -q 'completed.*mail[.]send\|mail[.]send.*completed' "$scratch/out" || fail 'the search in README.md did not find the job'
  contains "$scratch/err" 'twice repeated 1 job' || fail 'the sandbox in README.md did not repeat the job'
  passed 'the example'
}
if /usr/bin/python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
  run_example
else
  echo 'MISSING: the example needs Python 3.11'
fi

for directory in raft_fsm rpc client node tests deploy docs; do
  grep -q "^| \[$directory\](" README.md || fail "README.md does not list $directory"
  [ -d "$directory" ] || fail "$directory does not exist"
done
passed 'the table of directories'

expect_exit() {
  local want=$1 got=0
  shift
  timeout 30 "$kathikon" "$@" >"$scratch/out" 2>"$scratch/err" || got=$?
  [ "$got" -eq "$want" ] || fail "kathikon $* ended with $got, not with $want"
  grep -q "^| $want |" docs/reference/cli.md || fail "docs/reference/cli.md does not list exit code $want"
  [ "$want" -eq 0 ] || [ -s "$scratch/err" ] || fail "kathikon $* ended with $got and said nothing"
}
start_node node
expect_exit 0 stats
expect_exit 1 enqueue x --queue 'no such name'
expect_exit 2 enqueue
expect_exit 2 show tomorrow
expect_exit 2 enqueue x --at tomorrow
expect_exit 3 show 0123456789abcdef0123456789abcdef
pick_port # No node listens on this port.
expect_exit 4 --nodes "127.0.0.1:$port" --timeout 300ms stats
passed 'the exit codes of the CLI'

for outcome in 0:completed 100:discarded 7:retryable; do
  id=$("$kathikon" enqueue x --queue "shell${outcome%:*}")
  quietly unless_hung "$kathikon" work --queue "shell${outcome%:*}" --max-jobs 1 --exec "exit ${outcome%:*}"
  [ "$("$kathikon" --json show "$id" | jq -r .state)" = "${outcome#*:}" ] || fail "the job is not ${outcome#*:} after exit ${outcome%:*}"
done
expect_text docs/guides/workers.md '0 completes the job, and 100 discards it'
passed 'the exit codes of a shell worker'
