#!/usr/bin/env bash
# Tests everyday use of the CLI: repeated flags, first guesses, corrected jobs, the queues of workers, and output on a terminal.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
start_node node
cd "$scratch" || exit 1

# run CODE ARGUMENT...: checks the CLI's exit code, and keeps its output in the files `out` and `err`.
run() {
  unless_hung "$kathikon" "${@:2}" >out 2>err </dev/null
  [ $? -eq "$1" ] || fail "${*:2}: the exit code is not $1: $(cat err)"
}
expect_messages() { [ "$(wc -l <err)" -eq "$1" ] || fail "expected $1 message(s): $(cat err)"; }
# has_json FILTER ARGUMENT...: succeeds if the jq filter is true for the command's output.
has_json() { run 0 --json "${@:2}" && jq -e "$1" out >/dev/null; }
expect_json() { has_json "$@" || fail "${*:2}: expected $1: $(cat out)"; }
# on_terminal ARGUMENTS: runs the CLI on a terminal of 80 columns, and keeps all output in the file `screen`.
on_terminal() { unless_hung script -qec "stty cols 80; NO_COLOR=1 '$kathikon' $1" /dev/null </dev/null | tr -d '\r' >screen; }

first=$("$kathikon" enqueue step --queue steps --args one)
second=$("$kathikon" enqueue step --queue steps --args two)
run 0 enqueue last --after "$first" --after "$second" --after "$second" --tag a --tag b --queue last --queue last
expect_messages 0
expect_json ".after == [\"$first\", \"$second\"]" show "$(cat out)"
run 2 enqueue last --after "$first" --after "$(seq -s , -f %032g 64)"
expect_text err 'at most 64 dependencies'
run 0 --timeout 1h enqueue task --queue a --queue b --queue=c --timeout 9m
expect_messages 2
expect_text err '--queue was given more than once'
expect_text err '--timeout was given more than once'
expect_json '.queue == "c"' show "$(cat out)"
passed 'a repeated flag accumulates, or warns and keeps its last value'

echo '{"to":"ada",}' >mistyped
for args in '{to:ada}' "'{\"to\":1}'" "{'to': 1}" '{"to":1' '{\"to\":1}' '{“to”:1}' '{ to = 1 }' '[{to:ada}]' "['a']" '[a,b]' '[1,'; do
  run 2 enqueue task --args "$args"
  expect_text err 'invalid JSON'
done
for command in 'enqueue task' 'batch open --then task' 'cron set yearly @yearly --task report' "rerun $first"; do
  read -ra words <<<"$command"
  run 2 "${words[@]}" --args '{to:ada}'
  expect_text err --args-file
  [ "${words[0]}" != rerun ] || continue
  run 0 "${words[@]}" --args-file mistyped
  expect_text err 'sent as plain text'
done
expect_json '.args == "{\"to\":\"ada\",}\n"' cron show yearly
for args in hello '' '{name} left: bye' '{{.Name}}' '[INFO] done' '[1, 2] are numbers' '"{a:1}"' ' {"order":123456789012345678901234567890}'; do
  run 0 enqueue task --args "$args"
  expect_messages 0
done
passed '--args rejects mistyped JSON and accepts plain text, and --args-file sends any bytes'

printf '{"worker":"w","queue":"%s"}\n' '' ' ' >blank-queue.jsonl
echo '{"worker":"w"}' | gzip >gzip.jsonl
printf '{"worker":"w"}\r{"worker":"w"}\r' >carriage-return.jsonl
echo '# first, the mails' >comment.jsonl
echo '{"worker":"w","args":[1,NaN]}' >NaN.jsonl
for cause in 'blank-queue:queue: must not be empty' 'gzip:compressed with gzip' 'carriage-return:bare carriage return' comment:comments 'NaN:NaN and Infinity'; do
  run 1 enqueue --jsonl "${cause%%:*}.jsonl" --queue other
  expect_text err "${cause#*:}"
  [ ! -s out ] || fail "$cause: a job was enqueued"
done
passed 'an invalid line of JSON Lines names its cause'

on_terminal 'queues set typo --rate 10/s'
expect_text screen 'typo: the queue did not exist and was created'
on_terminal 'queues set typo --waiting-max 5'
contains screen created && fail 'an existing queue is reported as new'
expect_json '.rate_count == 100 and .rate_period_ms == 60000' queues set scripted --rate '100 per minute'
expect_messages 0
passed 'a terminal gets a notice about a new queue'

