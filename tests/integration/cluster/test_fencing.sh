#!/usr/bin/env bash
# Tests forced recovery after a lost region. When the old nodes return with their data, their first handshake fences them off.
# Jobs that only the old nodes have can be copied to the new cluster.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

# Node 4 in the other region.
cluster_make r 3
pick_port
peer=127.0.0.1:$port
pick_port
new=127.0.0.1:$port
printf '%s\n' 'node_id = 4' 'join = yes' "listen_peer = $peer" "data = $scratch/r/4" "listen_client = $new" \
  'election_timeout = 500' >"$scratch/r/4.conf"
cluster_start r 3
# shellcheck disable=SC2154 # cluster_make sets it
old=$nodes_r
start_node r/4
within 20 "$kathikon" --nodes "$old" cluster add 4 "$peer" >"$scratch/out" 2>&1 || fail "cluster add: $(cat "$scratch/out")"
"$kathikon" --nodes "$old" cluster role 4 standby >"$scratch/out" 2>&1 || fail "cluster role: $(cat "$scratch/out")"

enqueue() { # NODES NUMBER: prints the ids of so many jobs
  local number
  for ((number = 0; number < $2; number++)); do printf '{"worker":"w"}\n'; done | "$kathikon" --nodes "$1" enqueue --jsonl -
}
has_all() {
  [ "$("$kathikon" --nodes "$new" --json stats --stale | jq -e .counts.available)" = 20 ]
}
enqueue "$old" 20 >"$scratch/before" || fail enqueue
within 20 has_all || fail 'the standby does not keep up'

# ---- Forced, while the old nodes are at work ----
force() {
  "$kathikond" --config "$scratch/r/4.conf" --force-new-cluster "$1" >"$scratch/out" 2>&1
}
stop_node r/4
force ask && fail 'a cluster was forced by asking'
id=$(sed -n 's/.* --force-new-cluster \([0-9a-f]*\)$/\1/p' "$scratch/out")
cp "$scratch/r/4/identity" "$scratch/identity"
force "$id" && fail 'a new cluster was made beside one that serves'
expect_text "$scratch/out" 'nothing was changed'
cmp -s "$scratch/r/4/identity" "$scratch/identity" || fail 'it has written something all the same'
passed 'no new cluster is forced while most of the old voters answer'

# ---- Jobs that the standby lacks; then the region is lost ----
enqueue "$old" 7 >"$scratch/late" || fail enqueue
for node in 1 2 3; do stop_node "r/$node" KILL; done
force "$id" || fail "the cluster is not forced: $(cat "$scratch/out")"

# ---- One old node restarts alone, and cannot apply its log ----
start_node r/1
"$kathikon" --nodes "${old%%,*}" cluster dump --stale >/dev/null 2>"$scratch/out"
expect_text "$scratch/out" 'has loaded its log only up to change'
"$kathikon" --nodes "${old%%,*}" cluster backup --stale "$scratch/empty" >"$scratch/out" 2>&1 && fail 'an empty backup was written'
expect_text "$scratch/out" 'the backup would be empty'
[ ! -e "$scratch/empty" ] || fail 'the rejected backup left a file'
stop_node r/1
passed '--stale does not pass off an unapplied log as an empty cluster'

# ---- Both clusters serve: the old nodes cannot reach the peer port of the forced node ----
pick_port
sed -i "s/^listen_peer .*/listen_peer = 127.0.0.1:$port/" "$scratch/r/4.conf"
for node in 1 2 3 4; do start_node "r/$node"; done
within 30 cluster_serves "$new" || fail "the forced node does not serve: $(tail -n 3 "$scratch/r/4.log")"
within 30 cluster_serves "$old" || fail "the old cluster does not serve: $(tail -qn 2 "$scratch"/r/[123].log)"

