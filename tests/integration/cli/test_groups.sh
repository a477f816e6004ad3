#!/usr/bin/env bash
# Tests groups, expiry and checkpoints in the CLI, the spool and dumps.
# shellcheck disable=SC2016 # The jobs' commands expand their variables themselves.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
start_node node

rejected() { # CODE MESSAGE COMMAND...
  kathikon "${@:3}" >/dev/null 2>said </dev/null
  [ $? -eq "$1" ] || fail "${*:3}: the exit code is not $1"
  expect_text said "$2"
}

prints() { # EXPECTED FILTER COMMAND...
  local printed
  printed=$(kathikon --json "${@:3}" | jq -c "$2")
  [ "$printed" = "$1" ] || fail "${*:3} prints $printed instead of $1"
}

work() { # QUEUE JOBS COMMAND
  unless_hung kathikon work --queue "$1" --max-jobs "$2" --concurrency 4 --exec "$3" 2>>log
}

# ---- Flags and lines ----
rejected 2 '--group' enqueue w --group-limit 2
rejected 2 '--group-ordered' enqueue w --group a --group-limit 2 --group-ordered
rejected 2 'N/DURATION' enqueue w --group a --group-rate 100
rejected 2 '1 to 128 bytes' enqueue w --group "$(printf %0129d 1)"
rejected 2 '--then' batch open --group a
id=$(kathikon enqueue w --group 'shop é' --group-limit 2 --group-rate 100/1m --expires-in 1h) || fail 'enqueue'
prints '["shop é",2,100,60000,3600000]' \
  '[.group, .group_limit, .group_rate_count, .group_rate_period_ms, .expires_at_ms - .inserted_at_ms]' show "$id"
kathikon cron set yearly @yearly --worker w --queue later --group a --group-ordered --expires-in 1h >/dev/null || fail 'cron set'
prints '["a",true,3600000]' '[.group, .group_ordered, .expires_in_ms]' cron show yearly
echo '{"worker":"w","queue":"members","group":"m"}' | kathikon batch enqueue - --then w --queue members --group c >/dev/null 2>&1
work members 2 'echo "$KATHIKON_GROUP" >>members'
[ "$(xargs <members)" = 'm c' ] || fail "the member and the callback job had the groups $(xargs <members)"
passed 'jobs, schedules and batches have a group and an expiry'

# ---- Order, and why a job waits ----
kathikon queues set ledger --backoff fixed --backoff-base 1h --backoff-cap 1h >/dev/null
mapfile -t ids < <(printf '{"worker":"w","group":"a","args":%d}\n' 1 2 3 | kathikon enqueue --jsonl - --queue ledger --group-ordered 2>>log)
work ledger 1 'echo "step 1" | kathikon checkpoint "$KATHIKON_JOB_ID" --save - && exit 1'
prints "[\"a\",2,\"order\",\"${ids[0]}\"]" '.groups[] | [.group, .waiting, .blocked_by, .first_job]' groups ledger
kathikon groups ledger | matches -E "^a +2 +0 +order +ordered +${ids[0]}" || fail "$(kathikon groups ledger)"
kathikon show "${ids[2]}" | matches "waits for *job ${ids[0]}" || fail "$(kathikon show "${ids[2]}")"
rejected 2 'KATHIKON_TOKEN' checkpoint "${ids[0]}" --save -
KATHIKON_JOB_ID=${ids[0]} KATHIKON_TOKEN=999 rejected 1 'lease token' checkpoint "${ids[0]}" --save -
passed 'a failed job blocks its ordered group, and the CLI says so'

printf '{"worker":"w","group":"%s"}\n' a b c b c b | kathikon enqueue --jsonl - --queue flood >flood.ids 2>>log
prints '[true,"b",3,"c",2]' '[.whole, (.groups[] | .group, .waiting)]' groups flood --largest --limit 2
prints '"no_worker"' .waiting.cause show "$(head -1 flood.ids)"
kathikon jobs --queue flood --tag order-4711 2>&1 | matches "searched only the available jobs of the queue 'flood'" || fail 'jobs --tag'
{ kathikon jobs --state discarded 2>&1 || :; } | matches "searched only the discarded jobs of the queue 'default'" || fail 'no jobs'
kathikon queues purge flood --state available --yes >/dev/null 2>>log
passed 'the CLI ranks groups, names a missing worker, and says what a filter has searched'

