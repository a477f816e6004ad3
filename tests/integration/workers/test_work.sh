#!/usr/bin/env bash
# Tests `kathikon work` and `enqueue --jsonl`: how a command determines its job's outcome, and what happens when the node or the
# worker exits. Cases C46, C74 and C87.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

# start_worker OPTION...: in the background, its words in the file worker.
start_worker() {
  : >"$scratch/worker"
  env "$mark=1" "$kathikon" work "$@" >"$scratch/worker" 2>&1 &
  worker=$!
}

enqueue() {
  "$kathikon" enqueue job --queue "$1" --max-attempts 1 "${@:2}" || fail "enqueue: $1"
}

# The value of a field of a job: field ID FILTER.
field() {
  "$kathikon" --json show "$1" | jq -r "$2"
}

has_state() {
  [ "$(field "$1" .state)" = "$2" ]
}

expect_job() { # ID STATE WORDS-OF-RESULT-OR-REASON
  within 15 has_state "$1" "$2" || fail "job $1 is $(field "$1" .state), not $2"
  field "$1" '(.result | tostring) + " " + ([.errors[].reason] | join(" "))' | matches -- "$3" ||
    fail "job $1 does not say '$3': $(field "$1" '.result, .errors')"
}

start_node node

# ---- Output that exceeds the limit is dropped, and reading it fails ----

long=$(enqueue long)
fits=$(enqueue fits)
merge=$(enqueue merge --after "$long" --after "$fits")
"$kathikon" work --queue long --exec 'head -c 65537 /dev/zero' --max-jobs 1 2>"$scratch/out" || fail work
"$kathikon" work --queue fits --exec 'head -c 65536 /dev/zero | tr "\0" x' --max-jobs 1 || fail work
expect_text "$scratch/out" "job $long: the result is dropped"
for reader in "wait $long" "before $merge"; do
  # shellcheck disable=SC2086 # a command and its argument
  "$kathikon" $reader >"$scratch/out" 2>"$scratch/err"
  [ $? -eq 9 ] || fail "$reader did not exit with 9"
  expect_text "$scratch/err" "job $long has completed, but its result was dropped: the result has 65537 bytes"
  ! grep -q kathikon_dropped_result "$scratch/out" || fail "$reader printed the marker as a result"
done
expect_text "$scratch/out" "$fits  completed"
"$kathikon" wait --no-result "$long" "$fits" >"$scratch/out" || fail 'wait --no-result failed'
[ ! -s "$scratch/out" ] || fail 'wait --no-result printed a result'
[ "$("$kathikon" wait "$fits" | wc -c)" -eq 65536 ] || fail 'a result at the limit is incomplete'
passed 'reading a dropped result fails'

# ---- C87: whatever one command does, its job alone has it ----

# shellcheck disable=SC2016 # the words with $ are for the command
start_worker --exec 'read -r args; eval "$args"' --queue c87 --concurrency 3
good=$(enqueue c87 --args 'echo fine')
bad=$(enqueue c87 --args 'echo why >&2; exit 7')
killed=$(enqueue c87 --args 'kill -9 $$')
deaf=$(enqueue c87 --args 'exec <&-; exec >&-; exit 0')
loud=$(enqueue c87 --args 'head -c 3000000 /dev/zero | tr "\0" x')
leaves=$(enqueue c87 --args "sleep 300.$$ & echo left")
last=$(enqueue c87 --args 'echo last')
expect_job "$good" completed fine
expect_job "$bad" discarded 'exit code 7: why'
expect_job "$killed" discarded 'signal 9'
expect_job "$deaf" completed ''
expect_job "$loud" completed 'kathikon_dropped_result.*3000000 bytes'
expect_job "$leaves" completed left
expect_job "$last" completed last
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
none_sleeps() { ! pgrep -f "^sleep 300\.$$\$" >/dev/null; }
within 5 none_sleeps || fail 'what a command left running was not ended'
passed 'C87 commands that fail, die, shout or leave something running hurt their own job alone'

# ---- An answer that is lost: the report is sent again, and the job is done once ----

start_worker --exec "touch '$scratch/running'; until [ -e '$scratch/lost' ]; do sleep 0.05; done; echo done" --queue lost
lost=$(enqueue lost --lease 1h)
within 10 has_state "$lost" executing || fail 'the job was not claimed'
[ "$("$kathikon" workers --json | jq ".workers[] | select(.pid == $worker) | .jobs")" = 1 ] ||
  fail "the worker is not listed with its job: $("$kathikon" workers)"
within 10 test -e "$scratch/running" || fail 'the command does not run'
stop_node node KILL
touch "$scratch/lost"
within 30 contains "$scratch/worker" 'report: ' || fail "the worker does not say that its report failed: $(cat "$scratch/worker")"
start_node node
expect_job "$lost" completed 'done'
[ "$(field "$lost" .attempts)" -eq 1 ] || fail "the job took $(field "$lost" .attempts) attempts"
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
passed 'a result is reported again until a node takes it'

# ---- C74: a worker that is stopped gives back what it cannot finish ----

