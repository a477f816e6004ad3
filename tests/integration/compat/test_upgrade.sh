#!/usr/bin/env bash
# Upgrades a cluster of the previous release to this tree while one member holds the feature level, rolls it back, and upgrades it again.
# Nodes change one at a time, under load from both CLIs and from a program linked with the previous library. No request may fail, snapshots
# must transfer in both directions, and all nodes must reach the same state. After the hold is removed and the level is raised, the previous
# release must exit with a clear error, and its clients must keep working.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_build
cd "$root" || exit 1

cluster_make c 3 'segment_size = 8M' 'log_keep = 0'
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_NODES=$nodes_c
before=$release/sbin/kathikond
ours=$scratch/kathikond
old_cli=$release/bin/kathikon
holder=3 # the node that holds the feature level from its first restart, or empty

# runs N PROGRAM: stops the node as a package's upgrade does, and starts that release.
runs() {
  stop_node "c/$1"
  starts "$@"
}
starts() {
  [ "$1" != "$holder" ] || local -x KATHIKON_HOLD_LEVEL=$known
  kathikond=$2 start_node "c/$1"
  within 30 is_joined "$1" || fail "node $1 does not come back: $(tail -n 3 "$scratch/c/$1.log")"
}
# The leader is connected to it, and it has what the others have.
is_joined() {
  "$kathikon" --timeout 2s --json cluster status 2>/dev/null |
    jq -e '[.members[] | select(.connected)] | length == 3' >/dev/null &&
    "$kathikon" --nodes "$(cut -d , -f "$1" <<<"$nodes_c")" --timeout 2s stats >/dev/null 2>&1
}
leads() { # N
  "$kathikon" cluster transfer "$1" >/dev/null 2>&1
  [ "$(print_leader "$nodes_c")" = "$1" ]
}
http() { # N PATH [CURL_ARGUMENT...]
  curl -sS --fail-with-body ${KATHIKON_TOKEN:+-u ":$KATHIKON_TOKEN"} "127.0.0.1:$((${node_address[c/$1]##*:} + 80))/v1/$2" "${@:3}"
}
rejects() { # TEXT COMMAND...
  "${@:2}" >"$scratch/out" 2>&1 </dev/null && fail "${*:2} succeeds: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$1"
}
expect_level() { # LEVEL
  [ "$("$kathikon" --json stats | jq .level)" = "$1" ] || fail "the feature level is not $1: $("$kathikon" cluster status)"
}

