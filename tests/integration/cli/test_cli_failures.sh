#!/usr/bin/env bash
# Tests how the CLI explains failed jobs, and that its suggestions work or name the missing permission.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH NO_COLOR=1
start_node node
quietly kathikon stats
url=http://${node_http[node]}

exits() { # CODE TEXT ARGUMENT...
  local code=0
  kathikon --yes "${@:3}" &>out || code=$?
  [ "$code" = "$1" ] || fail "${*:3} exited with $code: $(cat out)"
  expect_text out "$2"
}
lacks() { ! contains out "$1" || fail "unexpected '$1': $(cat out)"; }
on_terminal() { unless_hung script -qec "stty cols $1; kathikon ${*:2}" /dev/null </dev/null | tr -d '\r' >out; }
claim() { curl -sSf --json "{\"queues\": [\"$1\"], \"count\": 100, \"lease_ms\": 3600000}" "$url/v1/jobs/claim" >claimed || fail 'claim'; }
fail_all() { # QUEUE JQ_FIELDS
  claim "$1"
  quietly curl -sSf --json "$(jq "{jobs: [.jobs[] | {id, token, $2}]}" claimed)" "$url/v1/jobs/fail"
}
sqs() { quietly curl -sSf -H 'Content-Type: application/x-amz-json-1.0' -H "X-Amz-Target: AmazonSQS.$1" -d "$(jq -n "$2")" "$url/"; }
send() { sqs SendMessage "{QueueUrl: \"$url/000000000000/apps\", MessageBody: ({padding: (\"x\" * 300)} + $1)}"; }

sqs CreateQueue '{QueueName: "apps"}'
send '{body: "", properties: {}, headers: {task: "celery", argsrepr: "(7, 8)"}} | tojson | @base64'
quietly kathikon enqueue plain --queue apps --args short
send '{displayName: "laravel", job: "call", data: {order: 9}} | tojson'
quietly kathikon enqueue rails --queue apps --args "$(jq -nc '{job_class: "Mail", locale: ("€" * 99), arguments: ["welcome", 1]}')"
claim apps
for command in search running 'jobs --queue apps --state executing'; do
  on_terminal 200 "$command"
  for row in 'celery .* (7, 8)' 'plain .* short' 'laravel .* {"order":9}' 'rails .* \["welcome", 1]'; do
    matches "$row" <out || fail "$command does not show $row: $(cat out)"
  done
done
quietly kathikon enqueue ActionMailer::MailDeliveryJob --queue mailers \
  --args '{"job_class":"ActionMailer::MailDeliveryJob","arguments":["UserMailer","invoice","deliver_now",{"args":[7]}]}'
on_terminal 80 search --queue mailers
expect_text out 'invoice [7'
exits 0 '{"job_class":"Mail"' search
passed "only a terminal shows the arguments inside a framework's envelope"

job=$(kathikon enqueue trace --queue traces)
fail_all traces 'retry_in_ms: 0, reason: "earlier\nerror"'
fail_all traces 'permanent: true, reason: ("failed\r\n" + "\u001b" * 4000 + "frame\ncause\n")'
on_terminal 80 show "$job"
for line in 'attempt 1: earlier\\nerror$' 'attempt 2: failed$' '\\x1bframe$' '^ *cause$'; do
  matches "$line" <out || fail "show does not print $line: $(cat out)"
done
exits 0 'failed\r\n\x1b' show "$job"
lacks frame
passed 'only a terminal shows the latest error in full'

jq -nc '{worker: "row", queue: "rows", args: ("exit code 1", "exit code 137", "KeyError: 17", "KeyError: 18", "KeyError: email", "order 7",
  "HTTP/1.1 503", "HTTP/2 503", "1 2", "\u001b[31mred\tline", "--- FAIL: import", "", "long\t" * 90)}' >jobs.jsonl
quietly kathikon enqueue --jsonl jobs.jsonl
fail_all rows 'reason: .args, retry_in_ms: 3600000, permanent: (.args != "KeyError: 18")'
on_terminal 80 errors --queue rows
sed -E '1d; s/ row +(now|[0-9]+. ago)//' out >rows
kathikon errors --task row --json | jq -r '.errors[] | select(.error != "") | "\(.count) \(.error)"' >>rows
[ "$(wc -l <rows)" = 21 ] || fail "wrong rows: $(cat rows)"
while read -r count error; do
  exits 0 "would retry $count job" retry --task row --same-error "$error" --dry-run
done <rows
exits 0 'would retry 2 jobs' retry --error 'exit code 1' --dry-run
exits 2 'looks like a flag' delete --same-error --dry-run
exits 2 '--state must be' delete --state all
passed 'each row of errors selects exactly its jobs'

