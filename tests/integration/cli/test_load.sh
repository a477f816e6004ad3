#!/usr/bin/env bash
# Tests that `kathikon cluster load` keeps upstream results, and rejects truncated dumps and different jobs with the same id.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

on() { "$kathikon" --nodes "${node_address[$1]}" "${@:2}"; }
api() { # NAME PATH [BODY]
  curl -fsS ${3:+--json "$3"} "${node_http[$1]}/v1/$2"
}
# finish NAME QUEUE: completes the queue's available jobs in reverse order, with their args as results.
finish() {
  api "$1" jobs/complete "$(api "$1" jobs/claim "{\"queues\":[\"$2\"],\"count\":100}" |
    jq -c '{jobs: [.jobs[] | {id, token, result: .args}] | reverse}')" >/dev/null || fail "cannot complete the jobs of $2"
}
part() { on old enqueue part --queue parts --args "$@"; }
results() { api "$1" "jobs/$2/before?limit=100" | jq -c '[.gone, (.jobs[] | .result // .state)]'; }
load() { on "$1" cluster load "${@:2}" 2>out; }
rejects() {
  load "$@"
  [ $? -eq 1 ]
}
start_node new
start_node low
on low user set admin cluster >token 2>/dev/null || fail 'user set'
on low --token-file token --yes user set anonymous 'enqueue,claim,manage:*' >/dev/null 2>&1 || fail 'user set anonymous'
start_node old

# ---- Upstream results ----
unneeded=$(part 0)
finish old parts
pending=$(on old enqueue pending --queue pending)
scheduled=$(on old enqueue total --after "$(part 1 --after "$unneeded"),$pending")
available=$(on old enqueue total --after "$(part 2)")
executing=$(on old enqueue total --queue executing --after "$(part 3)")
retryable=$(on old enqueue total --queue retryable --after "$(part 4)")
dead=$(on old enqueue total --queue dead --after "$(part 5)")
cleanup=$(on old enqueue total --after "$dead" --if-failed run)
original=$(on old enqueue total --queue original --after "$(part 6)")
finish old parts
finish old original
rerun=$(on old --json rerun "$original" | jq -r .id)
api old jobs/claim '{"queues":["executing"],"lease_ms":600000}' >/dev/null || fail claim
on old work --queue retryable --exec 'exit 1' --max-jobs 1 >/dev/null 2>&1
on old work --queue dead --exec 'exit 100' --max-jobs 1 >/dev/null 2>&1

# callback COUNT: finishes a batch of COUNT jobs and a nested batch, and prints the id of the callback job.
callback() {
  local batch inner
  batch=$(api old batches '{"job":{"worker":"callback"}}' | jq -r .id)
  inner=$(api old batches "{\"outer\":\"$batch\"}" | jq -r .id)
  jq -nc --arg batch "$batch" "range($1)"' | {worker: "member", queue: "parts", args: ., $batch}' | on old enqueue --jsonl - >/dev/null 2>&1
  finish old parts
  api old "batches/$inner/close" '{}' >/dev/null && api old "batches/$batch/close" '{}' | jq -er .job_id
}
{ small=$(callback 64) && large=$(callback 65) && reduced=$(callback 2); } || fail 'cannot finish the batches'
on old --yes delete "$(api old "jobs/$reduced/before" | jq -r '.jobs[0].id')" >/dev/null || fail delete
on old cluster dump >./dump 2>out || fail "$(cat out)"

has_results() { # NAME JOB...
  for id in "${@:2}"; do
    expected=$(results old "$id")
    [[ $expected = *,* && $(results "$1" "$id") = "$expected" ]] || fail "job $id reads $(results "$1" "$id") instead of $expected"
  done
}
for flag in --dry-run --jobs-only; do
  load new "$flag" dump || fail "$(cat out)"
  expect_text out ' 148 jobs; 0 jobs already existed, 1 finished jobs were skipped'
done
has_results new "$scheduled" "$available" "$executing" "$retryable" "$dead" "$cleanup" "$rerun" "$small" "$reduced"
[[ $(results new "$large") = '[1,0,1,'* ]] || fail 'the callback job of a large batch is not told that results are missing'
for id in "$large" "$reduced"; do expect_text out "job $id cannot read all of its upstream results"; done
[ "$(grep -c warning out)" = 2 ] || fail "the load warns about other jobs: $(cat out)"
[ "$(api new "jobs/$available/before" | jq '.jobs[0].seq')" -lt "$(api new "jobs/$available" | jq .seq)" ] ||
  fail 'a job could be claimed before its upstream job was stored'