# stop_amid GRACE: sends SIGTERM to a worker whose command runs until the file finish exists. Sets job.
stop_amid() {
  rm -f "$scratch/running" "$scratch/finish"
  start_worker --exec "touch '$scratch/running'; until [ -e '$scratch/finish' ]; do sleep 0.05; done; echo slept" --queue c74 --grace "$1"
  job=$(enqueue c74 --lease 1h)
  within 10 test -e "$scratch/running" || fail 'the command does not run'
  kill -TERM "$worker"
}
stop_amid 1h
within 10 contains "$scratch/worker" 'waiting for 1 running jobs' || fail 'the worker does not say that it waits'
touch "$scratch/finish"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
expect_job "$job" completed slept
stop_amid 500ms
long=$job
wait "$worker" || fail "the worker ended with $? after SIGTERM"
within 10 has_state "$long" available || fail "the long job is $(field "$long" .state), not available"
[ "$(field "$long" .attempts)" -eq 0 ] || fail 'giving a job back cost it an attempt'
passed 'C74 SIGTERM finishes what can be finished and gives back the rest'

# ---- A cancel request ends the command ----

start_worker --exec 'sleep 3600' --queue stop --lease $((3 * factor))s # it hears of a cancel three times per lease
stop=$(enqueue stop)
within 10 has_state "$stop" executing || fail 'the job was not claimed'
"$kathikon" cancel "$stop" 2>/dev/null && fail 'an executing job was cancelled without being asked'
"$kathikon" cancel "$stop" --request >/dev/null || fail 'the request was refused'
within 10 has_state "$stop" cancelled || fail "the job is $(field "$stop" .state), not cancelled"
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
passed 'a cancel request reaches the command'

# shellcheck disable=SC2016 # the words with $ are for the command
start_worker --exec 'read -r args; eval "$args"' --queue trap --concurrency 2 --lease $((3 * factor))s
stops=$(enqueue trap --args "trap 'touch $scratch/stopped; exit 0' TERM; touch $scratch/catches; sleep 3600 & wait")
ignores=$(enqueue trap --args "trap '' TERM; touch $scratch/ignores; until [ -e $scratch/stopped ]; do sleep 0.1; done; sleep 1; echo paid")
within 10 test -e "$scratch/catches" -a -e "$scratch/ignores" || fail 'the commands did not start'
"$kathikon" cancel "$ignores" "$stops" --request >/dev/null || fail 'the request was refused'
expect_job "$stops" cancelled ''
expect_job "$ignores" completed paid
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
passed 'a cancelled command that exits with 0 completes its job only if it ignores SIGTERM'

rm "$scratch"/{catches,ignores,stopped}
# shellcheck disable=SC2016 # the words with $ are for the command
start_worker --exec 'read -r args; eval "$args"' --queue early --concurrency 2 --signal-early --grace 1h
stops=$(enqueue early --args "trap 'touch $scratch/stopped; exit 0' TERM; touch $scratch/catches; sleep 3600 & wait")
ignores=$(enqueue early --args "trap '' TERM; touch $scratch/ignores; until [ -e $scratch/stopped ]; do sleep 0.1; done; sleep 1; echo paid")
within 10 test -e "$scratch/catches" -a -e "$scratch/ignores" || fail 'the commands did not start'
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
expect_job "$ignores" completed paid
has_state "$stops" available || fail "the stopped job is $(field "$stops" .state), not requeued"
passed 'in a shutdown, a command that exits with 0 completes its job only if it ignores SIGTERM'

# ---- What the command itself asks of the cluster ----

asks=$(enqueue asks)
env -u KATHIKON_NODES "$kathikon" --nodes "$KATHIKON_NODES" work --queue asks --exec "'$kathikon' enqueue next --queue next" --max-jobs 1
has_state "$asks" completed || fail "its own enqueue failed: $(field "$asks" .errors)"
passed 'a command finds the cluster that the worker was told of'

# ---- C46: arguments of a file arrive as they stand ----

args='{"id":1970670598291982290, "x":0.1,"y":-0,"z":1.50, "s":"a,}\"{" }'
id=$(printf '{"queue":"c46","worker":"w","args": %s }\n' "$args" | "$kathikon" enqueue --jsonl - 2>/dev/null)
start_worker --exec "cat >'$scratch/args'" --queue c46 --max-jobs 1
wait "$worker" || fail 'the worker failed'
[ "$(cat "$scratch/args")" = "$args" ] || fail "the arguments came as $(cat "$scratch/args")"
head -c 5000000 /dev/zero | tr '\0' 'x' >"$scratch/long.jsonl"
printf '\n{"worker":"after"}\n' >>"$scratch/long.jsonl"
"$kathikon" enqueue --jsonl "$scratch/long.jsonl" >"$scratch/out" 2>"$scratch/err" && fail 'a line of 5 MB was taken'
grep -q "line 1: the job's JSON is longer than the limit of 4 MiB" "$scratch/err" || fail "no word about the long line: $(cat "$scratch/err")"
[ "$(wc -l <"$scratch/out")" -eq 1 ] || fail 'the line after the long one was lost'
has_state "$id" completed || fail "the job of the file is $(field "$id" .state)"
passed 'C46 arguments of a file arrive byte for byte; a line that is too long is named'
