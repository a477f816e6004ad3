#!/usr/bin/env bash
# Tests that `kathikon relay` turns committed PostgreSQL rows into jobs. All cases share one server and one node.
# test_relay_killed.sh covers crashes.
# shellcheck disable=SC2119 # functions whose arguments may be missing
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$root" || exit 1

pick_port && front=$port
start_node node
postgres_make
postgres_start
postgres_database
"$kathikon" stats >/dev/null || fail 'the node does not answer'

# relay_start NAME [OPTION...]: in the background, its words in the file NAME. Sets relay. With `patience` it waits so long for
# the cluster.
relay_start() {
  local name=$1
  shift
  env "$mark=1" PGAPPNAME="kathikon-$name" "$kathikon" --timeout "${patience:-1s}" relay --from "$database" "$@" 2>"$scratch/$name" &
  relay=$!
}
relay_stop() { # PID...
  local pid
  kill -TERM "$@"
  for pid in "$@"; do wait "$pid" || fail "the relay ended with $? after SIGTERM"; done
}
# once: what is there is relayed, and the words are in the file said.
once() {
  "$kathikon" relay --from "$database" --exit-when-idle 100ms 2>"$scratch/said" || fail "relay: $(cat "$scratch/said")"
}
rows() {
  [ "$(sql "SELECT count(*) FROM kathikon_$1")" -eq "$2" ]
}
field() { # ID FILTER
  "$kathikon" --json show "$1" | jq -r "$2"
}
count() { # STATE
  "$kathikon" --json stats | jq ".counts.$1"
}

# ---- With the rights that it needs, and no others ----

"$kathikon" relay --schema | "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 2>/dev/null || fail 'the schema cannot be made again'
sql "CREATE ROLE shop LOGIN; CREATE ROLE relay LOGIN;
  GRANT INSERT ON kathikon_outbox TO shop;
  GRANT SELECT, DELETE ON kathikon_outbox TO relay; GRANT SELECT, INSERT ON kathikon_refused TO relay" || fail 'GRANT'
database="postgresql://relay@/app?host=$pg"
export PGUSER=shop
id=$(sql "BEGIN; SELECT kathikon_enqueue('order.ship', '{\"order\": 4711}'); COMMIT")
sql "BEGIN; SELECT kathikon_enqueue('order.ship', '{\"order\": 4712}'); ROLLBACK" >/dev/null
sql "SELECT kathikon_enqueue('order.ship', queue => 'no queue')" 2>"$scratch/out" && fail 'a row that can be no job is taken'
all=$(sql "SELECT kathikon_enqueue('a', '[1.50]', 'orders', 7, '2100-01-02 03:04:05.678+00', '{\"tags\": [\"eu\"], \"max_attempts\": 3}')")
export PGUSER=postgres
once
[ "$(field "$id" '"\(.worker) \(.args) \(.queue) \(.state)"')" = 'order.ship {"order": 4711} default available' ] ||
  fail "the job is $("$kathikon" show "$id")"
[ "$(field "$all" '"\(.args) \(.queue) \(.priority) \(.scheduled_at_ms) \(.tags[0]) \(.max_attempts)"')" = \
  '[1.50] orders 7 4102542245678 eu 3' ] || fail "the job is $("$kathikon" --json show "$all")"
[ "$("$kathikon" --json stats | jq .enqueued)" = 2 ] || fail 'a rolled back or refused row is a job'
rows outbox 0 || fail 'rows are left'
passed 'a job if and only if its transaction was committed, with the rights of ordinary users'

for function in pg_current_snapshot pg_snapshot_xmax pg_snapshot_xip pg_postmaster_start_time; do
  quietly sql "REVOKE EXECUTE ON FUNCTION $function FROM PUBLIC; SELECT kathikon_enqueue('order.ship', '{\"order\": 4711}', id => '$id')"
  relay_start hardened
  within 10 rows outbox 0 || fail "the relay needs $function: $(cat "$scratch/hardened")"
  relay_stop "$relay"
  quietly sql "GRANT EXECUTE ON FUNCTION $function TO PUBLIC"
