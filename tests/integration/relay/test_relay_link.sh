#!/usr/bin/env bash
# Tests the relay and the CLI's other uploads on a narrow link, and the relay's order under faults in a SERIALIZABLE database.
# shellcheck source=tests/integration/shell/link.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/link.sh"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1

link_make 256kbit
start_node node --listen_client 0.0.0.0:7600 --insecure yes
postgres_make "default_transaction_isolation = serializable"
postgres_start
postgres_database
remote_cli=("${remotely[@]}" "$kathikon" --nodes "$link_address:7600")

relays=()
relay_start() { # INDEX
  "${remote_cli[@]}" --timeout 20s relay --from '' 2>>relay.log &
  relays[$1]=$!
}
is_empty() {
  [ "$(sql 'SELECT count(*) FROM kathikon_outbox')" = 0 ]
}

# ---- One job that needs longer than both the lock's and the request's timeout ----

relay_start 0
relay_start 1
quietly "$postgres_bin/psql" -X -v ON_ERROR_STOP=1 <<<"INSERT INTO kathikon_outbox (worker, args) VALUES ('large', '$(noise 786432 1)')"
within 60 is_empty || fail "a job of 1 MiB does not arrive: $(cat relay.log)"
[ "$("$kathikon" --json stats | jq .enqueued)" = 1 ] || fail "the job is missing: $(cat relay.log)"
! grep -e _away -e idle-in-transaction relay.log postgres.log || fail 'the relay lost its lock or its request'
[ "$(link_bytes)" -lt 1500000 ] || fail "the job took $(link_bytes) bytes"
passed 'a slow upload keeps its lock, and crosses the link once'

# ---- Order ----

# post QUEUE FIRST LAST: prints the SQL that enqueues numbered jobs of an ordered group.
post() {
  echo "SELECT count(kathikon_enqueue('post', jsonb_build_array(n, '$(noise 600 2)'), '$1',
    options => '{\"group\": \"a\", \"group_ordered\": true}')) FROM generate_series($2, $3) AS n;"
}
has_sent() { # BYTES
  [ "$(link_bytes)" -ge "$1" ] || is_empty
}
scans_after() { # SEQUENCE_NUMBER
  [ "$(sql "SELECT count(*) FROM pg_stat_activity WHERE substring(query FROM 'seq > ([0-9]+)')::bigint >= $1")" -gt 0 ]
}
# Waits until the relay's watermark has passed all rows so far.
watermark_advance() {
  within 60 scans_after "$(sql "INSERT INTO kathikon_outbox (worker) VALUES ('short') RETURNING seq")" || fail 'the watermark is stuck'
}
is_open() {
  [ "$(sql "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'long' AND state = 'idle in transaction'
    AND backend_xid IS NOT NULL")" = 1 ]
}

link_rate 1mbit
exec {session}> >(env "$mark=1" PGAPPNAME=long "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 >/dev/null)
watermark_advance
echo "BEGIN; $(post long 1 100)" >&"$session"
within 30 is_open || fail 'the transaction does not start'
watermark_advance
echo "$(post long 101 150) COMMIT; $(post long 151 200)" >&"$session"
exec {session}>&-
has_arrived() { # QUEUE COUNT
  [ "$("$kathikon" --json queues show "$1" 2>/dev/null | jq '.counts.available + .counts.scheduled')" = "$2" ]
}
within 60 has_arrived long 200 || fail "jobs are missing: $(cat relay.log)"

quietly sql "$(post faults 1 800)"
for victim in 0 1 node; do
  within 60 has_sent $(($(link_bytes) + 100000)) || fail "the backlog does not drain: $(cat relay.log)"
  if [ "$victim" = node ]; then
    stop_node node KILL
    start_node node --listen_client 0.0.0.0:7600 --insecure yes
  else
    kill -KILL "${relays[victim]}"
    wait "${relays[victim]}" 2>/dev/null
    relay_start "$victim"
  fi
done
# The new primary has lagged, so it still has delivered rows, and it reuses the sequence numbers of the rows that it lacks.
quietly "$postgres_bin/pg_basebackup" -D replica --checkpoint fast --no-sync
quietly sql "SELECT count(kathikon_enqueue('lost')) FROM generate_series(1, 100)"
within 60 has_sent $(($(link_bytes) + 100000)) || fail "the backlog does not drain: $(cat relay.log)"
postgres_kill
chown -R --reference "$pg" replica
mv "$pg" lost-primary
mv replica "$pg"
postgres_start
quietly sql "$(post faults 801 900)"
within 60 is_empty || fail "rows are left: $(cat relay.log)"
for expected in long:200 faults:900; do
  "$kathikon" cluster dump 2>/dev/null | jq -r "select(.queue == \"${expected%:*}\" and .worker) | \"\(.id) \(.args)\"" >stored
  "$kathikon" --json events --queue "${expected%:*}" | jq -r 'select(.event == "enqueued") | .job' |
    awk -F '[][ ,]+' 'NR == FNR { number[$1] = $2; next } { print number[$1] }' stored - >order
  seq "${expected#*:}" | cmp -s - order || fail "the jobs of $expected arrived in the order $(xargs <order)"
done
kill "${relays[@]}"
postgres_stop
passed 'each job arrives once and in order, despite a long transaction, kills and a failover'

# ---- The CLI's other uploads ----

# A busy machine can use up the timeout before the upload starts, so the command is repeated.
names_cause() {
  ! "${remote_cli[@]}" --timeout 1s "$@" &>out && contains out 'the link may be too slow: raise the timeout (--timeout'
}
expect_remedy() {
  within 30 names_cause "$@" || fail "$*: $(cat out)"
  quietly "${remote_cli[@]}" --timeout 10m "$@"
}
link_rate 2mbit
printf '{"id":"%032d","worker":"w","queue":"lines","args":"%s"}\n' 1 "$(noise 450000 3)" >lines
expect_remedy enqueue --jsonl lines
"$kathikon" cluster dump 2>/dev/null | jq -c 'select(.worker == null or .queue == "lines")' >dump.jsonl
expect_remedy cluster load dump.jsonl
passed 'enqueue --jsonl and cluster load name a slow link, and finish with a longer timeout'