cluster_make copy 1
stored() { # NODES
  "$kathikon" --nodes "$1" --json stats | jq -e .counts.available
}
backup() { # NODES [FLAG...]
  "$kathikon" --nodes "$1" --yes cluster backup "$scratch/backup" "${@:2}" >"$scratch/out" 2>&1
}
expect_backup() { # JOBS NODES [FLAG...]
  backup "${@:2}" || fail "cluster backup ${*:2}: $(cat "$scratch/out")"
  rm -rf "$scratch/copy/1"
  "$kathikond" --config "$scratch/copy/1.conf" --restore "$scratch/backup" >"$scratch/out" 2>&1 || fail "restore: $(cat "$scratch/out")"
  cluster_start copy 1
  # shellcheck disable=SC2154 # cluster_make sets it
  [ "$(stored "$nodes_copy")" = "$1" ] || fail "cluster backup ${*:2}: $(stored "$nodes_copy") jobs instead of $1"
  stop_node copy/1
}
expect_no_backup() { # EXIT_CODE MESSAGE NODES [FLAG...]
  local code=0
  cp "$scratch/backup" "$scratch/earlier"
  backup "${@:3}" || code=$?
  [ "$code" = "$1" ] || fail "cluster backup ${*:3} exits with $code: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$2"
  cmp -s "$scratch/backup" "$scratch/earlier" || fail 'a failed backup replaced the earlier file'
  [ ! -e "$scratch/backup.part" ] || fail 'a failed backup left a partial file'
}
# The CLI starts at a random node, and three of the four nodes are old.
for ((i = 0; i < 3; i++)); do
  expect_backup 20 "$old,$new"
  [ "$("$kathikon" --nodes "$old,$new" cluster dump 2>/dev/null | grep -c '"kind":"job"')" = 20 ] || fail 'a dump of the old cluster'
  [ "$(cluster_leader "$old,$new")" = 4 ] || fail 'the status of the old cluster'
done
"$kathikon" --nodes "$old,$new" cluster dump --stale >/dev/null 2>"$scratch/out"
expect_text "$scratch/out" 'To read a node of the old cluster, list only that node'
pick_port
backup "$new,127.0.0.1:$port" || fail "a backup with a node down: $(cat "$scratch/out")"
expect_text "$scratch/out" "127.0.0.1:$port did not say which cluster it belongs to"
expect_no_backup 1 'belongs to cluster' "$new" --from "${old%%,*}"
"$kathikon" --nodes "$new" cluster wait "${old%%,*}" --for 0s >"$scratch/out" 2>&1 && fail 'a node of the old cluster counts as ready'
expect_text "$scratch/out" 'belongs to cluster'
passed 'cluster commands use the new cluster, even if the old nodes do not know about it'