load low dump || fail "$(cat out)"
expect_text out "job $available cannot read all of its upstream results in this cluster, because importing jobs requires the 'cluster' permission"
passed 'a load keeps the upstream results of every job that can run, or names the job'

start_node merged
split=$(api old "jobs/$available" | jq .inserted_at_ms)
jq -c --arg id "$available" "if .id == \$id then . else .inserted_at_ms = $split - 60000 end" dump >edited
load merged --run --split-at "$(jq -nr "$split / 1000 | floor | todate")" edited || fail "$(cat out)"
expect_text out ' 2 jobs; 0 jobs already existed'
has_results merged "$available"
passed 'a merge restores only the removed results that its new jobs need'

# A job that has run waits again if it is retried together with its dependency.
first=$(on old enqueue first --queue first --args 7)
second=$(on old enqueue second --queue second --after "$first" --if-failed run)
for queue in first second; do on old work --queue "$queue" --exec 'exit 100' --max-jobs 1 >/dev/null 2>&1; done
for id in "$first" "$second"; do on old retry "$id" >/dev/null || fail retry; done
on old cluster dump 2>/dev/null | load new - || fail "$(cat out)"
[ "$(api new "jobs/$second" | jq -c '[.state, (.errors | length)]')" = '["scheduled",1]' ] || fail 'the retried job does not wait'
finish new first
unless_hung "$kathikon" --nodes "${node_address[new]}" work --queue second --exec true --max-jobs 1 >/dev/null 2>&1 || fail work
passed 'a retried job still waits for its dependency after a load'

# ---- Links ----
start_node linked
start_node unlinked
for number in 1 2 3; do
  render=$(on linked enqueue render --queue render --args "$number" --unique page --replace)
  on linked enqueue publish --queue publish --after "$render" >/dev/null || fail enqueue
done
cause=$(on linked enqueue cause --queue cause)
on linked enqueue patient --queue patient --after "$cause" --if-failed wait >/dev/null || fail enqueue
stopped=$(on linked enqueue stopped --queue stopped --after "$cause")
{ on linked cancel "$cause" >/dev/null && on linked cluster dump >links 2>out; } || fail "$(cat out)"
rejects low links || fail "replaced jobs were enqueued again: $(cat out)"
expect_text out 'nothing was loaded: 2 jobs wait for another job with their unique key'
grep '"worker":"stopped"' links | load unlinked --dry-run --finished - || fail "$(cat out)"
expect_text out "job $stopped will not resume"
for flag in --dry-run --jobs-only; do
  load unlinked "$flag" links || fail "$(cat out)"
  expect_text out ' 9 jobs; 0 jobs already existed, 0 finished jobs were skipped'
done
on unlinked retry "$cause" >/dev/null || fail retry
for queue in render cause; do finish unlinked "$queue"; done
found=$(on unlinked cluster dump 2>/dev/null | jq -rs 'map(select(.kind == "job") | "\(.worker):\(.state):\(.result // "")") | unique | join(" ")')
[ "$found" = 'cause:completed:null patient:available: publish:available: render:completed:3 stopped:available:' ] || fail "$found"
passed 'after a load, replaced jobs take the result of their successor, and a stopped job resumes'

# ---- Different jobs with the same id ----
for name in new low; do
  on "$name" change "$pending" --queue moved --priority 7 >/dev/null || fail change
  { on "$name" cancel "$retryable" >/dev/null && on "$name" retry "$retryable" >/dev/null; } || fail retry
  finish "$name" executing
  load "$name" dump || fail "a repeated load into $name: $(cat out)"
  for edit in '.args = "1"' '.worker = "other"' 'del(.record) | .args = "1"'; do
    jq -c --arg id "$pending" "select(.id == \$id) | $edit" dump >edited
    rejects "$name" edited || fail "$name accepted $edit: $(cat out)"
    expect_text out "cannot load job $pending: this cluster has a different job"
    expect_text out '0 jobs already existed'
  done
done
# The jobs that were enqueued again have other content hashes, but are the same jobs.
on low cluster dump 2>/dev/null | load old --dry-run - || fail "$(cat out)"
on merged enqueue pending --queue other --id "$pending" >/dev/null || fail enqueue
for flag in --dry-run --jobs-only; do rejects merged "$flag" dump || fail "a job of another queue was accepted: $(cat out)"; done
has_results merged "$rerun"
passed 'a load fails for a different job with the same id, but not for a job that has changed'

