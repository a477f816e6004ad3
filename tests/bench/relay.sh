#!/usr/bin/env bash
# Benchmarks `kathikon relay` with a private PostgreSQL server and node. The baseline is a queue table in the same database,
# claimed with SKIP LOCKED. Prints a table; `make bench-relay` runs this script.
#
#   tests/bench/relay.sh [ROWS] [ORDERS]      defaults: a backlog of 100000 rows, 500 sequential orders
# shellcheck disable=SC2119 # functions whose arguments may be missing
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1
rows=${1:-100000}
orders=${2:-500}

start_node node
postgres_make 'fsync = on'
postgres_start
postgres_database

# cpu_us PID: prints the CPU time of the process and its children, including exited ones. It reads fields 14 to 17 of stat
# (proc(5)), where the process name in parentheses may contain spaces.
cpu_us() {
  local pid
  for pid in "$1" $(pgrep -P "$1"); do sed 's/.*) //' "/proc/$pid/stat" 2>/dev/null; done |
    awk -v tick="$(getconf CLK_TCK)" '{ sum += $12 + $13 + $14 + $15 } END { printf "%.0f", sum * 1000000 / tick }'
}
# measure COMMAND...: sets database_us, node_us (processor) and wall_us, each for a row.
measure() {
  local database node_before begin
  database=$(cpu_us "$postgres_pid") node_before=$(cpu_us "${node_pid[node]}") begin=${EPOCHREALTIME/./}
  "$@" || fail "$*"
  wall_us=$(((${EPOCHREALTIME/./} - begin) / rows))
  database_us=$((($(cpu_us "$postgres_pid") - database) / rows)) node_us=$((($(cpu_us "${node_pid[node]}") - node_before) / rows))
}
line() { # NAME DATABASE RELAY NODE WALL
  printf '| %-44s | %8s | %5s | %4s | %9s |\n' "$@"
}
rate() {
  echo $((1000000 / (wall_us > 0 ? wall_us : 1)))
}

# ---- Rows that wait ----

relay() {
  local TIMEFORMAT='%U %S'
  { time "$kathikon" relay --from '' --exit-when-idle 1ms 2>"$scratch/relay.log"; } 2>"$scratch/used" || return 1
  relay_us=$(awk -v rows="$rows" '{ printf "%.0f", ($1 + $2) * 1000000 / rows }' "$scratch/used")
}
pgbench() { # NAME STATEMENT COUNT: by 4 clients
  printf '%s\n' "$2" >"$scratch/$1.sql"
  "$postgres_bin/pgbench" -n -M prepared -c 4 -t $(($3 / 4)) -f "$scratch/$1.sql" >"$scratch/$1.log" 2>&1
}
args='{"order": 4711, "note": "a hundred bytes or so, as arguments of jobs often are, with a name"}'
line 'processor for each job, us' database relay node 'jobs/s'
line --- ---: ---: ---: ---:
measure pgbench order "SELECT kathikon_enqueue('order.ship', '$args');" "$rows"
line 'an order inserts its row' "$database_us" - - "$(rate)"
measure relay
line 'the relay hands it over' "$database_us" "$relay_us" "$node_us" "$(rate)"

# ---- The same in a table ----

sql 'CREATE TABLE jobs (id bigserial PRIMARY KEY, state smallint NOT NULL DEFAULT 0, priority smallint NOT NULL DEFAULT 1,
  run_at timestamptz NOT NULL DEFAULT now(), attempt smallint NOT NULL DEFAULT 0, args text NOT NULL);
  CREATE INDEX ON jobs (priority, run_at, id) WHERE state = 0'
take() { # COUNT: claims so many, and deletes them in a further transaction
  echo "WITH taken AS MATERIALIZED (SELECT id FROM jobs WHERE state = 0 AND run_at <= now() ORDER BY priority, run_at, id LIMIT $1
    FOR UPDATE SKIP LOCKED), claimed AS (UPDATE jobs SET state = 1, attempt = attempt + 1 FROM taken WHERE jobs.id = taken.id
    RETURNING jobs.id) SELECT coalesce(array_agg(id), '{}') AS ids FROM claimed \\gset
    DELETE FROM jobs WHERE id = ANY(:ids::bigint[]);"
}
for count in 1 100; do
  measure pgbench insert "INSERT INTO jobs (args) VALUES ('$args');" "$rows"
  [ "$count" -gt 1 ] || line 'a queue in a table: insert' "$database_us" - - "$(rate)"
  measure pgbench take "$(take "$count")" $((rows / count))
  line "a queue in a table: claim $count, delete" "$database_us" - - "$(rate)"
done

# ---- From the commit to a worker that waits ----

sql 'CREATE TABLE committed (job uuid, at timestamptz)'
"$kathikon" work --queue one --exec true --concurrency 16 2>/dev/null &
for poll in 5ms 20ms 100ms; do
  "$kathikon" relay --from '' --poll "$poll" 2>/dev/null &
  relay=$!
  sql 'TRUNCATE committed'
  # shellcheck disable=SC1003 # psql's own
  for ((i = 0; i < orders; i++)); do
    echo "SELECT kathikon_enqueue('one', queue => 'one') AS job \\gset"
    echo "INSERT INTO committed VALUES (:'job', clock_timestamp()); SELECT pg_sleep(random() * 0.04);"
  done | "$postgres_bin/psql" -qXAt >/dev/null
  claimed() {
    [ "$("$kathikon" --json queues show one | jq '.counts.available')" = 0 ]
  }
  within 10 claimed || fail 'jobs are left'
  kill "$relay"
  wait "$relay"
  "$kathikon" --json events --queue one | jq -r 'select(.event == "claimed") | "\(.job) \(.at_ms)"' | sort >claims
  sql "SELECT replace(job::text, '-', ''), (extract(epoch FROM at) * 1000)::bigint FROM committed" | tr '|' ' ' | sort |
    join - claims | awk '{ print $3 - $2 }' | sort -n |
    awk -v poll="$poll" '{ ms[NR] = $1 } END { printf "from the commit to a worker, looking every %s: median %d ms, p99 %d ms, %d orders\n", poll,
      ms[int((NR + 1) / 2)], ms[int(NR * 0.99 + 0.5)], NR }'
done
postgres_stop