# ---- The old nodes reach the forced node, and a producer knows all addresses ----
stop_node r/4
sed -i "s/^listen_peer .*/listen_peer = $peer/" "$scratch/r/4.conf"
start_node r/4
is_behind() { # NODE
  "$kathikon" --nodes "$1" --json cluster status 2>/dev/null | jq -e '.members[] | select(.self) | .state == "left behind"' >/dev/null
}
for node in ${old//,/ }; do within 30 is_behind "$node" || fail "$node is not left behind: $(tail -qn 2 "$scratch"/r/[123].log)"; done
for ((i = 0; i < 5; i++)); do enqueue "$old,$new" 4 || fail 'the producer gets an error'; done >"$scratch/after"
while read -r job; do
  "$kathikon" --nodes "$new" show "$job" >/dev/null || fail "job $job went to the old cluster"
done <"$scratch/after"
[ "$(wc -l <"$scratch/after")" -eq 20 ] || fail 'the producer lacks ids'
passed 'a lost region that comes back takes no job from a producer that knows all addresses'

# ---- What people see, also after a restart ----
first=${old%%,*}
stop_node r/1
start_node r/1
within 20 is_behind "$first" || fail 'a restart has made it forget'
http=127.0.0.1:$((${first#*:} + 80))
within 20 curl -s -o "$scratch/ready" "http://$http/readyz" || fail 'no HTTP port'
[ "$(curl -s -o "$scratch/ready" -w '%{http_code}' "http://$http/readyz")" = 503 ] || fail "readyz: $(cat "$scratch/ready")"
expect_text "$scratch/ready" 'fenced off'
within 20 contains "$scratch/r/1.log" 'event=left_behind' || fail 'the fenced-off node does not log its state'
[ "$(curl -s -o "$scratch/refusal" -w '%{http_code}' --json '{"worker":"w"}' "http://$http/v1/jobs")" = 503 ] || fail "$(cat "$scratch/refusal")"
expect_text "$scratch/refusal" 'fenced off'
"$kathikon" --nodes "$first" enqueue w >"$scratch/out" 2>&1 && fail 'it takes a job'
expect_text "$scratch/out" 'fenced off'
"$kathikon" --nodes "$first" cluster status >/dev/null 2>"$scratch/out"
expect_text "$scratch/out" 'node 1 is fenced off'
# What its page makes of it: nobody is to start the other old nodes again.
curl -s -H "Authorization: Bearer $(<"$scratch/r/1/pass")" "http://$http/v1/cluster?stale=true" >"$scratch/cluster"
cp -r client/dashboard "$scratch/page" # The repository's package.json would cause a warning about the module type.
node --input-type=module -e 'const {rules} = await import(process.argv[1]);
  console.log(rules.KathikonNoLeader.find({cluster: JSON.parse(process.argv[2])}).words)' \
  "$scratch/page/problems.js" "$(cat "$scratch/cluster")" >"$scratch/words" 2>&1
expect_text "$scratch/words" 'This node is fenced off'
passed 'it says so at /readyz, in its log, on its page, and to whoever asks it alone'

# ---- Backups ----
expect_backup 40 "$old,$new"
expect_no_backup 4 'fenced off' "$first" --timeout "$((500 * factor))ms"
expect_no_backup 4 "use the file 'pass'" "$first" --stale --timeout "$((500 * factor))ms"
as_first=(--token-file "$scratch/r/1/pass")
expect_no_backup 4 'fenced off' "$first" "${as_first[@]}" --timeout "$((500 * factor))ms"
expect_backup 27 "$first" "${as_first[@]}" --stale
passed 'a fenced-off node serves a backup only with --stale, and only to its local administrator'

# ---- The jobs that only it has ----
"$kathikon" --nodes "$first" "${as_first[@]}" cluster dump --stale >"$scratch/dump" 2>"$scratch/out" || fail "dump: $(cat "$scratch/out")"
curl -s -H "Authorization: Bearer $(<"$scratch/r/1/pass")" "http://$http/v1/jobs?whole=true&stale=true&state=available&limit=1000" >"$scratch/whole"
before=$(stored "$new")
for round in first second; do
  "$kathikon" --nodes "$new" cluster load "$scratch/dump" >"$scratch/out" 2>&1 || fail "the $round load: $(cat "$scratch/out")"
  [ "$(stored "$new")" -eq $((before + 7)) ] || fail "after the $round load there are $(stored "$new") jobs, of $before and 7"
done
while read -r job; do
  contains "$scratch/whole" "$job" || fail "GET /v1/jobs?whole=true&stale=true has no $job"
  "$kathikon" --nodes "$new" show "$job" >/dev/null || fail "job $job was not brought over"
done <"$scratch/late"
passed 'a dump of the old cluster gives the new one what it lacks, once'

# ---- A second forced recovery ----
stop_node r/1
cp "$scratch/r/1/identity" "$scratch/identity"
"$kathikond" --config "$scratch/r/1.conf" --force-new-cluster "$id" >"$scratch/out" 2>&1 && fail 'a second cluster was forced'
expect_text "$scratch/out" 'node 4 already runs a recovered cluster'
cmp -s "$scratch/r/1/identity" "$scratch/identity" || fail 'the rejected recovery changed the identity file'
passed 'no second cluster is forced while the recovered node responds'

# ---- Home again ----
"$kathikond" --config "$scratch/r/1.conf" --rejoin >"$scratch/out" 2>&1 || fail "rejoin: $(cat "$scratch/out")"
expect_text "$scratch/out" 'they can hold the only copy of a job'
start_node r/1
within 20 "$kathikon" --nodes "$new" cluster add 1 "$(sed -n 's/^members = 1=\([^ ]*\).*/\1/p' "$scratch/r/1.conf")" >"$scratch/out" 2>&1 ||
  fail "cluster add: $(cat "$scratch/out")"
"$kathikon" --nodes "$first" show "$(head -n 1 "$scratch/after")" >/dev/null || fail 'the old node does not serve the new cluster'
passed 'an old node comes home with --rejoin and cluster add'

recovered=$("$kathikon" --nodes "$new" --json cluster status | jq -r .cluster)
rejoin_cluster() { "$kathikond" --config "$scratch/r/$1.conf" --rejoin-cluster "$2" >"$scratch/out" 2>&1; }
stop_node r/1
cp "$scratch/r/1/identity" "$scratch/identity"
for bad in '' null 0000000000000000 "${recovered}0"; do
  rejoin_cluster 1 "$bad"
  [ $? -eq 64 ] || fail "--rejoin-cluster accepted '$bad'"
done
for known in "$recovered" "$id"; do
  rejoin_cluster 1 "$known" || fail "$(cat "$scratch/out")"
  expect_text "$scratch/out" "already belongs to cluster $recovered"
done
cmp "$scratch/r/1/identity" "$scratch/identity" || fail 'a node that had rejoined was emptied'
start_node r/1
stop_node r/2
rejoin_cluster 2 "$recovered" || fail "$(cat "$scratch/out")"
[ -e "$scratch/r/2/aside-identity" ] || fail 'an old node was not emptied'
passed '--rejoin-cluster empties only a node that has not rejoined'
