#!/usr/bin/env bash
# Tests that `kathikon cluster load` takes each job and setting from the most recent of several dumps.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

cli() { "$kathikon" "$@" 2>out || fail "kathikon $*: $(cat out)"; }
expect_jobs() { # 'TASK:STATE...'
  local found
  found=$("$kathikon" cluster dump 2>/dev/null | jq -rs 'map(select(.kind == "job") | "\(.worker):\(.state)") | sort | join(" ")')
  [ "$found" = "$1" ] || fail "expected the jobs '$1', but found '$found'"
}

start_node source
{
  cli queues set mail --executing-max 1
  cli enqueue sent --queue mail
  waiting=$(cli enqueue waiting)
  dependent=$(cli enqueue dependent --after "$waiting")
  cli cluster dump --stale >older
  cli work --queue mail --exec true --max-jobs 1
  cli queues set mail --executing-max 2
  cli enqueue late
  cli cluster dump --stale | jq -c --arg id "$dependent" 'select(.id != $id)' >newer
} >/dev/null

start_node plain
head -c -20 older >truncated
"$kathikon" cluster load newer truncated 2>out && fail 'a truncated dump was loaded'
expect_text out ' of truncated: '
for arguments in 'newer missing' '- -' "$(printf 'newer %.0s' {1..65})"; do
  # shellcheck disable=SC2086 # The words are the arguments.
  "$kathikon" cluster load $arguments <newer 2>out
  [ $? -eq 2 ] || fail "cluster load $arguments: $(cat out)"
done
cli cluster load --dry-run older newer
expect_text out ' 3 jobs; 0 jobs already existed, 1 finished jobs were skipped'
expect_jobs ''
passed 'nothing is loaded unless all dumps are valid, and a dry run counts each job once'

cli cluster load older /dev/null <(cat newer)
expect_jobs 'dependent:scheduled late:available waiting:available'
[ "$(cli cluster dump | jq 'select(.name == "mail").executing_max')" = 2 ] || fail 'the older settings won'
passed 'an older dump adds only the jobs that the newer dump lacks'

start_node merged
cli cluster load --split-at 2020-01-01T00:00:00Z --run - newer <older
expect_jobs 'dependent:scheduled late:available sent:completed waiting:available'
passed 'a merge keeps the outcome from the newer dump'

start_node deposed
jq -c '.applied_index += 1000' older >longer
cli cluster load longer newer
expect_jobs 'dependent:scheduled late:available waiting:available'
passed "a deposed leader's longer log does not revive a finished job"

start_node unordered
jq -c 'del(.applied_index)' newer >unmarked
cli cluster load unmarked older
expect_text out 'unmarked does not record how recent it is'
expect_jobs 'dependent:scheduled late:available waiting:available'
passed 'dumps of earlier releases are taken in the given order'

jq -c 'select(.worker == "waiting") | .cluster = "0000000000000001" | .worker = "other"' older >foreign
"$kathikon" cluster load newer foreign 2>out && fail "another cluster's job was dropped silently"
expect_text out 'a different job with the same id'
passed "another cluster's job with the same id is reported"