# ---- A dump keeps the order and the checkpoint ----
kathikon cluster dump >jobs.jsonl 2>>log || fail 'dump'
start_node other
kathikon cluster load --without-batches jobs.jsonl >/dev/null 2>said || fail "$(cat said)"
prints '"order"' '.blocked_by' show "${ids[1]}"
prints 3600000 '.expires_at_ms - .inserted_at_ms' show "$id"
prints '"a"' .group cron show yearly
kathikon retry "${ids[0]}" >/dev/null
work ledger 3 'echo "$(cat) $(kathikon checkpoint "$KATHIKON_JOB_ID")" >>ran'
[ "$(xargs <ran)" = '1 step 1 2 3' ] || fail "the jobs ran as $(xargs <ran)"
passed 'a dump keeps groups, their order, expiry and checkpoints'

# ---- A load without the permission to import names what it loses ----
start_node third
kathikon user set admin cluster >admin.token 2>>log || fail 'user set admin'
kathikon --token-file admin.token --yes user set anonymous 'enqueue,claim,inspect,manage:*' >/dev/null 2>>log || fail 'user set anonymous'
kathikon cluster load --without-batches jobs.jsonl >/dev/null 2>said || fail "$(cat said)"
expect_text said "job ${ids[0]} was loaded without its checkpoint"
expect_text said "job ${ids[0]} has already started, but later jobs of its ordered group can now overtake it"
[ "$(grep -c '^kathikon: job ' said)" = 2 ] || fail "the load warns about other jobs: $(cat said)"
prints '["a",true]' '[.group, .group_ordered]' show "${ids[1]}"
prints "$(jq "select(.id == \"$id\") | .expires_at_ms" jobs.jsonl)" .expires_at_ms show "$id"
passed 'a load without the cluster permission keeps groups and expiry, and warns about the rest'

# ---- Empty groups fill more than a page ----
jq -nc 'range(20001) | {worker: "w", queue: "daily", group: tostring}' | kathikon enqueue --jsonl - --group-rate 1/1d >/dev/null 2>&1
jobs_url=http://${node_http[third]}/v1/jobs
for _ in {1..20}; do
  curl -sSf --json '{"queues": ["daily"], "count": 1000}' "$jobs_url/claim" | jq -c '{jobs: .jobs | map({id, token})}' |
    curl -sSf --json @- "$jobs_url/complete" >/dev/null || fail 'claim and complete'
done
prints '["20000"]' '.groups | map(.group)' groups daily
kathikon --yes queues purge daily --state completed >/dev/null 2>&1 || fail 'purge'
passed 'groups that have only a token bucket do not hide the others'

# ---- One group's jobs ----
seq 600 | jq -c '{worker: "w", queue: "bulk", args: ., group: (if . % 2 == 0 then "even" else "odd" end)}' |
  kathikon enqueue --jsonl - >/dev/null 2>&1
kathikon enqueue w --queue bulk --group odd --in 1h >/dev/null
prints '[300,["even"]]' '.jobs | [length, (map(.group) | unique)]' jobs --queue bulk --group even --limit 1000
rejected 1 'group must be' --yes group cancel bulk ''
prints 301 .cancelled --yes group cancel bulk odd
prints 300 .moved --yes group move bulk even slow
prints true '.jobs | map(.seq) | . == sort and length == 300' jobs --queue slow --limit 1000
for group in x y; do kathikon enqueue w --queue dead --group "$group" --max-attempts 1 >/dev/null; done
work dead 2 false
prints 1 '.jobs | length' dead list --group x
prints 1 .retried --yes dead retry --group y
prints '["y"]' '.jobs | map(.group)' jobs --queue dead
passed 'lists and bulk actions select one group'

# ---- A move keeps the order ----
mapfile -t entries < <(for entry in 1 2 3; do kathikon enqueue w --queue moving --group a --group-ordered --tag "$entry"; done)
rejected 1 'with kathikon queues pause moving' --yes group move moving a moved
work moving 1 'kathikon queues pause moving; kathikon --yes group move moving a moved 2>running; echo "exit code $?" >>running'
expect_text running 'could overtake it'
expect_text running 'exit code 1'
rejected 1 'must move or finish first' --yes move --queue moving --tag 3 --to moved
rejected 1 'must move or finish first' change "${entries[2]}" --queue moved
prints 2 .moved --yes group move moving a moved
passed 'no move overtakes a job of its group, and each command reports the rejection'

# ---- Throttles ----
for _ in 1 2; do kathikon enqueue w --queue throttled --group 'shop/7' >/dev/null; done
work throttled 1 'exec kathikon snooze 1h --throttle group'
prints '"rate"' '.groups[0].blocked_by' groups throttled
prints true .resumed group resume throttled 'shop/7'
prints null '.groups[0].blocked_by' groups throttled
rejected 3 'no queue has that name' group resume unknown a
rejected 1 'group must be' group resume throttled ''
passed 'group resume ends a throttle'