quietly kathikon queues set pay --dead-letter-queue pay-dead --dead-letter-after 1
job=$(kathikon enqueue refund --queue pay --args "$(seq -s , 2000)")
quietly kathikon enqueue refund --queue pay
fail_all pay 'reason: "declined"'
exits 0 cancelled cancel "$job"
exits 0 '--to pay,' rerun "$job"
exits 0 "dead-letter queue 'pay-dead'" rerun "$job" --args 1
copy=$(grep -xE '[0-9a-f]{32}' out)
exits 0 cancelled cancel "$copy"
exits 0 "dead-letter queue 'pay-dead'" rerun "$copy"
exits 0 rerun_of rerun "$job" "$copy" --queue fixed --json
lacks dead-letter
exits 0 rerun_of rerun "$job" --args 2 --queue fixed --json
# shellcheck disable=SC2016 # The worker's shell expands the command.
quietly kathikon work --queue fixed --concurrency 1 --max-jobs 3 --exec 'printf "%s " "$(cat)" >>copies'
[ "$(cat copies)" = "$(seq -s , 2000) 1 2 " ] || fail "the copies had the arguments $(cat copies)"
passed 'rerun takes a queue, and says if a copy is in a dead-letter queue'

quietly kathikon enqueue flaky --queue flaky
fail_all flaky 'retry_in_ms: 0, reason: "recovered"'
quietly kathikon work --queue flaky --max-jobs 1 --exec true
suggests_redrive() { # A new leader gives the workers some time to appear.
  kathikon status >out && grep -q 'kathikon queues redrive pay-dead ' out
}
within 30 suggests_redrive || fail "status suggests no redrive: $(cat out)"
read -ra errors < <(sed -n 's/.*See kathikon \(errors.*\) for details.*/\1/p' out)
exits 0 recovered "${errors[@]}"

quietly kathikon user set anonymous cluster
token=$(kathikon user set team 'monitor:*' 2>out)
as_team() { # PERMISSIONS CODE TEXT ARGUMENT...
  local permissions
  read -ra permissions <<<"$1"
  quietly kathikon --yes user set team "${permissions[@]}"
  KATHIKON_TOKEN=$token exits "${@:2}"
}
as_team 'monitor:*' 1 "operate or inspect permission on '*'" "${errors[@]}"
as_team 'monitor:pay* inspect:mail' 0 "operate or inspect permission on 'pay*'" "${errors[@]}"
as_team 'monitor:* inspect:mail' 1 "operate or inspect permission on 'pay'" errors --queue pay
for verb in operate inspect manage; do
  as_team "monitor:pay $verb:pay*" 0 declined "${errors[@]}"
  lacks permission
done
for permissions in 'monitor:*' 'operate:*' 'inspect:*'; do
  as_team "$permissions" 1 "manage permission on 'pay-dead'" queues redrive pay-dead
  lacks inspect
done
as_team 'inspect,enqueue:* manage:mail' 0 "manage permission on 'pay-dead'" queues redrive pay-dead
as_team manage:pay-dead 1 "may not enqueue to queue 'pay'" queues redrive pay-dead
as_team 'manage:pay-dead enqueue:pay' 0 '1 moved' queues redrive pay-dead
as_team inspect:pay 1 'the inspect permission on all queues' cluster dump
as_team 'operate:*' 0 '--to pay,' rerun "$job"
as_team 'operate,enqueue:*' 1 'inspect permission' rerun "$job" --queue pay
passed 'the suggestions of status find the jobs, or name the missing permission'

quietly kathikon enqueue shared --queue rows --group g
quietly kathikon enqueue shared --queue mail
for command in 'cancel --queue rows' 'retry --queue rows'; do
  read -ra words <<<"$command"
  for permissions in 'inspect:* manage:mail' 'monitor:*'; do
    as_team "$permissions" 1 "the operate or manage permission on 'rows'" "${words[@]}"
    lacks meantime
  done
done
for command in 'delete --queue rows' 'move --queue rows --to mail'; do
  read -ra words <<<"$command"
  as_team 'operate:* manage,enqueue:mail' 1 "the manage permission on 'rows'" "${words[@]}"
done
as_team 'inspect:* manage:mail' 0 "permission on 'rows'" cancel --queue rows --dry-run
as_team 'inspect:* manage:mail' 0 "the operate or manage permission on 'rows'" group cancel rows g
as_team 'operate:* manage,enqueue:mail' 0 "the manage permission on 'rows'" group move rows g mail
as_team 'inspect:* manage:mail' 0 '0 cancelled' group cancel rows empty
as_team 'inspect:* manage:mail' 0 "permission on 'rows'" cancel --task shared
expect_text out '1 cancelled'
as_team 'operate:r*' 0 '1 cancelled' group cancel rows g
lacks permission
passed 'a bulk action names the missing permission, and fails if --queue names that queue'
