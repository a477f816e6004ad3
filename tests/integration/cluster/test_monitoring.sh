#!/usr/bin/env bash
# Tests that the health probes reflect whether a majority is available, and that the metrics track activity.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

cluster_make c 3
web=()
for node in 1 2 3; do
  pick_port
  web[node]=127.0.0.1:$port
  echo "listen_http = 127.0.0.1:$port" >>"$scratch/c/$node.conf"
done

# code NODE PATH: what the node answers.
code() {
  curl -s -o "$scratch/page" -w '%{http_code}' --max-time $((30 * factor)) "http://${web[$1]}$2"
}
answers() { # NODE PATH CODE [TEXT]
  [ "$(code "$1" "$2")" = "$3" ] && { [ $# -eq 3 ] || contains "$scratch/page" "$4"; }
}
# metric NODE NAME{LABELS}: its value.
metric() {
  curl -s --max-time $((30 * factor)) "http://${web[$1]}/metrics" | awk -v name="$2" '$1 == name { print $2 }'
}
shows() { # NODE METRIC VALUE
  [ "$(metric "$1" "$2")" = "$3" ]
}

# ---- C85: probes tell the truth ----
start_node c/1
within 10 answers 1 /healthz 200 || fail 'a node alone is alive'
answers 1 /readyz 503 || fail 'a node without the others says that it is ready'
start_node c/2
start_node c/3
for node in 1 2 3; do within 20 answers "$node" /readyz 200 || fail "node $node: $(cat "$scratch/page")"; done
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_NODES=$nodes_c
leader=$(cluster_leader "$nodes_c")
one=$((leader % 3 + 1))
other=$((one % 3 + 1))
within 20 answers "$leader" '/readyz?spare=true' 200 || fail "no voter may stop: $(cat "$scratch/page")"
stop_node "c/$one" KILL
within 20 answers "$leader" '/readyz?spare=true' 503 '2 of 3 voters' || fail "a second voter may stop: $(cat "$scratch/page")"
within 20 answers "$leader" /readyz 200 || fail 'two of three are enough'
within 20 shows "$leader" kathikon_voters_unavailable 1 || fail 'the stopped voter is not counted'
"$kathikon" cluster wait "$leader" >"$scratch/out" 2>&1 || fail "cluster wait: $(cat "$scratch/out")"
expect_text "$scratch/out" 'do not stop another voter'
stop_node "c/$other" KILL
within 20 answers "$leader" /readyz 503 majority || fail "one of three does not report the lost majority: $(cat "$scratch/page")"
within 20 grep -q 'event=health state=no_leader' "$scratch/c/$leader.log" || fail 'the log does not report the lost majority'
within 20 answers "$leader" /healthz 200 || fail 'a node without a majority must not be killed'
start_node "c/$one" --grace 600000
start_node "c/$other"
for node in 1 2 3; do within 20 answers "$node" /readyz 200 || fail "node $node: $(cat "$scratch/page")"; done
passed 'healthz and readyz tell of the node and of the majority'

# ---- An upload that lasts for minutes delays a node's shutdown ----
env "$mark=1" /usr/bin/python3 - "${web[one]#*:}" >"$scratch/upload" <<'PYTHON' &
import socket, sys, time
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as node:
    node.sendall(b"POST /v1/jobs HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                 b"Expect: 100-continue\r\nContent-Length: 1000000\r\n\r\n")
    print(node.recv(100), flush=True)
    for _ in range(2000):
        node.sendall(b" " * 400)
        time.sleep(0.1)
PYTHON
upload=$!
within 20 contains "$scratch/upload" '100 Continue' || fail "the upload has not begun: $(cat "$scratch/upload")"
within 20 answers "$other" '/readyz?spare=true' 200 || fail "no voter may stop: $(cat "$scratch/page")"
pid=${node_pid[c/$one]}
kill "$pid"
for node in "$leader" "$other"; do
  within 20 answers "$node" '/readyz?spare=true' 503 '2 of 3 voters' || fail "node $node counts a stopping voter: $(cat "$scratch/page")"
  within 20 shows "$node" "kathikon_member_connected{member=\"$one\"}" 1 || fail 'the upload has not delayed the shutdown'
done
kill "$upload"
wait "$pid" || fail 'the node has not shut down gracefully'
start_node "c/$one"
for node in 1 2 3; do within 20 answers "$node" '/readyz?spare=true' 200 || fail "node $node: $(cat "$scratch/page")"; done
passed 'a voter that is shutting down is not counted as available'

# ---- Metrics follow ----
for _ in 1 2 3; do "$kathikon" enqueue w --queue mail >/dev/null || fail 'enqueue'; done
"$kathikon" work --queue mail --exec true --max-jobs 1 >/dev/null 2>&1 || fail 'work'
for node in 1 2 3; do
  within 10 shows "$node" 'kathikon_jobs{queue="mail",state="available"}' 2 || fail "node $node: jobs"
  within 10 shows "$node" 'kathikon_jobs{queue="mail",state="completed"}' 1 || fail "node $node: completed"
  within 10 shows "$node" kathikon_has_leader 1 || fail "node $node: leader"
done
"$kathikon" queues pause mail >/dev/null || fail 'queues pause'
for node in 1 2 3; do within 10 shows "$node" 'kathikon_queue_paused{queue="mail"}' 1 || fail "node $node: paused"; done
leader_shows_follower() { # sets leader and follower
  leader=$(cluster_leader "$nodes_c")
  follower=$((leader % 3 + 1))
  shows "$leader" kathikon_is_leader 1 && shows "$leader" "kathikon_member_lag_entries{member=\"$follower\"}" 0
}
within 20 leader_shows_follower || fail 'the leader, and the lag of a follower'
[ "$(metric "$leader" kathikon_log_write_seconds_count)" -gt 3 ] || fail 'writes to the log'
backup_time() { for node in 1 2 3; do metric "$node" kathikon_backup_time_seconds; done | sort -n | tail -n 1 | cut -d . -f 1; }
mkdir "$scratch/nightly" "$scratch/failing"
printf '#!/bin/sh\nexit 1\n' >"$scratch/failing/rclone" && chmod +x "$scratch/failing/rclone"
nightly() { PATH=$scratch/failing:$build:$PATH "$root/deploy/backup" "$scratch/nightly" 1 "$@" >"$scratch/out" 2>&1; }
nightly store:backups && fail 'a backup succeeds without its upload'
expect_text "$scratch/out" 'cannot upload'
[ "$(backup_time)" -eq 0 ] || fail 'a failed upload counts as a backup'
rm "$scratch"/nightly/*.kth # The next backup could have the same name.
nightly || fail "the nightly backup: $(cat "$scratch/out")"
confirmed=$(backup_time)
[ "$confirmed" -gt 0 ] || fail 'a finished nightly backup does not count'
is_later() { before=$(date +%s) && [ "$before" -gt $((confirmed + 1)) ]; }
within 10 is_later || fail 'the clock has stopped'
"$kathikon" cluster backup "$scratch/backup" >/dev/null || fail 'backup'
given=$(backup_time)
[ "$given" -ge "$before" ] || fail "the last backup was at $given, not after $before"
passed 'metrics follow what happens'

# ---- A standby serves clients, and is ready without a vote ----
peer=$("$kathikon" --json cluster status | jq -r --argjson id "$follower" '.members[] | select(.id == $id) | .peer_address')
"$kathikon" cluster add --standby "$follower" "$peer" >/dev/null || fail 'cluster add --standby'
has_role() { # NODE ROLE: checks every node, because later commands can ask any node and a standby learns of its role last.
  local address
  for address in ${nodes_c//,/ }; do
    "$kathikon" --nodes "$address" --json cluster status | jq -e --argjson id "$1" --arg role "$2" \
      '.members[] | select(.id == $id) | .[$role]' >/dev/null || return 1
  done
}
within 10 has_role "$follower" standby || fail 'the standby has a vote'
"$kathikon" cluster status >"$scratch/out" 2>&1
expect_text "$scratch/out" 'even number of voters'
within 10 answers "$follower" /readyz 200 || fail "a standby is not ready: $(cat "$scratch/page")"
unless_hung "$kathikon" cluster replace "$follower" >"$scratch/out" 2>&1 || fail 'replace waits for the vote of a standby'
expect_text "$scratch/out" 'remains a standby'
expect_text "$scratch/out" 'does not repair a diverged node'
"$kathikon" cluster role "$follower" voter >/dev/null || fail 'cluster role voter'
within 10 has_role "$follower" voter || fail 'it has no vote'
"$kathikon" cluster role "$follower" king 2>"$scratch/out" && fail 'a king was made'
expect_text "$scratch/out" 'voter or standby'
passed 'a member without a vote'

# ---- How far a member is behind ----
leader=$(cluster_leader "$nodes_c")
behind=$((leader % 3 + 1))
witness=$((behind % 3 + 1)) # any node tells what the leader said
lags() { # TEST: of the milliseconds that the member is behind
  "$kathikon" --nodes "$(cut -d , -f "$witness" <<<"$nodes_c")" --json cluster status |
    jq -e --argjson id "$behind" ".members[] | select(.id == \$id) | .lag_ms | . != null and $1" >/dev/null
}
lags_by_metric() { # TEST: of the seconds that the leader tells, whichever of the others that is by now
  local node
  for node in "$leader" "$witness"; do metric "$node" "kathikon_member_lag_seconds{member=\"$behind\"}"; done |
    awk "{ lag = \$1; told = 1 } END { exit !(told && lag $1) }"
}
within 20 lags_by_metric '== 0' || fail 'a member that has everything is behind'
pid=${node_pid[c/$behind]}
kill -STOP "$pid"
"$kathikon" enqueue w >/dev/null || fail 'enqueue without one of three'
within 30 lags_by_metric '> 2' || fail 'the member that stands still is not behind'
within 30 lags '. > 2000' || fail 'cluster status does not tell that it is behind'
kill -CONT "$pid"
within 30 lags_by_metric '== 0' || fail 'the member is still behind'
within 30 lags '. == 0' || fail 'cluster status still says that it is behind'
passed 'how far a member is behind'

# ---- An edited members setting ----
grep -q event=members_differ "$scratch"/c/?.log && fail 'a node warns about an unchanged members setting'
stop_node c/1
sed -i '/^members/s/ 2=127.0.0.1/ 2=127.0.0.2/' "$scratch/c/1.conf"
start_node c/1
within 20 grep -q 'event=members_differ peer=2 configured=127.0.0.2' "$scratch/c/1.log" || fail 'the edit is ignored silently'
passed 'a node logs that its members setting differs from the cluster'