done
passed 'the relay works in a database that hides its transactions and its start time'

# ---- A row with unique_replace does not replace a newer job ----

replacing() { # ARGS
  sql "SELECT kathikon_enqueue('sync', '$1', 'replacing', options => '{\"unique_key\": \"sync\", \"unique_replace\": true}')"
}
older=$(replacing 1)
sql "UPDATE kathikon_outbox SET created_at = created_at - interval '1 minute'"
newer=$("$kathikon" enqueue sync --queue replacing --unique sync --replace) || fail enqueue
once
[ "$(field "$older" .state) $(field "$newer" .state)" = 'cancelled available' ] || fail 'an older row replaced a newer job'
# A row replaces the job of an earlier row, although that job reached the cluster after both were inserted.
remind="SELECT kathikon_enqueue('remind', '1', 'replacing', options => '{\"unique_key\": \"remind\"}')"
first=$(sql "$remind")
twin=$(sql "$remind")
second=$(sql "SELECT kathikon_enqueue('remind', '2', 'replacing', options => '{\"unique_key\": \"remind\", \"unique_replace\": true}')")
once
[ "$(field "$first" .state) $(field "$second" .state)" = 'cancelled available' ] || fail 'a later row did not replace an earlier row'
! "$kathikon" show "$twin" >/dev/null 2>&1 || fail 'a duplicate without unique_replace was stored'
twin=$(sql "$remind")
once
after=$(sql "SELECT kathikon_enqueue('mail', queue => 'reminded', options => '{\"after\": [\"$twin\"]}')")
once
[ "$(field "$after" '"\(.state) \(.after[0])"')" = "scheduled ${second//-/}" ] ||
  fail "the dependent of a duplicate does not wait for the holder: $("$kathikon" show "$after")"
# A table of release 0.3.0 has the start of the transaction, which must not decide.
sql 'ALTER TABLE kathikon_outbox ALTER created_at SET DEFAULT now()'
last=$(replacing 2)
sql "UPDATE kathikon_outbox SET created_at = created_at - interval '1 minute'"
once
[ "$(field "$last" .state)" = available ] || fail 'a row from a long transaction was dropped'
"$kathikon" relay --schema | "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 2>/dev/null || fail 'the schema cannot be updated'
[ "$(sql "SELECT count(*) FROM pg_attrdef WHERE pg_get_expr(adbin, adrelid) = 'clock_timestamp()'")" = 1 ] || fail 'the old default remains'
"$kathikon" cancel "$last" >/dev/null || fail cancel
passed 'an older row does not replace a newer job'

# ---- Groups and expiry ----

grouped() { # OPTIONS
  sql "SELECT kathikon_enqueue('post', queue => 'grouped', options => '{\"group\": \"a\", $1}')"
}
late=$(grouped '"group_ordered": true, "expires_in_ms": 60000')
sql "UPDATE kathikon_outbox SET created_at = created_at - interval '2 minutes'"
limited=$(grouped '"group_limit": 2, "group_rate_count": 5, "group_rate_period_ms": 1000, "expires_at_ms": 4102542245678')
once
unless_hung "$kathikon" wait "$late" >/dev/null
[ "$(field "$late" '"\(.group) \(.group_ordered) \(.history[-1].event)"')" = 'a true expired' ] || fail "the job is $("$kathikon" show "$late")"
[ "$(field "$limited" '"\(.group) \(.group_limit) \(.group_rate_count) \(.group_rate_period_ms) \(.expires_at_ms)"')" = \
  'a 2 5 1000 4102542245678' ] || fail "the job is $("$kathikon" show "$limited")"
"$kathikon" cancel "$limited" >/dev/null || fail cancel
passed 'a row keeps its group, and its expiry counts from its insertion'

# ---- Traces ----

