#!/usr/bin/env bash
# Producers in three languages use a spool and record each job that enqueue() accepted. The producers, two relays and the node
# are killed in turn, and the node is also paused. Afterwards the cluster must have each recorded job exactly once.
#
#   tests/integration/relay/test_spool_killed.sh [ROUNDS]      default 1
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
rounds=${1:-1}
spool=$scratch/spool

pick_port
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_URL=http://127.0.0.1:$((port + 80))

# start NAME COMMAND...: in the background, as pid_NAME; its words are appended to NAME.log.
start() {
  local name=$1
  shift
  env "$mark=1" "$@" 2>>"$name.log" &
  declare -g "pid_$name=$!"
}
end() { # NAME [SIGNAL]
  local pid=pid_$1
  kill -"${2:-KILL}" "${!pid}"
  wait "${!pid}" 2>/dev/null
}

# ---- Who takes part. A job has a number of its own, and all that a second try has to say again ----

cat >producer.py <<'PYTHON'
import os
import uuid
from kathikon import Client, NewJob, Options

with Client(timeout=0.3, spool="spool") as client:
    while True:
        own = uuid.uuid4().hex
        options = Options(meta={"n": [1, "ä"]}, delay=0.5, unique=own, unique_until=3600, tags=["a", "b"], priority=3)
        client.enqueue(NewJob("python", {"own": own}, options))
        os.write(1, f"{own}\n".encode())  # one write, which no kill cuts: an unbuffered print() makes two
PYTHON
cat >producer.mjs <<JAVASCRIPT
import {appendFileSync} from "node:fs";
import {randomUUID} from "node:crypto";
import {Client} from "$root/client/javascript/lib/index.js";

const client = new Client({timeoutMs: 300, spool: "spool"});
for (;;) {
  const own = randomUUID().replace(/-/g, "");
  await client.enqueue("javascript", {own}, {meta: {n: [1, "ä"]}, delayMs: 500, unique: own, uniqueUntil: 3600000, tags: ["a", "b"]});
  appendFileSync("javascript.ledger", \`\${own}\n\`);
}
JAVASCRIPT
cat >producer.sh <<'SHELL'
while read -r own </proc/sys/kernel/random/uuid; do
  "$0" --timeout 300ms enqueue tool --args "{\"own\":\"$own\"}" --meta 'n ä' --in 500ms --unique "$own" --unique-until 1h --spool spool >/dev/null &&
    echo "$own" >>tool.ledger
done
SHELL
start_python() { PYTHONPATH=$root/client/python start python /usr/bin/python3 producer.py >>python.ledger; }
start_javascript() { start javascript node producer.mjs; }
start_tool() { start tool bash -c "$(cat producer.sh)" "$kathikon"; }
start_first() { start first "$kathikon" relay --spool spool; }
start_second() { start second "$kathikon" relay --spool spool; }

start_first
within 10 test -d spool || fail "the relay makes no spool: $(cat first.log)"
start_second
producers=(python javascript tool)
for name in "${producers[@]}"; do "start_$name"; done # before there is a node

# Each producer has gone on by some jobs.
declare -A had
took() { # NAME
  awk "END { print NR }" "$1.ledger" 2>/dev/null || echo 0
}
gone_on() {
  local name
  for name in "${producers[@]}"; do [ "$(took "$name")" -ge $((${had[$name]} + 5)) ] || return 1; done
}
go_on() { # WHILE
  local name
  for name in "${producers[@]}"; do had[$name]=$(took "$name"); done
  within 60 gone_on || fail "a producer stands still while $1: $(wc -l ./*.ledger; tail -n 3 ./*.log)"
}
again() { # NAME...
  local name
  for name in "$@"; do end "$name"; done
  for name in "$@"; do "start_$name"; done
}

go_on 'there is no node'
start_node node --listen_client "$KATHIKON_NODES"
for ((round = 1; round <= rounds; round++)); do
  go_on 'the node is there'
  again first "${producers[@]}"
  go_on 'the node is there again'
  stop_node node KILL
  go_on 'the node is dead'
  again second "${producers[@]}"
  start_node node --listen_client "$KATHIKON_NODES"
  go_on 'the node comes back'
  # What it was sent meanwhile it does later: then the job is there when the relay comes.
  # shellcheck disable=SC2154 # start() sets it
  kill -STOP "${node_pid[node]}"
  go_on 'the node hangs'
  kill -CONT "${node_pid[node]}"
done

# ---- The ledger ----

for name in "${producers[@]}"; do end "$name"; done
spool_is_empty() {
  [ "$("$kathikon" --json relay --spool spool --status | jq .waiting)" = 0 ]
}
within 60 spool_is_empty || fail "jobs stay in the spool: $(ls "$spool"; tail -n 3 first.log second.log)"
end first TERM
end second TERM
[ "$("$kathikon" --json relay --spool spool --status | jq .refused)" = 0 ] || fail "refused: $(head -n 3 "$spool"/refused/*)"
# A dump wants jobs that do not move; these become available when their delay is over.
nothing_moves() {
  [ "$("$kathikon" --json stats 2>/dev/null | jq .counts.scheduled)" = 0 ]
}
within 60 nothing_moves || fail 'jobs stay scheduled'
"$kathikon" cluster dump 2>dump.log | jq -r 'select(.args != null) | .args | fromjson | .own' | sort >stored || fail "cluster dump: $(cat dump.log)"
sort ./*.ledger >ledger
[ -z "$(uniq -d stored)" ] || fail "these jobs are there twice: $(uniq -d stored | head -n 3)"
[ -z "$(comm -23 ledger stored)" ] || fail "of $(wc -l <ledger) jobs $(comm -23 ledger stored | wc -l) are lost: $(comm -23 ledger stored | head -n 3)"
passed "$(wc -l <ledger) jobs that enqueue() took are in the cluster, each once, after $rounds rounds of kills"
