#!/usr/bin/env bash
# Tests `kathikon chaos` on three nodes that it may kill and pause: its verdict, its statistics, and the uses that it rejects.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

members='' nodes=''
for i in 1 2 3; do
  pick_port && client_port[i]=$port
  pick_port && members+=" $i=127.0.0.1:$port"
  nodes+=${nodes:+,}127.0.0.1:${client_port[i]}
done
export KATHIKON_NODES=$nodes

# What people would have as a script of their own: starts node $1, and writes down its process.
cat >"$scratch/start" <<END
#!/bin/sh
case \$1 in 1) port=${client_port[1]} ;; 2) port=${client_port[2]} ;; *) port=${client_port[3]} ;; esac
env "$mark=1" "$kathikond" --data "$scratch/node\$1" --node_id "\$1" --members "$members" --election_timeout $((500 * factor)) \\
  --listen_client "127.0.0.1:\$port" 2>>"$scratch/log\$1" &
echo \$! >"$scratch/pid\$1"
END
chmod +x "$scratch/start"
for i in 1 2 3; do "$scratch/start" "$i"; done
served() { "$kathikon" enqueue job >/dev/null 2>&1; }
within 20 served || fail 'the cluster does not answer'

signal() {
  # shellcheck disable=SC2016 # for the command's own shell
  printf 'kill -%s "$(cat %s/pid$KATHIKON_NODE)"' "$1" "$scratch"
}
# shellcheck disable=SC2016
start="$scratch/start \$KATHIKON_NODE"

# ---- What it refuses ----

"$kathikon" chaos 2>"$scratch/err"
[ $? -eq 2 ] || fail 'it begins without being told how'
expect_text "$scratch/err" 'one of --kill, --pause and --transfer'
"$kathikon" chaos --pause true 2>"$scratch/err"
[ $? -eq 2 ] || fail 'it would pause, and never resume'
"$kathikon" chaos --kill "$(signal KILL)" </dev/null 2>"$scratch/err"
[ $? -eq 1 ] || fail 'it does not ask'
expect_text "$scratch/err" 'pass --yes'
for i in 1 2 3; do kill -0 "$(cat "$scratch/pid$i")" || fail "node $i was touched"; done
passed 'chaos wants to be told how, and asks'

# ---- Kills and pauses ----

enqueued_over() { # COUNT
  "$kathikon" --json stats | jq -e ".enqueued > $1" >/dev/null
}
killed_twice() { [ "$(wc -l <"$scratch/kills")" -ge 2 ]; }
has_ended() { ! kill -0 "$chaos" 2>/dev/null; }
full_round() { has_ended || { killed_twice && enqueued_over 200; }; }

# Faults take turns, so a pause and a transfer lie between two kills.
: >"$scratch/kills"
"$kathikon" chaos --yes --json --for 1h --every 1s --hold 500ms --rate 100 --transfer --kill "$(signal KILL) && echo >>'$scratch/kills'" \
  --start "$start" --pause "$(signal STOP)" --resume "$(signal CONT)" >"$scratch/out" 2>"$scratch/err" &
chaos=$!
within 60 full_round || fail "it does not finish a round of faults: $(cat "$scratch/err")"
kill -TERM "$chaos"
wait "$chaos" || fail "it ended with $?: $(cat "$scratch/out" "$scratch/err")"
jq -e '.verdict == "kept" and .kills > 0 and .pauses > 0 and .transfers > 0 and .lost == 0 and .doubled == 0 and .enqueued > 100 and
  .enqueued == .completed and .unavailable_ms.max >= .unavailable_ms.p50 and .unavailable_ms.p50 > 0' "$scratch/out" \
  >/dev/null || fail "the verdict: $(cat "$scratch/out")"
"$kathikon" queues | matches chaos && fail 'its queue stays'
passed "chaos with kills, pauses and transfers: $(jq -c .unavailable_ms "$scratch/out")"

unless_hung "$kathikon" chaos --yes --for 1s --transfer >"$scratch/out" 2>"$scratch/err"
grep -q '^lost  *0$' "$scratch/out" || fail "no verdict after --for: $(cat "$scratch/out" "$scratch/err")"
passed 'chaos ends when its time is over'

# ---- A command that fails, after it has killed the node ----

all_answer() {
  local node
  for node in ${nodes//,/ }; do "$kathikon" --nodes "$node" --timeout 1s stats --stale >/dev/null 2>&1 || return 1; done
}
unless_hung "$kathikon" chaos --yes --for 1h --kill "$(signal KILL); exit 3" --start "$start" >"$scratch/out" 2>"$scratch/err"
[ $? -eq 1 ] || fail 'a failing command is no failure'
expect_text "$scratch/err" 'exit code 3'
expect_text "$scratch/out" 'unfinished'
within 30 all_answer || fail 'a node was left down'
passed 'chaos says which command failed, and leaves no node down'

unless_hung "$kathikon" chaos --yes --for 1h --rate 10 --kill true >"$scratch/out" 2>"$scratch/err"
[ $? -eq 1 ] || fail 'a command that kills nothing passes the test'
expect_text "$scratch/err" 'kept running'
expect_text "$scratch/out" ' 0 kills'
passed 'chaos fails if its command kills nothing'

# ---- A cluster that forgets ----

# It waits until the load has completed some jobs, wipes all nodes, and tells chaos ($1) to stop.
cat >"$scratch/forget" <<END
#!/bin/sh
until "$kathikon" --json queues | jq -e 'any(.queues[]; .counts.completed >= 100)' >/dev/null; do sleep 0.2; done
kill -TERM "\$1"
for i in 1 2 3; do kill -KILL "\$(cat "$scratch/pid\$i")"; done
for i in 1 2 3; do while ! rm -rf "$scratch/node\$i"; do :; done; "$scratch/start" "\$i"; done
END
chmod +x "$scratch/forget"
unless_hung "$kathikon" chaos --yes --json --for 1h --rate 500 --kill "$scratch/forget \$PPID" >"$scratch/out" 2>"$scratch/err"
[ $? -eq 8 ] || fail "lost jobs are not seen: $(cat "$scratch/out" "$scratch/err")"
jq -e '.verdict == "broken" and .lost > 0' "$scratch/out" >/dev/null || fail "the verdict: $(cat "$scratch/out")"
passed "chaos sees a loss: $(jq -c .lost "$scratch/out") jobs"