# ---- The load: each job is acknowledged, or the test fails; it pauses while there is a file `quiet` ----
load() { # TOOL
  local messages=$scratch/load.$BASHPID
  while [ ! -e "$scratch/stop" ]; do
    if [ -e "$scratch/quiet" ]; then sleep 0.05 && continue; fi
    # A successful command also prints a message if it has waited for a node.
    "$1" enqueue w --queue load >>"$scratch/acked" 2>"$messages" ||
      echo "exit code $?: $(tail -n 1 "$messages")" >>"$scratch/refused"
  done
}
# Nodes that have applied the same entries have the same state, whatever release they run.
agree() {
  touch "$scratch/quiet"
  within 20 are_equal || fail "the nodes do not come to one index: $states"
  rm "$scratch/quiet"
}
# Asks all nodes at once, because the leader keeps writing ticks while a job is leased.
are_equal() {
  states=$(for node in ${nodes_c//,/ }; do
    "$kathikon" --nodes "$node" --json stats --stale | jq -r '"\(.applied_index) \(.digest)"' &
  done | sort -u)
  [ -z "$(cut -d ' ' -f 1 <<<"$states" | uniq -d)" ] || fail "the nodes differ after one entry: $states"
  [ "$(wc -l <<<"$states")" = 1 ]
}

# leads_and_sends N TO PROGRAM: makes node N the leader and has it send a snapshot to node TO, which is stopped meanwhile and
# restarts as PROGRAM. Retries if leadership moves in between, as it may on a busy machine.
leads_and_sends() {
  for _ in {1..5}; do
    "$kathikon" cluster transfer "$1" >/dev/null 2>&1
    stop_node "c/$2"
    for _ in {1..10}; do "$kathikon" enqueue w --queue large --args-file "$scratch/large" >/dev/null || fail 'enqueue'; done
    "$kathikon" cluster snapshot >/dev/null || fail 'snapshot'
    starts "$2" "$3"
    "$kathikon" --yes queues purge large --state available >/dev/null 2>&1 || fail 'purge'
    within 5 grep -q "event=snapshot_installed .*from=$1" "$scratch/c/$2.log" && return 0
  done
  fail "node $2 has no snapshot of node $1"
}
# A program that was built for the previous release creates and reads one of everything.
everything() { # PREFIX LIBRARIES
  LD_LIBRARY_PATH=$2 "$scratch/fill" "$1" >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
}

# Node 1 runs today's release, and nodes 2 and 3 the previous one. A bulk action continues only on a node of its own release.
continues_bulk_action() { # QUEUE
  local node body filter="{\"where\": {\"queue\": \"$1\", \"states\": [\"scheduled\"]}}" path='jobs/delete?run_ms=0&timeout_ms=600000'
  jq -nc --arg queue "$1" 'range(3500) | {worker: "w", queue: $queue, schedule_in_ms: 3600000}' >"$scratch/jobs"
  quietly "$kathikon" enqueue --jsonl "$scratch/jobs"
  body=$filter
  for node in 2 3; do
    quietly http "$node" "$path" --json "$body"
    body=$(jq -c '{next}' "$scratch/said")
  done
  rejects 'start again' http 1 "$path" --json "$body"
  quietly http 1 "$path" --json "$filter"
  rejects '"field":"next"' http 2 "$path" --json "$(jq -c '{next}' "$scratch/said")"
  for _ in {1..20}; do
    jq -e .more "$scratch/said" >/dev/null || break
    body=$(jq -c '{next}' "$scratch/said")
    quietly http 1 "$path" --json "$body"
  done
  [ "$("$kathikon" --json queues show "$1" | jq '.counts | add')" = 0 ] || fail "the bulk action has left jobs: $("$kathikon" queues show "$1")"
}

# Today's CLI runs the commands that the upgrade runbook needs before and during the upgrade.
operates() {
  local words
  for words in status 'cluster status' 'cluster wait' "cluster backup $scratch/backup"; do
    # shellcheck disable=SC2086 # the words are separate arguments
    quietly unless_hung "$kathikon" $words
  done
  quietly "$before" --verify "$scratch/backup"
  rm "$scratch/backup"
}

# yields FILTER COUNT COMMAND...: the jq filter finds that number in the command's output.
yields() {
  "${@:3}" >"$scratch/out" 2>"$scratch/err" </dev/null || fail "${*:3} fails: $(cat "$scratch/out" "$scratch/err")"
  [ "$(jq "$1" "$scratch/out")" = "$2" ] || fail "${*:3}: $1 is not $2 in $(head -c 1000 "$scratch/out")"
}
# Adds a job of a new task, $task, to the team's queue and to another queue, and a dead letter to the team's dead-letter queue.
add_selected_jobs() {
  task=task$((++task_count))
  printf '{"worker": "%s", "queue": "%s"}\n' "$task" team.jobs "$task" other.jobs "$task" "team.$task" >"$scratch/jobs"
  quietly "$old_cli" enqueue --jsonl "$scratch/jobs"
  quietly "$old_cli" queues set "team.$task" --dead-letter-queue team.dead --dead-letter-after 1
  quietly unless_hung "$old_cli" work --queue "team.$task" --max-jobs 1 --exec false
}
# selects_as TOKEN COUNT NODE: lists, searches, redrives and cancels as a user who sees COUNT of the two queues. HTTP goes to node 1,
# and today's CLI is given only NODE.
selects_as() {
  local as=(env "KATHIKON_TOKEN=$1" "$kathikon" --nodes "${node_address[c/$3]}" --yes --json)
  add_selected_jobs
  KATHIKON_TOKEN=$1 yields '.jobs | length' $(($2 + 1)) http 1 "jobs?state=available&task=$task"
  KATHIKON_TOKEN=$1 yields '.jobs | length' "$2" http 1 'jobs/search?task=stored&deep=true&text=needle'
  KATHIKON_TOKEN=$1 yields .done 1 http 1 jobs/redrive --json '{"where": {"queue": "team.dead", "states": ["available"]}}'
  KATHIKON_TOKEN=$1 yields .done $(($2 + 1)) http 1 jobs/cancel --json "{\"where\": {\"task\": \"$task\", \"states\": [\"available\"]}}"
  add_selected_jobs
  yields '.jobs | length' 1 "${as[@]}" jobs --queue team.jobs --task "$task"
  yields '.jobs | length' "$2" "${as[@]}" search --task stored needle
  yields .moved 1 "${as[@]}" queues redrive team.dead
  yields .cancelled $(($2 + 1)) "${as[@]}" cancel --task "$task"
}
# Node 1 must run today's release, and node 2 the previous one.
selects() {
  selects_as '' 2 1
  selects_as "$(cat "$scratch/team.token")" 1 2
}

# old_cli_runs WORDS: the previous release's CLI succeeds. A schedule or a retry can come due at any time, and a complete dump then exits with 1.
old_cli_runs() {
  # shellcheck disable=SC2086 # the words are separate arguments
  unless_hung "$old_cli" $1 >"$scratch/out" 2>&1 || contains "$scratch/out" 'jobs came or moved during the dump' ||
    fail "the previous release fails at $1: $(tail -n 3 "$scratch/out")"
}

head -c 1000000 /dev/urandom >"$scratch/large"
fill_build "$release" "$version"

# ---- Upgrade and roll back ----
kathikond=$before cluster_start c 3
known=$("$kathikon" --json stats | jq .level_known)
# A build that has no feature level above that of the previous release pretends to have one, so that the level can rise.
level=$(sed -n 's/^#define FSM_LEVEL \([0-9]*\)u$/\1/p' raft_fsm/fsm.h)
[ "$level" -gt "$known" ] || level=$((known + 1))
printf '#!/bin/sh\nKTH_PRETEND_LEVEL=%d exec "%s" "$@"\n' "$level" "$kathikond" >"$ours"
chmod +x "$ours"
cluster_stores_payloads "$nodes_c" # so that the snapshots below have payloads
quietly "$old_cli" user set anonymous cluster # The clients below have no access token, but create users.
quietly "$old_cli" user set team 'enqueue,manage:team.*' --token-to "$scratch/team.token"
task_count=0
for queue in team.stored other.stored; do # These args are large enough to be on disk.
  quietly "$old_cli" enqueue stored --queue "$queue" --args "$(printf '{"text": "%s needle"}' "$(head -c 1000 /dev/urandom | base64 -w 0)")"
done
operates
for words in 'search order' 'cancel --task w --dry-run' 'queues redrive team.stored'; do
  # shellcheck disable=SC2086 # the words are separate arguments
  rejects 'upgrade the nodes first' "$kathikon" --yes $words
done
passed "today's CLI inspects the nodes of $version and backs them up, and asks for their upgrade before it selects jobs"

: >"$scratch/refused"
loaders=()
for tool in "$old_cli" "$kathikon"; do
  load "$tool" &
  loaders+=($!)
  env "$mark=1" "$tool" work --queue load --exec true --concurrency 2 >/dev/null 2>"$scratch/worker" &
done
runs 1 "$ours"
quietly "$kathikon" --yes cluster upgrade
expect_text "$scratch/said" ', unchanged'
leads_and_sends 1 3 "$before"
everything old "$release/lib"
continues_bulk_action new-leader
selects
agree
leads_and_sends 2 1 "$ours"
everything new "$(dirname "$build")/release" # which has our libkathikon.so.1
continues_bulk_action old-leader
selects
operates
agree
passed 'nodes of both releases serve together, whichever leads'

runs 3 "$ours"
runs 2 "$ours"
for leader in 1 "$holder"; do
  within 30 leads "$leader" || fail "node $leader does not become the leader"
  for cli in "$kathikon" "$old_cli"; do
    rejects hold_level "$cli" --yes cluster upgrade
    expect_text "$scratch/out" "node $holder"
  done
  rejects hold_level http 2 cluster/upgrade --json '{}'
  expect_text "$scratch/out" "node $holder"
  expect_level "$known"
done
everything held "$(dirname "$build")/release"
passed "one member's hold keeps level $known against both CLIs and the HTTP API, whichever node leads"

quietly "$kathikon" cluster snapshot # The previous release must also read the snapshot that this build has written.
for node in 1 2 3; do runs "$node" "$before"; done
agree
expect_level "$known"
for node in 3 2 1; do runs "$node" "$ours"; done
expect_level "$known"
touch "$scratch/stop"
wait "${loaders[@]}"
[ ! -s "$scratch/refused" ] || fail "$(sort "$scratch/refused" | uniq -c | head -n 3)"
acked=$(wc -l <"$scratch/acked")
all_done() {
  [ "$("$kathikon" --json queues show load | jq .counts.completed)" = "$acked" ]
}
within 30 all_done || fail "of $acked jobs not all are completed: $("$kathikon" queues show load)"
agree
passed "a rollback and a second upgrade: $acked jobs, none rejected, none lost; all nodes agree"

# ---- Raising the feature level is permanent ----
holder=
runs 3 "$ours"
rejects 'no node can be downgraded' "$kathikon" cluster upgrade
stop_node c/3
rejects 'node 3' "$kathikon" --yes --timeout $((2 * factor))s cluster upgrade
starts 3 "$ours"
expect_level "$known"
quietly "$kathikon" --yes cluster upgrade
expect_text "$scratch/said" "feature level $level, was $known"
stop_node c/3
kathikond=$before start_node c/3
has_ended() {
  ! kill -0 "${node_pid[c/3]}" 2>/dev/null
}
within 20 has_ended || fail "$version keeps running at level $level"
wait "${node_pid[c/3]}" && fail "$version exits with 0"
expect_text "$scratch/c/3.log" "feature level $level, but this kathikond supports only level $known"
starts 3 "$ours"
passed "without the hold, the level rises to $level once all nodes are up, and $version then refuses to start"

everything raised "$release/lib"
# The previous release's programs read and run a job with a group, an expiry and a checkpoint, and read a job that has expired.
ruled=$("$kathikon" enqueue w --queue ruled --group a --group-ordered --expires-in 1h) || fail 'a group is rejected'
expired=$("$kathikon" enqueue w --queue ruled --group b --expires-in 1ms) || fail 'an expiry is rejected'
unless_hung "$kathikon" wait "$expired" >/dev/null 2>&1
unless_hung "$old_cli" work --queue ruled --max-jobs 1 --exec "echo saved | '$kathikon' checkpoint $ruled --save -; exit 1" 2>/dev/null
[ "$("$kathikon" checkpoint "$ruled")" = saved ] || fail 'the checkpoint was not saved'
"$kathikon" cron set ruled @yearly --worker w --group a --expires-in 1h >/dev/null || fail 'cron set'
batch=$("$kathikon" batch open --then w --group a) || fail 'batch open'
for words in "show $ruled" "show $expired" 'jobs --queue ruled --state retryable' 'jobs --queue ruled --state cancelled' \
  'events --queue ruled' 'cron list' 'cron show ruled' "batch show $batch" 'batch list' 'cluster dump' "retry $ruled" \
  'work --queue ruled --exec true --max-jobs 1' "wait $ruled"; do
  old_cli_runs "$words"
done
# The previous release's programs read, back up and run a job whose args are on disk.
stored=$("$old_cli" enqueue w --queue stored --args-file "$scratch/large") || fail 'enqueue'
[ "$("$kathikon" --json stats | jq .payload_bytes)" -ge 1000000 ] || fail 'the args are in memory'
for words in "show $stored" 'cluster dump' "cluster backup $scratch/backup"; do
  old_cli_runs "$words"
done
"$ours" --verify "$scratch/backup" >"$scratch/out" 2>&1 || fail "the previous release's backup: $(cat "$scratch/out")"
unless_hung "$old_cli" work --queue stored --max-jobs 1 --exec "cat >'$scratch/ran'" 2>/dev/null
cmp "$scratch/large" "$scratch/ran" || fail 'the previous release gets other args'
agree
passed "the library and the CLI of $version work at level $level"
