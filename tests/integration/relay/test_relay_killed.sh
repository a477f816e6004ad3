#!/usr/bin/env bash
# Kills two relays, the database and three nodes in turn while orders arrive. Some orders are rolled back and some commit late.
# Afterwards each committed order must have exactly one job, and no other job may exist.
#
#   tests/integration/relay/test_relay_killed.sh [ORDERS]      default 10000, enough to kill each process; more orders delay commits longer
# shellcheck disable=SC2119 # functions whose arguments may be missing
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1
orders=${1:-10000}

cluster_make c 3
for node in 1 2 3; do start_node "c/$node"; done
postgres_make
postgres_start
postgres_database
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_NODES=$nodes_c
within 30 cluster_serves "$nodes_c" || fail 'the cluster does not serve'
sql 'CREATE TABLE orders (job uuid NOT NULL)' || fail 'CREATE TABLE'

relay_start() { # N
  env "$mark=1" "$kathikon" relay --from '' 2>>"$scratch/relay$1" &
  declare -g "relay$1=$!"
}
relay_kill() { # N
  local pid=relay$1
  kill -KILL "${!pid}"
  wait "${!pid}" 2>/dev/null
}
relay_start 1
relay_start 2

# ---- Orders, five in a transaction. It is one request, unless it waits before its end ----

order="BEGIN\\; INSERT INTO orders SELECT kathikon_enqueue('order.ship', '{\"n\": 1}') FROM generate_series(1, 5)"
echo "$order\\; COMMIT;" >committed
echo "$order\\; ROLLBACK;" >undone
printf '%s;\n\\sleep %s ms\nCOMMIT;\n' "$order" "$((orders > 10000 ? 13000 : 1500))" >late
# load NAME COUNT OPTION...: until there are so many orders. A killed database ends pgbench.
load() {
  local name=$1
  shift
  until [ -e over ]; do "$postgres_bin/pgbench" -n "$@" >"$name.log" 2>&1 || sleep 0.1; done
}
load most -c 4 -t 100 -f committed@9 -f undone@1 &
loads=$!
load some -c 4 -t 1 -f late &
loads+=" $!"

# ---- Kills ----

count=0
count_orders() {
  count=$(sql 'SELECT count(*) FROM orders' 2>/dev/null) || count=0
}
kills=0
until [ "$count" -ge "$orders" ] && [ "$kills" -ge 8 ]; do
  [ "$SECONDS" -lt $((factor * (60 + orders / 200))) ] || fail "only $count orders after $kills kills"
  case $((kills % 6)) in
  0 | 3)
    relay_kill $((kills % 2 + 1))
    relay_start $((kills % 2 + 1))
    ;;
  1)
    postgres_kill
    postgres_start
    ;;
  *)
    node=$((node % 3 + 1))
    stop_node "c/$node" KILL
    start_node "c/$node"
    within 30 cluster_serves "$nodes_c" || fail 'the cluster does not serve'
    ;;
  esac
  kills=$((kills + 1))
  count_orders
done
touch over
# shellcheck disable=SC2086 # two numbers
wait $loads

# ---- What is there ----

empty() {
  [ "$(sql 'SELECT count(*) FROM kathikon_outbox')" = 0 ]
}
within 30 empty || fail "rows are left: $(tail -qn 3 relay1 relay2)"
[ "$(sql 'SELECT count(*) FROM kathikon_refused')" = 0 ] || fail "rows were refused: $(sql 'SELECT why FROM kathikon_refused LIMIT 3')"
sql "SELECT replace(job::text, '-', '') FROM orders ORDER BY 1" >wanted
cursor=
while :; do # a page at a time
  "$kathikon" --json jobs --limit 1000 ${cursor:+--cursor "$cursor"} >page || fail 'jobs'
  jq -r '.jobs[].id' page
  cursor=$(jq -r '.cursor // empty' page)
  [ -n "$cursor" ] || break
done | sort >found
[ "$(wc -l <wanted)" -ge "$orders" ] || fail "there are $(wc -l <wanted) orders"
diff wanted found >differ || fail "orders without a job: $(grep -c '^<' differ); jobs without an order: $(grep -c '^>' differ)"
[ "$("$kathikon" --json stats | jq .enqueued)" -eq "$(wc -l <wanted)" ] || fail 'a job was made twice'
passed "$(wc -l <wanted) orders have their jobs after $kills kills"
postgres_stop