# The missing certificate stops the CLI before it can contact the default node.
for url in "http://${node_http[node]}" 127.0.0.1:76801 "http://localhost:7680,${node_http[node]}"; do
  KATHIKON_TLS_CA=missing KATHIKON_URL=$url KATHIKON_NODES='' run 2 whoami
  expect_text err 'set KATHIKON_NODES'
done
for url in '' http://127.0.0.1:7680 '"https://localhost:7680/"' localhost:7680; do
  KATHIKON_TLS_CA=missing KATHIKON_URL=$url KATHIKON_NODES='' run 2 whoami
  expect_text err missing
done
KATHIKON_URL=http://${node_http[node]} run 0 whoami
passed 'the CLI uses the default node only if KATHIKON_URL names no other node'

on_terminal 'jobs --queue steps'
matches -E '^ID +TASK .*ENQUEUED .*ARGS' <screen || fail "the headings on a terminal: $(cat screen)"
run 0 jobs --queue steps
matches -E '^ID +WORKER +PRIORITY +ATTEMPTS +INSERTED' <out || fail "the headings in a pipe: $(cat out)"
passed 'a list of jobs has headings for people on a terminal, and stable ones in a pipe'

on_terminal 'queues set defaults --keep-cancelled 5'
for text in 'rate            unlimited (default)' 'max attempts    20 (default)' 'backoff base    5000 ms (default)' \
  '604800000 ms (default), 5 jobs' 'SQS visibility  30 s (default)'; do
  expect_text screen "$text"
done
run 0 queues show defaults
expect_text out 'max attempts    -'
grep -E 'default\)|SQS' out && fail 'the piped output has changed'
on_terminal 'queues set defaults --visibility-timeout 1h --max-attempts 7'
expect_text screen 'SQS visibility  3600 s'
expect_text screen 'max attempts    7'
for timeout in 1500ms 13h; do run 2 queues set defaults --visibility-timeout $timeout; done
run 2 queues set not.sqs --visibility-timeout 1h
passed "a terminal shows a queue's defaults and its visibility timeout"

for pair in {job,jobs,dead}:jobs {queue,queues}:queues {cron,schedules}:schedules {batch,batches}:batches workers:workers user:users \
  tasks:tasks cluster:members errors:errors running:jobs; do
  expect_json ".${pair#*:}" "${pair%:*}"
  expect_json ".${pair#*:}" "${pair%:*}" list
done
run 3 groups list
expect_text err 'kathikon groups QUEUE'
run 0 enqueue --task later --delay 1h --queue list --group tenant --group-rate 5/min
later=$(cat out)
expect_json '.worker == "later" and .state == "scheduled" and .group_rate_period_ms == 60000' show "$later"
expect_json .groups groups list
expect_json .groups groups list steps
run 2 enqueue one --task other
run 0 version
expect_text out "$("$kathikon" --version)"
run 2 job show "$first"
expect_text err "did you mean 'show'"
run 2 retry "$first" --args '{}'
expect_text err 'kathikon rerun ID --args'
run 0 queues --help
expect_text out 'queues pause'
# shellcheck disable=SC1090 # The CLI generates the script.
. <("$kathikon" completion bash)
COMP_WORDS=(kathikon enqueue --del) COMP_CWORD=2
_kathikon
[ "${COMPREPLY[*]}" = --delay ] || fail "--del is completed to: ${COMPREPLY[*]}"
passed 'first guesses work or get a hint'

run 2 change "$first" mistyped --priority 9
expect_json '.priority == 0' show "$first"
run 3 change "$first" "$(printf %032d 1)" "$second" --priority 9
expect_json '[., input] | map(.priority) == [9, 9]' show "$first" "$second"
run 0 work --queue steps --max-jobs 2 --exec cat
run 0 wait "$first" "$second"
[ "$(cat out)" = $'one\ntwo' ] || fail "wrong results: $(cat out)"
batches=("$("$kathikon" batch open)" "$("$kathikon" batch open)")
for action in show close wait delete; do
  expect_json "input.id == \"${batches[1]}\"" batch "$action" "${batches[@]}"
done
passed 'commands take several ids'

original=$("$kathikon" enqueue charge --queue payments --args '{"order":"7"}' --priority 3 --max-attempts 1 --lease 1h --tag a --tag b \
  --meta note --group tenant --group-ordered --unique order-7 --after "$first" --batch "$("$kathikon" batch open)" --expires-in 1d)
