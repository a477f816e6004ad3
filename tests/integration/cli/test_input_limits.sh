#!/usr/bin/env bash
# Tests that the CLI rejects endless and oversized input within a memory limit, and that a result cannot control the terminal.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

start_node node
cd "$scratch" || exit 1

# rejects CODE TEXT ARGUMENT...: checks the CLI's exit code and message. Sanitizers cannot run under a memory limit.
rejects() {
  local code=0
  (
    [[ $build == *san ]] || ulimit -d 160000
    unless_hung "$kathikon" "${@:3}"
  ) >ids 2>said || code=$?
  [ "$code" = "$1" ] || fail "${*:3} exited with $code: $(head -n 3 said)"
  expect_text said "$2"
}
job='{"worker":"w"}'

rejects 1 'limit of 60 MiB' cluster load /dev/zero
rejects 1 'limit of 1024 MiB' enqueue --jsonl - < <(echo "$job" && cat /dev/zero)
expect_text said '1 new'
KATHIKON_CONFIG=/dev/zero rejects 2 'limit of 16 MiB' stats
KATHIKON_CONFIG=/dev/stdin rejects 2 'limit of 16 MiB' stats < <(yes '# an endless comment')
passed 'endless input is rejected'

rejects 1 'limit of 4 MiB' enqueue --jsonl - < <(echo "$job" && head -c 200M /dev/zero && printf '\n%s\n' "$job")
expect_text said '2 new, 0 already existed, 1 rejected'
passed 'an oversized line is skipped'

jq -nc '[range(60) | {worker: "w", args: ("x" * 100000)}]' >array
rejects 1 'put each job on its own line' enqueue --jsonl array
expect_text said '0 new'
passed 'an array on an oversized line is not enqueued without its middle'

printf 'a\033[2J\tb\r\n\rc\302\233\377\0\303\244\n' >result
id=$("$kathikon" enqueue w --queue results) || fail 'cannot enqueue'
"$kathikon" work --queue results --exec 'cat result' 2>worker.log &
"$kathikon" wait "$id" --for $((30 * factor))s | cmp - result || fail 'a pipe does not get the exact result'
script -qec "stty -onlcr && '$kathikon' wait $id" /dev/null </dev/null >screen
printf 'a\\x1b[2J\tb\r\n\\rc\\u009b\\xff\\x00\303\244\n' | cmp - screen || fail "the terminal shows: $(cat -v screen)"
passed 'wait escapes control characters only on a terminal'