# ---- Truncated and filtered dumps ----
start_node empty
[ "$(jq -r '.id // .name | strings' dump | sort -u | wc -l)" = "$(wc -l <dump)" ] || fail 'the dump has extra lines'
head -n 100 dump >at-line
head -c -30 dump >in-line
cat at-line dump >first-of-two
cat dump at-line >second-of-two
cat in-line dump >joined
sed 's/$/\r/' at-line >converted
# The dump blocks on the full pipe until it has lost its permission.
jq -nc 'range(3000) | {worker: "filler"}' | on old enqueue --jsonl - >/dev/null 2>&1 || fail enqueue
on old user set anonymous cluster 2>/dev/null || fail 'user set anonymous'
on old user set admin cluster >token 2>/dev/null || fail 'user set'
on old cluster dump 2>/dev/null |
  { read -r _ && on old --token-file token --yes user set anonymous 'enqueue:*' >/dev/null 2>&1 && jq -c 'select(.after == null)' >aborted; }
for file in at-line in-line first-of-two second-of-two joined converted aborted; do
  { rejects empty "$file" && rejects empty <(cat "$file"); } || fail "$file was accepted: $(cat out)"
  expect_text out 'the dump is incomplete'
done
iconv -t UTF-16 dump >wide
rejects empty wide || fail "UTF-16 was accepted: $(cat out)"
expect_text out 'UTF-16 or binary; save it as UTF-8'
[ -z "$(on empty cluster dump 2>/dev/null)" ] || fail 'a rejected load has changed the cluster'
passed 'a truncated dump is rejected before anything changes'

accepts() { # FILTER...
  "$@" dump | load new - || fail "the output of $* was rejected: $(cat out)"
}
accepts_silently() {
  accepts "$@"
  ! contains out incomplete || fail "$*: $(cat out)"
}
accepts_silently cat dump
accepts_silently grep '"kind":"job"'
accepts_silently grep -v '"queue":"parts"'
accepts_silently sed '50d;100q'
accepts_silently jq -nc 'limit(100; inputs)'
for pattern in . '"kind":"job"' '"state":"(completed|discarded)"' "\"id\":\"$dead\""; do
  accepts sed -E "/$pattern/d"
  expect_text out incomplete
done
accepts head -n -1
expect_text out incomplete
accepts sort
accepts tac
for file in at-line in-line aborted; do load empty --partial "$file" || fail "$(cat out)"; done
[ "$(results empty "$available")" = '[0,2]' ] || fail 'a partial load lacks an intact line'
passed 'a filtered dump is loaded, and so is a truncated dump on request'

# ---- Temporary files ----
# load_confined TMP_OPTIONS VAR_TMP_OPTIONS: loads standard input with these mount options. The mounts may hide the CLI's path.
load_confined() {
  # shellcheck disable=SC2016 # The inner shell expands the arguments.
  TMPDIR=/tmp unshare --map-root-user --mount sh -c 'mount -t tmpfs -o "$1" tmp /tmp && mount -t tmpfs -o "$2" tmp /var/tmp &&
    exec /proc/self/fd/3 --nodes "$3" cluster load -' - "$1" "$2" "${node_address[confined]}" 3<"$kathikon" 2>out
}
while read -r tmp var_tmp location; do
  start_node confined
  ! head -n 100 dump | load_confined "$tmp" "$var_tmp" || fail 'a truncated dump was accepted'
  expect_text out 'truncated after line 100'
  tac dump | load_confined "$tmp" "$var_tmp" || fail "$(cat out)"
  expect_text out "is kept in $location"
  [ "$(results confined "$available")" = '[0,2]' ] || fail 'a job lacks its upstream results'
  load confined dump || fail "$(cat out)"
  expect_text out 'schedules, 0 jobs;'
  kill "$!" && wait "$!"
  rm -r confined
done <<ROWS
size=8k size=64m /var/tmp
size=8k size=$(($(wc -c <dump) * 3 / 2)) memory
ro ro memory
ROWS
! yes "$(printf '%65535s' '')" | head -n 4097 | load_confined ro ro || fail 'the copy in memory has no limit'
expect_text out 'in 256 MiB of memory; set TMPDIR'
passed 'a pipe is loaded although the temporary directory is small or read-only'