traced=$(sql "SELECT kathikon_enqueue('w', queue => 'traced', options => '{\"trace\": \"00-outbox\"}')")
once
"$kathikon" cluster dump >"$scratch/out" || fail 'cluster dump'
expect_text "$scratch/out" '"trace":"00-outbox"'
"$kathikon" cancel "$traced" >/dev/null || fail cancel
passed 'a row keeps its trace'

# ---- What becomes of a row ----

"$kathikon" enqueue duplicate --unique invoice:17 >/dev/null || fail enqueue
sql "INSERT INTO kathikon_outbox (id, worker, args) VALUES ('$id', 'order.ship', '{\"order\": 4711}')" # exists
sql "INSERT INTO kathikon_outbox (id, worker, args) VALUES ('$id', 'order.ship', 'other content')"
sql "SELECT kathikon_enqueue('duplicate', options => '{\"unique_key\": \"invoice:17\"}')" >/dev/null
sql "SELECT kathikon_enqueue('chain', options => '{\"after\": [\"00000000000000000000000000000001\"]}')" >/dev/null
sql "SELECT kathikon_enqueue('misspelt', options => '{\"max_attemps\": 3}')" >/dev/null
behind=$(sql "SELECT kathikon_enqueue('fine', '\"behind them\"')")
once
expect_text "$scratch/said" 'event=did new=1 known=1 duplicate=1 refused=3'
expect_text "$scratch/said" 'event=refused rows=3'
[ "$(field "$behind" .state)" = available ] || fail 'refused rows hold up the one behind them'
rows outbox 0 || fail 'rows are left'
why=$(sql 'SELECT worker, why FROM kathikon_refused ORDER BY seq')
[[ $why = 'order.ship|the id is already used by a job with different content'*'chain|a dependency was not found'*'misspelt|max_attemps: no such key; did you mean max_attempts'* ]] ||
  fail "the reasons are $why"
"$kathikon" relay --from "$database" --status >"$scratch/out" || fail '--status'
[ "$(tr -s ' ' <"$scratch/out" | tr '\n' ' ')" = 'waiting 0 oldest 0 s refused 3 ' ] || fail "--status says $(cat "$scratch/out")"
sql "WITH r AS (DELETE FROM kathikon_refused WHERE worker = 'misspelt' RETURNING *)
  INSERT INTO kathikon_outbox (id, worker, args, queue, priority, run_at, options)
  SELECT id, worker, args, queue, priority, run_at, '{\"max_attempts\": 3}' FROM r" || fail 'a refused row does not go back'
once
expect_text "$scratch/said" 'event=did new=1 known=0 duplicate=0 refused=0'
passed 'each answer of the cluster has its end, and a refused row goes back mended'

# ---- A row keeps its place: one request after the other, also with large ones ----

before=$(count scheduled)
sql "INSERT INTO kathikon_outbox (id, worker, args, options) SELECT lpad(to_hex(n), 32, '0')::uuid, 'link',
  repeat(md5(n::text), CASE WHEN n % 50 = 0 THEN 10000 ELSE 1 END),
  CASE WHEN n > 100 THEN jsonb_build_object('after', jsonb_build_array(lpad(to_hex(n - 1), 32, '0'))) END
  FROM generate_series(100, 2599) AS n" || fail INSERT
patience=5s relay_start first && first=$relay
patience=5s relay_start second && second=$relay
within 30 rows outbox 0 || fail 'two relays do not end'
rows refused 2 || fail "a job came before the one that it waits for: $(sql 'SELECT why FROM kathikon_refused LIMIT 3')"
[ "$(count scheduled)" -eq $((before + 2499)) ] || fail 'jobs are missing'
passed 'two relays keep the order'

# ---- One of them hangs with the lock: the server ends its session, and the other one goes on ----

