#!/usr/bin/env bash
# Tests that a relay delivers a queue's other jobs while the cluster rejects new timed keys.
# shellcheck disable=SC2119 # functions whose arguments may be missing
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1

has() { "$kathikon" show "$(printf '%032x' "$1")" >/dev/null 2>&1; }
timed='"unique_until":"1d","unique_key"'
ordered='"group":"g","group_ordered":true'

# Prints the number, queue and options of each job. The rejected jobs fill more than one round.
jobs_from() {
  local n
  for ((n = $1 + 100; n < $1 + 1300; n++)); do echo "$n mail $timed:\"$n\""; done
  echo "$(($1 + 1300)) line $timed:\"$n\",$ordered"
  echo "$(($1 + 1301)) other $ordered"
  for ((n = $1 + 1302; n < $1 + 2400; n++)); do echo "$n line $timed:\"$n\""; done
  echo "$(($1 + 2401)) line $ordered"
  echo "$(($1 + 2402)) mail \"unique_key\":\"untimed-$1\",\"unique_until\":\"done\""
  echo "$(($1 + 2403)) mail \"max_attempts\":3"
}

start_node node --state_max 16M
postgres_make
postgres_start
postgres_database
seq 20000 | jq -c '{worker: "w", queue: "keys", args: ("x" * 400), unique_key: tostring, unique_until: "1d"}' |
  "$kathikon" enqueue --jsonl - >/dev/null 2>said
expect_text said 'timed unique keys fill their share'

quietly "$kathikon" relay --spool spool --exit-when-idle 1ms
jobs_from 10000 | while read -r n queue options; do
  printf '{"id":"%032x","worker":"spooled","queue":"%s",%s}\n' "$n" "$queue" "$options" >"spool/$n.jobs"
done
jobs_from 20000 | while read -r n queue options; do
  printf '%032x\tinserted\t%s\t{%s}\n' "$n" "$queue" "$options"
done | "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 -c 'COPY kathikon_outbox (id, worker, queue, options) FROM STDIN' || fail COPY
env "$mark=1" "$kathikon" relay --spool spool --exit-when-idle 100ms 2>spool.log &
spool_relay=$!
env "$mark=1" "$kathikon" relay --from '' --exit-when-idle 100ms 2>outbox.log &
outbox_relay=$!
for first in 10000 20000; do
  within 30 has $((first + 2403)) || fail "a rejected key delays job $((first + 2403)): $(cat spool.log outbox.log)"
  has $((first + 2402)) || fail 'a rejected key delays a job whose key is not timed'
  within 30 has $((first + 1301)) || fail 'a rejected ordered job delays the ordered jobs of another queue'
  has $((first + 2401)) && fail 'a job has overtaken the rejected job of its ordered group'
done
passed 'rejected keys delay only jobs with timed keys, and the queues of ordered ones'

quietly "$kathikon" purge keys --state available --yes
wait "$spool_relay" "$outbox_relay" || fail "a relay has failed: $(cat spool.log outbox.log)"
expect_text spool.log 'new=2303 known=0 duplicate=0 refused=0'
expect_text outbox.log 'new=2303 known=0 duplicate=0 refused=0'
passed 'the held jobs arrive once there is capacity'
postgres_stop
