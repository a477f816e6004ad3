#!/usr/bin/env bash
# Tests the relay with the settings of real databases, and the takeover from a relay that hangs while it receives rows.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1

pick_port && export PGPORT=$port
start_node node
postgres_make "listen_addresses = '127.0.0.1'" 'default_transaction_isolation = serializable'
postgres_start
postgres_database
quietly sql 'CREATE ROLE relays; CREATE USER relay IN ROLE relays; GRANT ALL ON kathikon_outbox, kathikon_refused TO relay'

has() { # COUNT RELATION
  [ "$(sql "SELECT count(*) FROM $2")" = "$1" ]
}
relay_once() {
  quietly unless_hung "$kathikon" relay --from user=relay --exit-when-idle 1ms
}
status() {
  "$kathikon" --json relay --from user=relay --status >out 2>error
}
expect_delivery() { # WHEN
  quietly sql "SELECT kathikon_enqueue('w')"
  relay_once
  has 0 kathikon_outbox || fail "$1, the row stays"
  ! contains said level=warning || fail "$1: $(cat said)"
  status || fail "$1: $(cat error)"
  [ "$(jq -c . out)$(cat error)" = '{"waiting":0,"oldest_s":0,"refused":0}' ] || fail "$1: $(cat out error)"
}
exec {session}> >(env "$mark=1" PGAPPNAME=shop "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 >/dev/null)
# begin_with STATEMENT: opens a transaction in the application's session.
begin_with() {
  echo "BEGIN; $1;" >&"$session"
  within 30 has 1 "pg_stat_activity WHERE state = 'idle in transaction' AND query = '$1;'" || fail "$1 does not run"
}

# ---- SERIALIZABLE: a predicate lock lasts as long as any overlapping transaction ----

quietly sql "SELECT kathikon_enqueue('w')"
begin_with 'SELECT txid_current()'
relay_once
status || fail "$(cat error)"
has 0 "pg_locks WHERE mode = 'SIReadLock'" || fail "the relay's reads can abort the application's transactions"
echo 'COMMIT;' >&"$session"
passed 'the relay takes no predicate locks'

# ---- Row-level security ----

quietly sql "ALTER TABLE kathikon_outbox ENABLE ROW LEVEL SECURITY; SELECT kathikon_enqueue('w');
  CREATE POLICY producers ON kathikon_outbox FOR INSERT WITH CHECK (true); CREATE POLICY other ON kathikon_outbox TO postgres USING (true)"
! status || fail "--status prints $(cat out)"
expect_text error 'row-level security hides all rows'
relay_once
expect_text said event=rows_hidden
quietly sql "CREATE POLICY tenant ON kathikon_outbox USING (queue = 'mine'); SELECT kathikon_enqueue('w', queue => 'mine')"
status || fail "--status fails for a relay that serves one tenant: $(cat error)"
expect_text out '"warning":'
relay_once
expect_text said event=rows_hidden
expect_text said new=1

# The relay can read the remaining row, but cannot delete it. The policy counts the attempts.
quietly sql "CREATE SEQUENCE deletes; GRANT ALL ON deletes TO relay; CREATE POLICY reads ON kathikon_outbox FOR SELECT USING (true);
  CREATE POLICY counts ON kathikon_outbox FOR DELETE USING (nextval('deletes') < 0)"
began=$SECONDS
"$kathikon" relay --from user=relay --exit-when-idle 1ms 2>kept.log &
relay=$!
within 30 has 1 'deletes WHERE last_value >= 5' || fail "the relay does not try again: $(cat kept.log)"
sleep 1
# A slow machine only raises this limit.
(($(sql 'SELECT last_value FROM deletes') <= 10 + SECONDS - began)) || fail 'the relay does not back off'
stop_node node # The relay must not send the row again, so it needs no cluster to finish.
quietly sql 'ALTER POLICY counts ON kathikon_outbox USING (true)'
within 30 contains kept.log new=1 || fail "the relay does not recover: $(cat kept.log)"
wait "$relay" || fail "$(cat kept.log)"
start_node node
expect_text kept.log 'rows=1 why=row-level security keeps the relay from deleting'

# The relay's DELETE also removes nothing if a user deletes the row first.
quietly sql "DROP POLICY reads ON kathikon_outbox; DROP POLICY counts ON kathikon_outbox; SELECT kathikon_enqueue('w', queue => 'mine')"
begin_with 'DELETE FROM kathikon_outbox'
relay_once &
relay=$!
within 30 has 1 'pg_locks WHERE NOT granted' || fail "the relay does not delete: $(cat said)"
echo 'COMMIT;' >&"$session"
wait "$relay" || fail "$(cat said)"
! contains said 'keeps the relay' || fail "a deleted row is reported: $(cat said)"

quietly sql 'CREATE POLICY relays ON kathikon_outbox TO relays USING (true)'
expect_delivery 'with a policy'
quietly sql 'DROP POLICY relays ON kathikon_outbox; ALTER ROLE relay BYPASSRLS'
expect_delivery 'with BYPASSRLS'
quietly sql 'ALTER ROLE relay NOBYPASSRLS; ALTER TABLE kathikon_outbox OWNER TO relay'
expect_delivery 'as the owner'
passed 'hidden rows are reported, and visible rows are delivered'

# ---- A relay hangs while the server sends it a row that no socket buffer can hold. The cases wait side by side. ----

declare -A hosts=([tcp]=127.0.0.1 [unix]=$pg) hung
relay_start() { # TABLE
  PGAPPNAME=$1 "$kathikon" relay --from "user=relay host=${hosts[$1]}" --table "$1" 2>>"$1.log" &
}
# The policy delays the query that has taken the relay's lock, until the application's transaction ends.
quietly sql "CREATE FUNCTION gate() RETURNS bool LANGUAGE sql
  AS 'SELECT pg_advisory_xact_lock_shared(1) WHERE current_query() LIKE ''BEGIN%''; SELECT true'"
begin_with 'SELECT pg_advisory_xact_lock(1)'
for table in tcp unix; do
  quietly sql "CREATE TABLE $table (LIKE kathikon_outbox INCLUDING ALL EXCLUDING CONSTRAINTS); GRANT ALL ON $table TO relay;
    ALTER TABLE $table ENABLE ROW LEVEL SECURITY; CREATE POLICY gate ON $table USING (gate());
    INSERT INTO $table (worker, args) VALUES ('too.large', repeat('x', 20000000)), ('w', '')"
  relay_start "$table"
  hung[$table]=$!
done
within 30 has 2 "pg_locks WHERE locktype = 'advisory' AND NOT granted" || fail "the relays do not read: $(cat tcp.log unix.log)"
kill -STOP "${hung[@]}"
echo 'COMMIT;' >&"$session"
within 30 has 2 "pg_stat_activity WHERE wait_event = 'ClientWrite'" || fail 'the server is not blocked'
for table in tcp unix; do relay_start "$table"; done
for table in tcp unix; do within 30 has 0 "$table" || fail "no takeover on a $table socket: $(cat "$table.log")"; done
passed 'the second relay takes over from a relay that has stopped reading'

quietly sql 'REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC; REVOKE SELECT ON pg_policy FROM PUBLIC; TRUNCATE kathikon_refused'
PGHOST=127.0.0.1 expect_delivery 'without the optional queries'
passed 'the relay works if the server rejects tcp_user_timeout and hides its policies'
postgres_stop