# ---- A redrive keeps the order ----
kathikon queues set refunds --dead-letter-queue refunds-dead --dead-letter-after 1 >/dev/null
kathikon queues set refunds-dead --backoff fixed --backoff-base 1h --backoff-cap 1h >/dev/null
printf '{"worker":"w","group":"a","args":%d}\n' 1 2 3 | kathikon enqueue --jsonl - --queue refunds --group-ordered >/dev/null 2>&1
work refunds 3 false
work refunds-dead 1 false
prints 3 .moved queues redrive refunds-dead
work refunds 2 'echo "$(cat)" >>refunded'
[ "$(xargs <refunded)" = '1 2' ] || fail "after the redrive, the first jobs were $(xargs <refunded)"
passed 'a job that failed in the dead-letter queue is not overtaken after a redrive'

# ---- A dump keeps the order while producers run ----
# The first queue's jobs fill the pipe, so the dump stalls before it lists the second queue.
seq 4 | jq -c '{worker: "w", queue: "a-large", args: ("x" * 60000)}' | kathikon enqueue --jsonl - >/dev/null 2>&1
enqueue_live() { kathikon enqueue w --queue z-live --group a --group-ordered --args "$1" >/dev/null; }
enqueue_live 1
kathikon cluster dump 2>>log | {
  sed -u -n '/"kind":"job".*"queue":"a-large"/q'
  enqueue_live 2
  cat
} >live.jsonl
order=$(jq -r 'select(.queue == "z-live") | .args' live.jsonl | uniq | xargs)
[ "$order" = '1 2' ] || fail "the dump lists the ordered jobs as $order"
passed 'a job that is enqueued during a dump follows the earlier jobs of its group'

# ---- A dump succeeds while jobs expire ----
kathikon cluster dump 2>said | {
  sed -u -n '/"kind":"job".*"queue":"a-large"/q'
  unless_hung kathikon wait "$(kathikon enqueue w --queue z-late --expires-in 50ms)" >/dev/null 2>&1
  cat
} >late.jsonl
[ "${PIPESTATUS[0]}" -eq 0 ] || fail "the dump failed: $(cat said)"
state=$(jq -r 'select(.queue == "z-late") | .state' late.jsonl | tail -n 1)
[ "$state" = cancelled ] || fail "the dump lists the expired job as $state"
passed 'a job that expires during a dump does not make the dump fail'

# ---- A spooled job expires counted from its enqueue call ----
mkdir spool
pick_port
spooled=$(kathikon --nodes "127.0.0.1:$port" --timeout 100ms enqueue w --queue otp --group a --expires-in 5m --spool spool 2>>log)
mv spool/*.jobs "spool/$(($(date +%s) - 600))000-0.jobs"
unless_hung kathikon relay --spool spool --exit-when-idle 100ms 2>>log || fail 'relay'
unless_hung kathikon wait "$spooled" >/dev/null 2>&1
prints '["a","cancelled","expired"]' '[.group, .state, .history[-1].event]' show "$spooled"
passed 'a job that expired in the spool never starts'

# ---- A command throttles its queue or its group ----
rejected 2 'KATHIKON_TOKEN' snooze 1s
rejected 2 'queue or group' snooze 1s --throttle task
rejected 2 '--url' work --exec true --throttle queue
snoozed=$(kathikon enqueue w --queue api --group a)
for group in a b b; do kathikon enqueue w --queue api --group "$group" >/dev/null; done
work_alone() { unless_hung kathikon work --queue api --max-jobs 1 --exec "$1" 2>>log; }
work_alone 'exec kathikon snooze 1h --throttle group --reason "HTTP 429"'
prints '["retryable",0,"The job was snoozed: HTTP 429"]' '[.state, .attempts, .waiting.message]' show "$snoozed"
prints '[["a","rate"],["b",null]]' '[.groups[] | [.group, .blocked_by]]' groups api
work_alone 'exec kathikon snooze 1h --throttle queue'
held=$(kathikon enqueue w --queue api)
kathikon queues set api --rate 100/1m >/dev/null
prints '"throttled"' .waiting.cause show "$held"
kathikon show "$held" | matches 'The queue is throttled for another' || fail 'show does not explain the throttle'
kathikon queues resume api >/dev/null
work_alone 'echo "$KATHIKON_GROUP" >resumed'
expect_text resumed b
passed 'a snooze throttles its group or queue, and only a resume ends that early'
