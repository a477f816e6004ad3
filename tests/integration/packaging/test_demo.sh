#!/usr/bin/env bash
# Runs deploy/run-demo with the shipped job file and with other valid and invalid files. The demo must verify what it claims and
# clean up after itself.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "$0")/../shell/common.sh"
# shellcheck source=tests/integration/shell/demo.sh
. "$root/tests/integration/shell/demo.sh"
cd "$root" || exit 1

# ---- It proves what it says ----

demo
expect_code 0
expect_text "$out" '60 jobs in the file, 60 jobs in the cluster'
expect_text "$out" "60 ids looked up: each job's history has exactly one final event"
expect_text "$out" '59 completed, 1 discarded, 0 cancelled; 1 needed more than one attempt'
expect_text "$out" 'nodes 1, 2 and 3: index '
grep -qE 'kill -9 of process [0-9]+, the leader \(node [123]\)' "$out" || fail 'nobody was killed'
grep -qE 'node [123] is the new leader; the next command was acknowledged [0-9]+\.[0-9]{2} s after the kill' "$out" ||
  fail 'no new leader is shown'
expect_nothing_left
passed 'the shipped jobs end exactly once, and nothing is left'

cat >"$scratch/my jobs.jsonl" <<'JOBS'
{"worker":"w","args":{"n":12345678901234567}}

  {"id":"0190aaaabbbb7ccc8dddeeeeffff0001","worker":"w","queue":"a/b","args":[1,"two"],"schedule_in_ms":300}
{"worker":"w","queue":"c","max_attempts":1,"args":{"trouble":"first attempt times out"}}
JOBS
demo JOBS="$scratch/my jobs.jsonl"
expect_code 0
expect_text "$out" '3 jobs in the file, 3 jobs in the cluster'
expect_text "$out" '2 completed, 1 discarded, 0 cancelled; 0 needed more than one attempt'
printf '\xef\xbb\xbf[{"worker": "only",\r\n "args": {"a": 1}}]\r\n' >"$scratch/array"
demo JOBS="$scratch/array"
expect_code 0
expect_text "$out" '1 ids looked up'
printf '{"worker":"only"}' >"$scratch/one"
demo JOBS="$scratch/one"
expect_code 0
expect_text "$out" '1 ids looked up'
expect_nothing_left
passed 'a file of your own: blank lines, ids, other queues, no end of line, one job only'

# ---- Files that are no good: words, nothing started, or nothing left running ----

bad_file() {
  local text=$1
  shift
  printf '%s\n' "$@" >"$scratch/bad.jsonl"
  demo JOBS="$scratch/bad.jsonl"
  expect_code 1
  expect_text "$out" "$text"
}
demo JOBS="$scratch/missing.jsonl"
expect_code 1
expect_text "$out" "$scratch/missing.jsonl does not exist"
demo JOBS="$scratch"
expect_code 1
expect_text "$out" 'is not a readable file'
echo '{"worker":"w"}' | iconv -t UTF-16 >"$scratch/wide"
demo JOBS="$scratch/wide"
expect_code 1
expect_text "$out" 'is UTF-16 or binary; save it as UTF-8'
bad_file 'contains no jobs' ''
bad_file 'line 2 is not a JSON object' '{"worker":"w"}' '{"worker":'
bad_file 'line 3 is not a JSON object: ["w"]' '' '{"worker":"w"}' '["w"]'
bad_file 's ahead, but the demo waits at most 600 s' '{"worker":"w","schedule_in_ms":900000}'
expect_nothing_left
bad_file 'line 2' '{"worker":"w"}' '{"worker":"w","priority":70000}'
expect_text "$out" 'priority'
expect_folder_kept
bad_file 'duplicate id' '{"id":"0190aaaabbbb7ccc8dddeeeeffff0001","worker":"w"}' \
  '{"id":"0190aaaabbbb7ccc8dddeeeeffff0001","worker":"w"}'
expect_folder_kept
demo KTH_BUILD="$scratch"
expect_code 1
expect_text "$out" 'run make first'
expect_nothing_left
passed 'files that are no good are refused with the line and the reason'
