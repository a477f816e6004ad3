#!/usr/bin/env bash
# Two shops (FastAPI and Express) with embedded workers take 50 orders per second while the leader, a follower, a shop and a
# handler process are killed in turn. Afterwards each order must have one finished job, and no other job may exist.
#
#   tests/integration/workers/web_apps/run.sh [SECONDS]      duration of the kills (default 30)
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
"$root/tests/support/require-nodejs" || exit 1
cd "$root/tests/integration/workers/web_apps" || exit 1

cluster_make c 3
cluster_start c 3
nodes=${nodes_c:?}
for shop in fastapi express; do # so that many attempts fit into the time of a test
  "$kathikon" --nodes "$nodes" queues set "$shop" --backoff fixed --backoff-base 1s >/dev/null || fail 'queues set'
  pick_port
  declare "port_$shop=$port"
done
mkdir "$scratch/handlers"
export KATHIKON_NODES=$nodes PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1 NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs HANDLERS=$scratch/handlers "$mark=1"

shop_start() { # NAME
  local at=port_$1
  if [ "$1" = fastapi ]; then
    /usr/bin/python3 -m uvicorn fastapi_shop:app --port "${!at}" --no-access-log 2>>"$scratch/$1.log" &
  else
    node express_shop.mjs "${!at}" 2>>"$scratch/$1.log" &
  fi
  declare -g "pid_$1=$!"
}
shop_listens() { # NAME
  local at=port_$1
  listens "${!at}"
}
shop_start fastapi
shop_start express
/usr/bin/python3 orders.py 50 "$scratch/until" "http://127.0.0.1:${port_fastapi:?}" "http://127.0.0.1:${port_express:?}" >"$scratch/orders" &
orders=$!

kill_one() { # KIND
  local leader node pid
  case $1 in
  leader | node)
    within 30 cluster_serves "$nodes" || fail 'the cluster does not serve'
    leader=$(cluster_leader "$nodes")
    node=$leader
    [ "$1" = leader ] || node=$((leader % 3 + 1))
    stop_node "c/$node" KILL
    start_node "c/$node"
    ;;
  fastapi | express)
    within 30 shop_listens "$1" || fail "the shop does not start: $(tail -n 20 "$scratch/$1.log")"
    pid=pid_$1
    kill -KILL "${!pid}"
    wait "${!pid}" 2>/dev/null
    shop_start "$1"
    ;;
  handler) within 30 kill_handler || fail 'no handler runs' ;;
  esac
}
# A file that a killed shop left in the directory no longer names one of our processes.
kill_handler() {
  local file
  for file in "$scratch"/handlers/*; do
    if grep -qzx "$mark=1" "/proc/${file##*/}/environ" 2>/dev/null; then
      kill -KILL "${file##*/}" && rm -f "$file"
      return
    fi
    rm -f "$file"
  done
  return 1
}
declare -A kills
end=$((SECONDS + ${1:-30}))
while [ "$SECONDS" -lt "$end" ] && kill -0 "$orders" 2>/dev/null; do
  for kind in leader handler fastapi node handler express; do
    sleep 1
    kill_one "$kind"
    kills[$kind]=$((${kills[$kind]:-0} + 1))
  done
done
: >"$scratch/until"
wait "$orders" || fail "$(tail -n 20 "$scratch/fastapi.log" "$scratch/express.log")"
read -r -a wanted <"$scratch/orders"

# ended QUEUE: how many of its jobs are completed, and how many there are.
ended() {
  "$kathikon" --nodes "$nodes" --json queues show "$1" | jq -r '.counts | "\(.completed) \(add)"'
}
all_ended() {
  [ "$(ended fastapi)" = "${wanted[0]} ${wanted[0]}" ] && [ "$(ended express)" = "${wanted[1]} ${wanted[1]}" ]
}
within 60 all_ended || fail "of ${wanted[0]} and ${wanted[1]} orders are completed, and there are: $(ended fastapi), $(ended express)
$(tail -n 20 "$scratch/fastapi.log" "$scratch/express.log")"
kill "${pid_fastapi:?}" "${pid_express:?}"
wait "$pid_fastapi" "$pid_express"
passed "${wanted[0]} orders at FastAPI and ${wanted[1]} at Express, the slowest in ${wanted[2]} s, are all done, while these were killed: \
$(declare -p kills | sed 's/.*(\(.*\) )/\1/'); $("$kathikon" --nodes "$nodes" --json stats | jq .expired_total) leases ran out"
