# Runs a private PostgreSQL server in $scratch/pg, which listens only on a socket there. Source this file after common.sh.
# PostgreSQL does not run as root, so under root it runs as the user `nobody`.
# shellcheck shell=bash disable=SC2154 # common.sh sets $scratch, $mark and $factor

postgres_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
pg=$scratch/pg
as_other=()
[ "$(id -u)" -ne 0 ] || as_other=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
# For libpq, and with it for psql, the relay and all that is tested.
export PGHOST=$pg PGUSER=postgres PGDATABASE=app PGCONNECT_TIMEOUT=$((10 * factor))

# postgres_make [LINE...]: the cluster, with further lines in its configuration; starts nothing. What a killed server wrote
# is in the kernel's hands, so nothing has to wait for the disk.
postgres_make() {
  [ -x "$postgres_bin/initdb" ] || fail 'PostgreSQL is missing: deploy/install-deps'
  chmod 711 "$scratch"
  install -d -m 700 "$pg"
  [ "${#as_other[@]}" -eq 0 ] || chown nobody:nogroup "$pg"
  (cd / && "${as_other[@]}" "$postgres_bin/initdb" -D "$pg" -U postgres -A trust -E UTF8 --locale=C.UTF-8 --no-sync) \
    >"$scratch/initdb.log" 2>&1 || fail "initdb: $(tail -n 3 "$scratch/initdb.log")"
  printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$pg'" 'fsync = off' 'shared_buffers = 32MB' \
    'max_wal_size = 256MB' "$@" >>"$pg/postgresql.conf"
}

# sql WORDS...: what psql prints, without a frame.
sql() {
  "$postgres_bin/psql" -qXAt -v ON_ERROR_STOP=1 -c "$*"
}

postgres_serves() {
  PGDATABASE=postgres sql 'SELECT 1' >/dev/null 2>&1
}

postgres_run() {
  (cd / && exec env "$mark=1" "${as_other[@]}" "$postgres_bin/postgres" -D "$pg") >>"$scratch/postgres.log" 2>&1 &
  postgres_pid=$!
}

# A session of a killed server that lives on for a moment keeps the next one from starting.
postgres_started() {
  postgres_serves && return
  kill -0 "$postgres_pid" 2>/dev/null || postgres_run
  return 1
}

# postgres_start: until it serves. Sets postgres_pid.
postgres_start() {
  postgres_run
  within 30 postgres_started || fail "PostgreSQL does not serve: $(tail -n 3 "$scratch/postgres.log")"
}

# postgres_stop: at once, and without a word to its clients.
postgres_stop() {
  kill -QUIT "$postgres_pid"
  wait "$postgres_pid" 2>/dev/null
}

postgres_suspended() {
  [[ $(ps -o state= -p "$postgres_pid") == T ]]
}

# postgres_kill: kills the server and all its sessions. The server is suspended first, so that it starts no session after they are listed.
# Such a session could wait forever for a lock that a killed one holds, and its shared memory would keep the next server from starting.
postgres_kill() {
  local pids
  kill -STOP "$postgres_pid"
  within 30 postgres_suspended || fail 'PostgreSQL did not stop on SIGSTOP'
  mapfile -t pids < <(pgrep -P "$postgres_pid")
  kill -KILL "$postgres_pid" "${pids[@]}" 2>/dev/null # some may have ended by themselves
  wait "$postgres_pid" 2>/dev/null
}

# postgres_database: an empty one with the tables of the relay.
postgres_database() {
  PGDATABASE=postgres sql 'CREATE DATABASE app' || fail 'CREATE DATABASE'
  "$kathikon" relay --schema | "$postgres_bin/psql" -qX -v ON_ERROR_STOP=1 || fail 'relay --schema is refused'
}
