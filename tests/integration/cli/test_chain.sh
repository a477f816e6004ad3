#!/usr/bin/env bash
# Tests job dependencies with `kathikon enqueue --after`: ordering, a failed dependency, and a killed node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

state() {
  "$kathikon" --json show "$1" | jq -r .state
}

is() { # ID STATE
  [ "$(state "$1")" = "$2" ]
}

start_node node

# ---- fetch, three parts, join ----
fetch=$("$kathikon" enqueue fetch --queue first) || fail 'enqueue'
parts=$(seq 3 | sed 's/.*/{"worker":"part","args":&}/' | "$kathikon" enqueue --jsonl - --after "$fetch" 2>/dev/null | paste -sd,)
join=$("$kathikon" enqueue join --after "$parts") || fail 'enqueue --after'
is "$join" scheduled || fail 'it does not wait'
[ "$("$kathikon" --json show "$join" | jq '.after | length')" -eq 3 ] || fail 'show does not say what it runs after'
unless_hung "$kathikon" work --queue first --max-jobs 1 --exec true >/dev/null 2>&1 || fail 'work'
within 10 is "${parts%%,*}" available || fail 'the parts still wait'
is "$join" scheduled || fail 'it does not wait any more'
stop_node node KILL
start_node node
within 10 is "$join" scheduled || fail 'it did not outlive a kill'
# shellcheck disable=SC2016
unless_hung "$kathikon" work --max-jobs 4 --exec 'printf %s "$KATHIKON_WORKER"' >/dev/null 2>&1 || fail 'work'
[ "$("$kathikon" wait "$join")" = join ] || fail 'the last job did not run'
passed 'jobs run after others, also over a kill of the node'

# ---- one that fails ----
bad=$("$kathikon" enqueue bad) || fail 'enqueue'
stop=$("$kathikon" enqueue next --after "$bad") || fail 'enqueue'
anyway=$("$kathikon" enqueue next --after "$bad" --if-failed run) || fail 'enqueue'
patient=$("$kathikon" enqueue next --after "$bad" --if-failed wait) || fail 'enqueue'
"$kathikon" cancel "$bad" >/dev/null || fail 'cancel'
within 5 is "$stop" cancelled || fail 'cancel: it was not cancelled'
within 10 is "$anyway" available || fail 'run: it does not run'
is "$patient" scheduled || fail 'wait: it does not wait'
"$kathikon" enqueue next --after "$(printf '%032d' 7)" >"$scratch/out" 2>&1
[ $? -eq 3 ] || fail 'after a job that never was'
expect_text "$scratch/out" 'never existed or was removed'
"$kathikon" enqueue next --after "$bad" --if-failed maybe >"$scratch/out" 2>&1
[ $? -eq 2 ] || fail 'an unknown rule'
passed 'what becomes of a job when one before it fails is chosen with it'

# ---- Control characters in results and errors ----
sum=$("$kathikon" enqueue sum --queue text --args $'4\t6\n') || fail 'enqueue'
broken=$("$kathikon" enqueue broken --queue text) || fail 'enqueue'
report=$("$kathikon" enqueue report --after "$sum,$broken" --if-failed run) || fail 'enqueue'
unless_hung "$kathikon" work --queue text --max-jobs 1 --exec 'echo 10' 2>"$scratch/out" || fail 'work'
unless_hung "$kathikon" work --queue text --max-jobs 1 --exec 'printf "one\ntwo\tthree\n" >&2; exit 100' 2>"$scratch/out" || fail 'work'
"$kathikon" before "$report" >"$scratch/before" || fail 'before'
grep -qx "$sum  completed  sum  10" "$scratch/before" || fail "a final newline is shown: $(cat "$scratch/before")"
expect_text "$scratch/before" 'one\ntwo\tthree'
expect_text "$scratch/out" 'two\tthree'
"$kathikon" show "$sum" >"$scratch/out" || fail 'show'
grep -qx 'result  *10' "$scratch/out" || fail "show has: $(cat "$scratch/out")"
expect_text "$scratch/out" '4\t6\n'
"$kathikon" dead list --queue text >"$scratch/out" || fail 'dead list'
expect_text "$scratch/out" 'one\ntwo\tthree'
"$kathikon" --json before "$report" | jq -es --arg id "$sum" 'any(.id == $id and .result == "10\n")' >/dev/null || fail '--json changes the result'
passed 'text output drops the final newline of a result and escapes other control characters'