run 1 rerun "$original" --args '{"order":7}'
expect_text err "kathikon cancel $original"
run 0 work --queue payments --max-jobs 1 --exec "'$kathikon' checkpoint \$KATHIKON_JOB_ID --save - && exit 1"
expect_json '.jobs | length == 1' dead --task charge
expect_json '.jobs == []' dead --task other
expect_json '.tasks | length == 1' tasks --task charge
run 2 rerun "$original" "$first" --args '{}'
run 0 rerun "$original" --args '{"order":7}'
copy=$(cat out)
expect_text err "kathikon delete $original"
for omitted in 'unique key' batch dependencies expiry checkpoint; do
  expect_text err "leaves out the original job's $omitted"
done
kept='[.worker, .queue, .priority, .max_attempts, .lease_ms, .tags, .meta, .group, .group_ordered]'
expect_json "$kept == (input | $kept)" show "$original" "$copy"
expect_json '.args == "{\"order\":7}" and ([.unique_key, .batch, .after, .expires_at_ms, .checkpoint] | any | not)' show "$copy"
printf '{"order":7}' >corrected
expect_json ".id == \"$copy\" and .rerun_of == \"$original\"" rerun "$original" --args-file corrected --id "$copy"
expect_json '.counts | .available == 1 and .discarded == 1' queues show payments
run 2 rerun "$first" --args ''
run 0 rerun "$first" --args-file /dev/null
expect_messages 0
expect_json '.args == ""' show "$(cat out)"
passed 'a job runs again with corrected arguments'

env "$mark=1" "$kathikon" work --queue video --queue audio --exec true 2>worker.log &
within 20 has_json 'any(.workers[]; .queues == ["audio", "video"])' workers || fail "wrong queues: $(cat out)"
contains worker.log 'more than once' && fail 'work warns about its repeatable --queue'
run 0 enqueue task --queue pooled
quietly curl -sSf --json '{"queues":["pooled"]}' "http://${node_http[node]}/v1/jobs/claim"
run 0 workers --queues
expect_text out ' audio,video'
matches ' http .* pooled$' <out || fail "the HTTP workers have no queue: $(cat out)"
run 0 workers
matches -E '^SESSION +NAME +HOST +PID +JOBS +SINCE +WISH$' <out || fail "the piped table has changed: $(cat out)"
passed 'workers are listed with their queues'

while IFS='|' read -r command pattern; do
  on_terminal "$command"
  matches -E "$pattern" <screen || fail "$command does not show $pattern: $(cat screen)"
  [ "$(LC_ALL=C.UTF-8 wc -L <screen)" -le 80 ] || fail "$command is too wide: $(cat screen)"
done <<'END'
jobs --queue payments|charge .*(now|ago) +\{"order":7\}
dead|TASK
workers|audio,video
queues|^payments
batch|JOBS
cron|NEXT RUN
cluster|LOG INDEX
stats|^memory +[0-9]+\.[0-9] [KM]iB
--help|^everyday commands:
work --help|^  --exec
END
passed 'tables and the help fit a terminal'

# Each command prints more than a pipe holds, so it cannot finish before the node stops.
start_node brief
cancelled=$("$kathikon" enqueue task) waiting=$("$kathikon" enqueue task) batch=$("$kathikon" batch open)
run 0 cancel "$cancelled"
commands=("cancel:$cancelled" "change --now:$waiting" "move --to default:$waiting" "batch close:$batch" "show:$waiting")
for i in "${!commands[@]}"; do
  # shellcheck disable=SC2046,SC2086 # The command and the ids are lists of words.
  exec {pipe}< <("$kathikon" --timeout $((3 * factor))s ${commands[i]%:*} $(yes "${commands[i]#*:}" | head -n 4000) 2>"err$i" || printf '\n%s' $?)
  read -ru "$pipe" || fail "${commands[i]} printed nothing"
  pipes[i]=$pipe
done
stop_node brief
for i in "${!pipes[@]}"; do
  tail -n 1 <&"${pipes[i]}" >"code$i" &
  readers[i]=$!
done
wait "${readers[@]}"
[ "$(cat code?)" = 55554 ] || fail "the exit codes are $(cat code?): $(cat err?)"
passed 'a command that loses the cluster after a change does not exit with 4'