# The session that holds the lock, and has told the server to end it if it hangs.
holder() {
  pid=$(sql "SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND granted
    AND query LIKE '%SET LOCAL idle_in_transaction_session_timeout = 15000%'")
  [ -n "$pid" ]
}
kill -STOP "${node_pid[node]}"
id=$(sql "SELECT kathikon_enqueue('patient')")
within 10 holder || fail 'no relay has the row, or it may hang for ever'
hung=$(sql "SELECT application_name FROM pg_stat_activity WHERE pid = $pid")
[ "$hung" = kathikon-first ] && hung=$first || hung=$second
kill -STOP "$hung"
sql "SELECT pg_terminate_backend($pid)" >/dev/null # what it does after that time
kill -CONT "${node_pid[node]}"
within 20 rows outbox 0 || fail 'the other relay does not go on'
[ "$(field "$id" .state)" = available ] || fail 'the row is no job'
kill -CONT "$hung"
relay_stop "$first" "$second"
passed 'when a relay hangs the other one goes on'

# ---- Both sides go away and come back; the relay says it and stays ----

relay_start away
within 10 contains "$scratch/away" event=connected || fail 'the relay does not connect'
postgres_stop
within 10 contains "$scratch/away" event=db_away || fail "it does not say that the database is away: $(cat "$scratch/away")"
postgres_start
kill -STOP "${node_pid[node]}"
id=$(sql "SELECT kathikon_enqueue('later')")
within 20 contains "$scratch/away" event=cluster_away || fail "it does not say that the cluster is away: $(cat "$scratch/away")"
# Others may be back: the relay does not wait until PostgreSQL has synced that a row is gone.
rows "outbox WHERE id = '$id'" 1 || fail 'the row did not stay'
kill -CONT "${node_pid[node]}"
within 20 rows outbox 0 || fail 'the row does not go on'
[ "$(field "$id" .state)" = available ] || fail 'the row is no job'
relay_stop "$relay"
passed 'the relay waits for either side'

# ---- Restored, or taken over by a server that was behind: what was sent is sent again, and is no second job ----

sql "INSERT INTO kathikon_outbox (seq, id, worker) OVERRIDING SYSTEM VALUE VALUES (1, '$id', 'later')" || fail INSERT
once
expect_text "$scratch/said" 'event=did new=0 known=1'
passed 'a row that comes back is known'

# ---- A full queue delays only its own rows, even if they fill a whole round ----

"$kathikon" queues set full --waiting-max 2 >/dev/null || fail 'queues set'
sql "SELECT kathikon_enqueue('w', to_jsonb(n), 'full') FROM generate_series(1, 1200) AS n" >"$scratch/ids"
sql "SELECT kathikon_enqueue('w', queue => 'next', options => '{\"after\": [\"$(tail -n 1 "$scratch/ids")\"]}')" >/dev/null
other=$(sql "SELECT kathikon_enqueue('w')")
relay_start full
within 30 "$kathikon" show "$other" >/dev/null 2>&1 || fail "a full queue delays another queue: $(cat "$scratch/full")"
expect_text "$scratch/full" event=queue_full
"$kathikon" queues set full --waiting-max 0 >/dev/null || fail 'queues set'
within 30 rows outbox 0 || fail "the relay does not try a full queue again: $(cat "$scratch/full")"
relay_stop "$relay"
"$kathikon" --json jobs --queue full --state available --limit 1000 >"$scratch/out"
jq -r '.jobs[].id' "$scratch/out" | cmp -s - <(head -n 1000 "$scratch/ids" | tr -d -) || fail 'the order of the jobs has changed'
[ "$("$kathikon" --json queues show next | jq .counts.scheduled)" = 1 ] || fail 'the dependent job is missing'
passed 'a full queue delays only its own rows'

# ---- A table of one's own; what is wrong is said ----

sql "CREATE SCHEMA billing" || fail SCHEMA
"$kathikon" relay --schema | PGOPTIONS='-c search_path=billing' "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 || fail 'another schema'
sql "INSERT INTO billing.kathikon_outbox (worker) VALUES ('bill')"
"$kathikon" relay --from '' --table billing.kathikon_outbox --exit-when-idle 100ms 2>"$scratch/said" || fail 'another table'
expect_text "$scratch/said" 'new=1'
"$kathikon" relay --from '' --table missing --exit-when-idle 1s 2>"$scratch/said" &
relay=$!
within 10 contains "$scratch/said" 'relation "missing" does not exist; create it with kathikon relay --schema' || fail "no word: $(cat "$scratch/said")"
relay_stop "$relay"
"$kathikon" relay --from 'postgresql://relay:secret@/app' --status >/dev/null 2>"$scratch/said" || fail '--status'
expect_text "$scratch/said" PGPASSFILE
"$kathikon" relay --from 'host=/nowhere' --status 2>"$scratch/said"
[ $? -eq 4 ] || fail "no database, and the code is not 4: $(cat "$scratch/said")"
"$kathikon" relay --from 'hots=/nowhere' 2>"$scratch/said"
[ $? -eq 2 ] || fail "a wrong --from, and the code is not 2: $(cat "$scratch/said")"
expect_text "$scratch/said" 'invalid connection option "hots"'
passed 'other tables, and what is wrong'

# ---- The function writes beside itself, whatever the caller's search_path is ----

schema_run() { # SCHEMA
  "$kathikon" relay --schema | PGOPTIONS="-c search_path=$1" "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 2>/dev/null
}
# As the first releases made it.
sql "CREATE SCHEMA \"Old shop\"; SET search_path = \"Old shop\"; CREATE TABLE kathikon_outbox (LIKE public.kathikon_outbox INCLUDING ALL);
  CREATE FUNCTION kathikon_enqueue(worker text, args jsonb DEFAULT NULL, queue text DEFAULT 'default', priority int DEFAULT 0,
    run_at timestamptz DEFAULT NULL, options jsonb DEFAULT NULL, id uuid DEFAULT gen_random_uuid()) RETURNS uuid LANGUAGE plpgsql AS
  'BEGIN INSERT INTO kathikon_outbox (id, worker) VALUES (id, worker); RETURN id; END';
  GRANT USAGE ON SCHEMA \"Old shop\" TO shop; GRANT INSERT ON kathikon_outbox TO shop;
  INSERT INTO kathikon_outbox (worker) VALUES ('before')" || fail 'a schema of the first releases'
schema_run '"Old\ shop"' || fail 'the SQL cannot be run again over that of the first releases'
for path in public billing "''"; do
  PGUSER=shop sql "SET search_path = $path; SELECT \"Old shop\".kathikon_enqueue('after')" >/dev/null || fail "search_path $path"
done
[ "$(sql 'SELECT count(*) FROM "Old shop".kathikon_outbox')" = 4 ] || fail 'a row went into the outbox of another schema'
"$kathikon" relay --from "host=$pg user=postgres dbname=app" --table 'Old shop.kathikon_outbox' --exit-when-idle 100ms 2>"$scratch/said" ||
  fail 'a schema that was upgraded'
expect_text "$scratch/said" 'new=4'
passed 'the function finds its table, also where the SQL was run again'

# ---- Rows of a long transaction are old when they come, and have not waited ----

old_rows() { # COUNT
  sql "INSERT INTO kathikon_outbox (worker, created_at) SELECT 'long', now() - interval '2 minutes' FROM generate_series(1, $1)"
}
old_rows 2500
once
# It has not seen the table without them.
[ "$(sed -n 's/.*event=behind oldest_s=\([0-9]*\).*/\1/p' "$scratch/said" | head -n 1)" -ge 120 ] || fail "no warning: $(cat "$scratch/said")"
relay_start long
sql "SELECT kathikon_enqueue('short')" >/dev/null
within 20 rows outbox 0 || fail 'the row stays'
old_rows 2500
within 20 rows outbox 0 || fail 'old rows stay'
relay_stop "$relay"
grep event=behind "$scratch/long" && fail 'rows that were just committed are late'
old_rows 1
"$kathikon" --json relay --from "$database" --status >"$scratch/out" || fail '--status'
[ "$(jq '.oldest_s >= 120' "$scratch/out")" = true ] || fail "nobody takes the row, and --status says $(cat "$scratch/out")"
"$kathikon" --json relay --from "$database" --status >"$scratch/out" &
looks=$!
looked() {
  [ "$(sql "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'kathikon-relay' AND query LIKE '%coalesce(max%'")" -gt 0 ]
}
within 10 looked || fail '--status does not look again'
kill -STOP "$looks" # it gives a relay only a few seconds
once
kill -CONT "$looks"
wait "$looks" || fail '--status'
[ "$(jq .oldest_s "$scratch/out")" = 0 ] || fail "a relay has taken the row, and --status says $(cat "$scratch/out")"
passed 'a long transaction raises no alert'

# ---- A transaction that stays open until the relay's scans start after its first rows ----

post() { # FIRST LAST
  echo "SELECT count(kathikon_enqueue('post', to_jsonb(n), 'ledger', options => '{\"group\": \"a\", \"group_ordered\": true}'))
    FROM generate_series($1, $2) AS n;"
}
session_exists() { # CONDITION
  [ "$(sql "SELECT count(*) FROM pg_stat_activity WHERE $1")" -gt 0 ]
}
has_posted() { # COUNT
  [ "$(wc -l <"$scratch/posted")" -ge "$1" ]
}
: >"$scratch/posted"
env "$mark=1" "$kathikon" work --queue ledger --exec "echo \$(cat) >>'$scratch/posted'" 2>/dev/null &
worker=$!
relay_start slow
dependency=$(sql 'SELECT gen_random_uuid()')
exec {session}> >(PGAPPNAME=shop "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 >/dev/null)
echo "BEGIN; SELECT kathikon_enqueue('w') FROM generate_series(1, 1000); $(post 1 2)
  SELECT kathikon_enqueue('dependency', id => '$dependency');" >&"$session"
within 20 session_exists "application_name = 'shop' AND state = 'idle in transaction' AND query LIKE '%dependency%'" ||
  fail 'the transaction does not start'
seq=$(sql "INSERT INTO kathikon_outbox (worker) VALUES ('short') RETURNING seq")
within 60 session_exists "application_name = 'kathikon-slow' AND query LIKE '%seq > $seq %'" ||
  fail 'an open transaction makes every poll scan the deleted rows'
echo "SELECT kathikon_enqueue('dependent', options => '{\"after\": [\"$dependency\"]}'); $(post 3 3) COMMIT; $(post 4 4)" >&"$session"
exec {session}>&-
within 30 has_posted 4 || fail "jobs are missing: $(cat "$scratch/slow")"
[ "$(xargs <"$scratch/posted")" = '1 2 3 4' ] || fail "the jobs ran in the order $(xargs <"$scratch/posted")"
within 20 rows outbox 0 || fail 'rows are left'
rows "refused WHERE worker = 'dependent'" 0 || fail 'a job overtook its dependency'
passed 'later rows do not overtake a long transaction'

# A promoted replica that has lagged reuses sequence numbers. The checkpoint keeps the deleted rows from returning.
sql CHECKPOINT
postgres_stop
postgres_start
within 60 session_exists "application_name = 'kathikon-slow' AND query LIKE '%seq > %'" || fail 'the relay does not reconnect'
sql "SELECT setval('kathikon_outbox_seq_seq', 1); $(post 5 5) SELECT setval('kathikon_outbox_seq_seq', $seq + 10); $(post 6 6)" >/dev/null
within 30 has_posted 6 || fail "jobs are missing: $(cat "$scratch/slow")"
[ "$(xargs <"$scratch/posted")" = '1 2 3 4 5 6' ] || fail "the jobs ran in the order $(xargs <"$scratch/posted")"
within 20 rows outbox 0 || fail 'rows are left'
relay_stop "$relay" "$worker"
passed 'rows keep their order on a new primary'

# ---- An odd row holds up no other ----

# An old database takes any bytes: an é of Latin-1, and a reason that is cut within one of UTF-8.
PGDATABASE=postgres sql "CREATE DATABASE old ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0" || fail 'CREATE DATABASE'
(
  export PGDATABASE=old
  "$kathikon" relay --schema | "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 || fail 'relay --schema in an old database'
  sql "GRANT SELECT, DELETE ON kathikon_outbox TO relay; GRANT SELECT, INSERT ON kathikon_refused TO relay;
    SELECT kathikon_enqueue('first')" >/dev/null || fail 'the function in an old database'
  sql "INSERT INTO kathikon_outbox (worker, args) VALUES ('latin', 'Ren"$'\xe9'"')" || fail 'a row in Latin-1'
  sql "INSERT INTO kathikon_outbox (worker, options) SELECT 'long', jsonb_build_object(repeat('x', n) || repeat('é', 300), 3)
    FROM generate_series(0, 1) AS n" || fail 'rows with long keys'
  sql "INSERT INTO kathikon_outbox (worker, created_at) VALUES ('endless', 'infinity'), ('endless', '-infinity')" || fail 'endless rows'
  sql "SELECT kathikon_enqueue('behind')" >/dev/null
  "$kathikon" relay --from '' --status >"$scratch/out" || fail '--status'
  expect_text "$scratch/out" 'waiting  7'
  "$kathikon" relay --from "postgresql://relay@/old?host=$pg" --exit-when-idle 100ms 2>"$scratch/said" &
  relay=$!
  within 20 rows outbox 0 || fail "odd rows hold up others: $(cat "$scratch/said")"
  wait "$relay"
  expect_text "$scratch/said" 'event=refused rows=1 seq=2 id='
  expect_text "$scratch/said" 'why=invalid byte sequence for encoding "UTF8": 0xe9'
  expect_text "$scratch/said" 'event=did new=4 known=0 duplicate=0 refused=3'
  grep -q event=db_away "$scratch/said" && fail "the database was there: $(cat "$scratch/said")"
  rows refused 3 || fail 'a refused row is lost'
) || exit 1
passed 'odd rows are put aside, and the others go on'

# ---- Behind a pooler that gives a session to each transaction ----

install -d -m 777 "$scratch/pool"
printf '"relay" ""\n' >"$scratch/pool/users"
printf '%s\n' '[databases]' "app = host=$pg" '[pgbouncer]' 'pool_mode = transaction' 'listen_addr =' "unix_socket_dir = $scratch/pool" \
  'auth_type = trust' "auth_file = $scratch/pool/users" 'server_reset_query =' >"$scratch/pool/ini"
env "$mark=1" "${as_other[@]}" /usr/sbin/pgbouncer -q "$scratch/pool/ini" 2>"$scratch/pool.log" &
pool=$!
pooled="host=$scratch/pool port=6432 user=relay dbname=app"
pool_serves() {
  "$kathikon" relay --from "$pooled" --status >"$scratch/out" 2>&1
}
within 10 pool_serves || fail "PgBouncer does not serve: $(cat "$scratch/pool.log" "$scratch/out")"
sql "INSERT INTO kathikon_outbox (worker) SELECT 'pooled' FROM generate_series(1, 1500)"
"$kathikon" relay --from "$pooled" --exit-when-idle 100ms 2>"$scratch/said" || fail "relay: $(cat "$scratch/said")"
expect_text "$scratch/said" 'new=1500 known=0'
[ "$(sql "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'")" = 0 ] || fail 'a lock stays behind in the pooler'
kill "$pool"
passed 'PgBouncer by transaction'

# ---- Behind a proxy that ends TLS ----

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=db -keyout "$scratch/key" \
  -out "$scratch/crt" 2>/dev/null || fail 'no certificate'
cat "$scratch/crt" "$scratch/key" >"$scratch/pem"
env "$mark=1" /usr/bin/python3 tests/integration/relay/postgres_tls.py "$front" "$pg/.s.PGSQL.5432" "$scratch/pem" 2>"$scratch/tls.log" &
proxy=$!
tls="host=127.0.0.1 port=$front user=relay dbname=app sslmode=require"
tls_serves() {
  "$kathikon" relay --from "$tls" --status >"$scratch/out" 2>&1
}
within 10 tls_serves || fail "the proxy does not serve: $(cat "$scratch/tls.log" "$scratch/out")"
sql "INSERT INTO kathikon_outbox (worker, args) SELECT 'sealed', repeat('x', n) FROM generate_series(1, 3000) AS n"
"$kathikon" relay --from "$tls" --exit-when-idle 100ms 2>"$scratch/said" || fail "relay: $(cat "$scratch/said")"
expect_text "$scratch/said" 'new=3000 known=0'
[ "$(grep -c event=connected "$scratch/said")" = 1 ] || fail "the relay stands still until its session ends: $(cat "$scratch/said")"
kill "$proxy"
passed 'a proxy that ends TLS'

# ---- As a service: its settings, its unit and the manifest belong together ----

unit=deploy/systemd/kathikon-relay@.service
# As systemd reads them: ${DATABASE} is one word, $OPTIONS are several.
start=$(sed -n "s|^ExecStart=/usr/local/bin/kathikon \\(.*\\)\${DATABASE}|\\1\"\${DATABASE}\"|p" "$unit")
sql "INSERT INTO kathikon_outbox (worker) VALUES ('served')"
(
  set -a
  # shellcheck source=deploy/systemd/relay.conf
  . deploy/systemd/relay.conf
  # shellcheck disable=SC2034 # for eval
  KATHIKON_NODES=${node_address[node]} DATABASE=$database
  eval "'$kathikon' $start --exit-when-idle 100ms" 2>"$scratch/said"
) || fail "the settings of the service are refused: $start: $(cat "$scratch/said")"
expect_text "$scratch/said" 'new=1'
ln -s "$build" "$scratch/bin" # The build's path may contain spaces.
sed "s|/usr/local/bin|$scratch/bin|; /^Documentation=/d" "$unit" >"$scratch/kathikon-relay@app.service"
systemd-analyze verify "$scratch/kathikon-relay@app.service" >"$scratch/out" 2>&1 || fail "the unit: $(cat "$scratch/out")"
[ ! -s "$scratch/out" ] || fail "the unit: $(cat "$scratch/out")"
mapfile -t command < <(/usr/bin/python3 -c 'import sys, yaml
spec = yaml.safe_load(open("deploy/kubernetes/relay.yaml"))["spec"]
assert spec["replicas"] == 2 and spec["selector"]["matchLabels"].items() <= spec["template"]["metadata"]["labels"].items()
print(*spec["template"]["spec"]["containers"][0]["command"], sep="\n")')
[ "${command[0]}" = kathikon ] || fail 'the manifest starts something else'
"$kathikon" "${command[@]:1:2}" "$database" --exit-when-idle 1ms 2>/dev/null || fail "the manifest's command is refused: ${command[*]}"
passed 'a relay runs as a service'

# ---- Who never relays needs no libpq ----

readelf -d "$kathikon" | grep -q 'NEEDED.*libpq' && fail 'each start of the tool loads libpq'
library=$(/sbin/ldconfig -p | awk '$1 == "libpq.so.5" { print $NF; exit }')
# shellcheck disable=SC2016 # for the inner shell
unshare --map-root-user --mount sh -c 'mount --bind /dev/null "$1" && exec "$2" relay --from x' sh "$library" "$kathikon" 2>"$scratch/said"
[ $? -eq 1 ] || fail "without libpq it says: $(cat "$scratch/said")"
expect_text "$scratch/said" 'apt install libpq5'
passed 'without libpq it says what to install'
postgres_stop
