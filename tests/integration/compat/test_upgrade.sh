#!/usr/bin/env bash
# Runs an earlier release and this tree in one cluster. Nodes are upgraded and rolled back one at a time, under load from both
# CLIs and from a program linked with the earlier library. No request may fail, snapshots must transfer in both directions, and
# all nodes must reach the same state. After the feature level is raised, the earlier release must exit with a clear error.
#
#   tests/integration/compat/test_upgrade.sh [VERSION]      a release of tests/releases/build; the default is each in turn
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose "$@"
cd "$root" || exit 1

cluster_make c 3 'segment_size = 8M' 'log_keep = 0'
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_NODES=$nodes_c
before=$release/sbin/kathikond
ours=$scratch/kathikond

# runs N PROGRAM: stops the node as a package's upgrade does, and starts that release.
runs() {
  stop_node "c/$1"
  starts "$@"
}
starts() {
  kathikond=$2 start_node "c/$1"
  within 30 is_joined "$1" || fail "node $1 does not come back: $(tail -n 3 "$scratch/c/$1.log")"
}
# The leader is connected to it, and it has what the others have.
is_joined() {
  "$kathikon" --timeout 2s --json cluster status 2>/dev/null |
    jq -e '[.members[] | select(.connected)] | length == 3' >/dev/null &&
    "$kathikon" --nodes "$(cut -d , -f "$1" <<<"$nodes_c")" --timeout 2s stats >/dev/null 2>&1
}
upgrade_says() { # WORDS
  "$kathikon" --yes cluster upgrade >"$scratch/out" 2>&1 || fail "cluster upgrade: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$1"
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
# A program of the earlier release makes and reads one of everything.
everything() { # PREFIX LIBRARIES
  LD_LIBRARY_PATH=$2 "$scratch/fill" "$1" >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
}

# Enqueues a job with a trace through node 1's HTTP port, whichever node is the leader, and checks that the trace is WANTED.
trace_is() { # WANTED
  local http id client=${nodes_c%%,*}
  http=127.0.0.1:$((${client##*:} + 80))/v1/jobs
  id=$(curl -sf --json '{"worker":"w","queue":"traced","trace":"00-t"}' "$http" | jq -r .id)
  [ -n "$id" ] || fail 'a trace is refused'
  [ "$(curl -sf "$http/$id" | jq -r .trace)" = "$1" ]
}

# Node 1 lists the queues of sessions even if the leader is too old to know them.
lists_session_queues() {
  local client=${nodes_c%%,*}
  curl -sf "http://127.0.0.1:$((${client##*:} + 80))/v1/sessions/queues" | jq -e '.queues | type == "array"' >/dev/null
}

# Node 1 explains a wait even if the leader is too old to do so.
explains_wait() {
  local id client=${nodes_c%%,*}
  local api=127.0.0.1:$((${client##*:} + 80))/v1
  id=$("$kathikon" enqueue w --queue held) && "$kathikon" queues pause held >/dev/null && "$kathikon" show "$id" >/dev/null &&
    [ "$(curl -sf "$api/jobs/$id/cause" "$api/causes?queue=held" | jq -j '.cause // .causes[0].cause')" = pausedpaused ]
}

# The searches of node 1's dashboard work even if the leader does not know their options.
searches() {
  local path client=${nodes_c%%,*}
  for path in 'jobs?deep' 'jobs/search?deep' 'jobs/errors?by_type'; do
    curl -sf "127.0.0.1:$((${client##*:} + 80))/v1/$path=true&queue=held&state=available&text=w" >/dev/null || return
  done
}

# Node 1 names the release that the leader, node 2, needs for a declaration or a lookup by unique key.
names_needed_release() {
  local client=${nodes_c%%,*}
  local api=127.0.0.1:$((${client##*:} + 80))/v1
  "$kathikon" cluster transfer 2 >/dev/null 2>&1
  curl -s "$api/unique?key=k" | matches 'needs release 0.5' &&
    curl -s --json '{"queues":{"q":{"max_attempts":3}},"dry":true}' "$api/declare" | matches 'needs release 0.5'
}

# Until the feature level rises, a group or an expiry is rejected and never dropped.
rejects_rules() { # HTTP_ERROR
  local words client=${nodes_c%%,*}
  for words in 'enqueue w --group a' 'enqueue w --expires-in 1h' 'cron set ruled @yearly --worker w --group a' \
    'batch open --then w --group a'; do
    # shellcheck disable=SC2086 # the words are separate arguments
    "$kathikon" $words --queue ruled >"$scratch/out" 2>&1 && fail "$words is accepted"
    expect_text "$scratch/out" 'kathikon cluster upgrade'
  done
  curl -s --json '{"worker":"w","queue":"ruled","group":"a"}' "127.0.0.1:$((${client##*:} + 80))/v1/jobs" >"$scratch/out"
  expect_text "$scratch/out" "$1"
}

# earlier_runs WORDS: the earlier release's CLI succeeds. A schedule or a retry can come due at any time, and a complete dump then exits with 1.
earlier_runs() {
  # shellcheck disable=SC2086 # the words are separate arguments
  unless_hung "$release/bin/kathikon" $1 >"$scratch/out" 2>&1 || contains "$scratch/out" 'jobs came or moved during the dump' ||
    fail "the earlier release fails at $1: $(tail -n 3 "$scratch/out")"
}

head -c 1000000 /dev/urandom >"$scratch/large"
fill_build "$release" "$version"

# The cluster says that it could rise, or does not.
offers() { # LEVEL
  [ "$("$kathikon" --timeout 2s --json cluster status | jq .level_possible)" = "$1" ]
}

# relay_late EXPECTED NUMBER...: relays delayed unique jobs with these ids from a spool file that is ten minutes old.
called_ms=$(($(date +%s) - 600))000
relay_late() {
  local number
  mkdir -p "$scratch/spool"
  for number in "${@:2}"; do
    printf '{"id":"%032x","worker":"late","queue":"late","priority":%d,"unique_key":"%s","schedule_in_ms":60000}\n' \
      "$number" "$number" "$number"
  done >"$scratch/spool/$called_ms-0.jobs"
  "$kathikon" relay --spool "$scratch/spool" --exit-when-idle 100ms 2>"$scratch/out" || fail "relay: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$1 duplicate=0 refused=0"
}

# ---- Back and forth ----
kathikond=$before cluster_start c 3
# A build that knows no feature level above those of the earlier release pretends to, so that there is one to switch on.
known=$("$kathikon" --json stats | jq .level_known)
level=$(sed -n 's/^#define FSM_LEVEL \([0-9]*\)u$/\1/p' raft_fsm/fsm.h)
[ "$level" -gt "$known" ] || level=$((known + 1))
printf '#!/bin/sh\nKTH_PRETEND_LEVEL=%d exec "%s" "$@"\n' "$level" "$kathikond" >"$ours"
chmod +x "$ours"

# Nodes without call times get a fixed time instead of a delay. Job 2 had arrived before its producer spooled it.
"$kathikon" enqueue late --queue late --id "$(printf %032x 2)" --priority 2 --unique 2 --in 1m >/dev/null || fail 'enqueue'
relay_late 'new=1 known=1' 1 2
[ "$("$kathikon" --json show "$(printf %032x 1)" | jq .scheduled_at_ms)" = $((called_ms + 60000)) ] || fail 'the delay does not count from the call'

if [ "$known" -lt 4 ]; then
  rejects_rules group
  printf '{"id":"%032x","worker":"w","queue":"beside"%s}\n' 8 ',"group":"a"' 9 '' >"$scratch/spool/$called_ms-1.jobs"
  "$kathikon" relay --spool "$scratch/spool" --exit-when-idle 100ms 2>"$scratch/out"
  expect_text "$scratch/out" 'new=1 known=0 duplicate=0 refused=1'
else
  cluster_stores_payloads "$nodes_c" # so that the snapshots below have payloads
fi

: >"$scratch/refused"
loaders=()
for tool in "$release/bin/kathikon" "$kathikon"; do
  load "$tool" &
  loaders+=($!)
  env "$mark=1" "$tool" work --queue load --exec true --concurrency 2 >/dev/null 2>"$scratch/worker" &
done
runs 1 "$ours"
upgrade_says ', unchanged' # the others know no more
expect_text "$scratch/out" 'held back by these nodes'
within 10 explains_wait || fail 'a wait is not explained in a cluster of two releases'
[ "$known" -lt 3 ] || within 10 searches || fail 'a search fails in a cluster of two releases'
within 10 lists_session_queues || fail 'GET /v1/sessions/queues fails in a cluster of two releases'
if [ "$known" -lt 3 ]; then
  trace_is null || fail 'a trace is stored although the other nodes do not know traces'
else
  trace_is 00-t || fail 'a trace is not stored in a cluster of two releases that both know traces'
fi
leads_and_sends 1 3 "$before"
everything old "$release/lib"
agree
leads_and_sends 2 1 "$ours"
[ "$known" -ge 5 ] || within 10 names_needed_release || fail 'an older leader causes an unclear error'
everything new "$(dirname "$build")/release" # which has our libkathikon.so.1
agree
runs 3 "$ours"
runs 1 "$before" # and back
runs 2 "$ours"
agree
runs 1 "$ours"
touch "$scratch/stop"
wait "${loaders[@]}"
[ ! -s "$scratch/refused" ] || fail "$(sort "$scratch/refused" | uniq -c | head -n 3)"
acked=$(wc -l <"$scratch/acked")
all_done() {
  [ "$("$kathikon" --json queues show load | jq .counts.completed)" = "$acked" ]
}
within 30 all_done || fail "of $acked jobs not all are completed: $("$kathikon" queues show load)"
agree
passed "two releases at work together, and back: $acked jobs, none refused, none lost; all nodes agree"

# ---- Raising the feature level is permanent ----
within 10 offers "$level" || fail 'the cluster does not say that it could rise'
[ "$known" -ge 4 ] || rejects_rules 'kathikon cluster upgrade'
"$kathikon" cluster status >"$scratch/out"
expect_text "$scratch/out" 'kathikon cluster upgrade'
within 10 grep -q "event=upgrade_possible level=$level" "$scratch"/c/?.log || fail 'no leader says that the cluster could rise'
"$kathikon" cluster upgrade >"$scratch/out" 2>&1 </dev/null && fail 'the level was raised without being asked'
expect_text "$scratch/out" 'no node can be downgraded'
stop_node c/3
"$kathikon" --yes --timeout $((2 * factor))s cluster upgrade >"$scratch/out" 2>&1 && fail 'the level was raised while a node was away'
expect_text "$scratch/out" 'cannot read the feature level of node 3'
starts 3 "$ours"
upgrade_says "feature level $level, was $known"
stop_node c/3
kathikond=$before start_node c/3
has_ended() {
  ! kill -0 "${node_pid[c/3]}" 2>/dev/null
}
within 20 has_ended || fail 'a release that does not know the level goes on'
wait "${node_pid[c/3]}" && fail 'it ended with 0'
grep -qE "feature level $level, (and|but) this kathikond (knows only|supports only level) $known" "$scratch/c/3.log" ||
  fail "the earlier release does not name the feature levels: $(tail -n 3 "$scratch/c/3.log")"
starts 3 "$ours"
within 15 trace_is 00-t || fail 'a trace is not stored'
everything raised "$release/lib"
relay_late 'new=1 known=2' 1 2 3
# Job 3 has a call time, which the programs of the earlier release cannot decode and must not see.
for words in "show $(printf %032x 3)" 'jobs --queue late' 'cluster dump' 'work --queue late --exec true --max-jobs 1'; do
  earlier_runs "$words"
done
"$release/bin/kathikon" wait "$(printf %032x 3)" >"$scratch/out" 2>&1 || fail "the earlier release cannot wait: $(cat "$scratch/out")"
# The earlier release's programs read and run a job with a group, an expiry and a checkpoint, and read a job that has expired.
ruled=$("$kathikon" enqueue w --queue ruled --group a --group-ordered --expires-in 1h) || fail 'a group is rejected'
expired=$("$kathikon" enqueue w --queue ruled --group b --expires-in 1ms) || fail 'an expiry is rejected'
unless_hung "$kathikon" wait "$expired" >/dev/null 2>&1
unless_hung "$release/bin/kathikon" work --queue ruled --max-jobs 1 --exec "echo saved | '$kathikon' checkpoint $ruled --save -; exit 1" 2>/dev/null
[ "$("$kathikon" checkpoint "$ruled")" = saved ] || fail 'the checkpoint was not saved'
"$kathikon" cron set ruled @yearly --worker w --group a --expires-in 1h >/dev/null || fail 'cron set'
batch=$("$kathikon" batch open --then w --group a) || fail 'batch open'
for words in "show $ruled" "show $expired" 'jobs --queue ruled --state retryable' 'jobs --queue ruled --state cancelled' \
  'events --queue ruled' 'cron list' 'cron show ruled' "batch show $batch" 'batch list' 'cluster dump' "retry $ruled" \
  'work --queue ruled --exec true --max-jobs 1' "wait $ruled"; do
  earlier_runs "$words"
done
# The earlier release's programs read, back up and run a job whose args are on disk.
cluster_stores_payloads "$nodes_c"
stored=$("$release/bin/kathikon" enqueue w --queue stored --args-file "$scratch/large") || fail 'enqueue'
[ "$("$kathikon" --json stats | jq .payload_bytes)" -ge 1000000 ] || fail 'the args are in memory'
for words in "show $stored" 'cluster dump' "cluster backup $scratch/backup"; do
  earlier_runs "$words"
done
"$ours" --verify "$scratch/backup" >"$scratch/out" 2>&1 || fail "the earlier release's backup: $(cat "$scratch/out")"
unless_hung "$release/bin/kathikon" work --queue stored --max-jobs 1 --exec "cat >'$scratch/ran'" 2>/dev/null
cmp "$scratch/large" "$scratch/ran" || fail 'the earlier release gets other args'
agree
passed "feature level $level is switched on once all nodes know it; the earlier release refuses it, and its programs work on"
