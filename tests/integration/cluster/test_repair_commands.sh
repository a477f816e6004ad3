#!/usr/bin/env bash
# Tests that the offline repair commands are harmless where they do not apply, and that the steps they recommend work.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

# ---- A cluster of one has nobody to rebuild it ----
start_node alone
id=$("$kathikon" --nodes "${node_address[alone]}" enqueue w) || fail enqueue
stop_node alone KILL
"$kathikond" --data "$scratch/alone" --rejoin >"$scratch/out" 2>&1 && fail 'the only copy was put aside'
expect_text "$scratch/out" 'no other node can rebuild it'
"$kathikond" --data "$scratch/new" --rejoin >"$scratch/out" 2>&1 && fail 'an empty folder is to be rebuilt by nobody'
[ -z "$(find "$scratch/new" -name 'wal*')" ] || fail 'it has begun a log where there was none'
start_node alone
"$kathikon" --nodes "${node_address[alone]}" show "$id" >/dev/null || fail 'the job is gone'
stop_node alone KILL
"$kathikond" --data "$scratch/alone" --join yes --listen_peer 127.0.0.1:1 --rejoin >"$scratch/out" 2>&1 &&
  fail 'the only copy was put aside, because join = yes was left in its settings'
start_node alone
quietly "$kathikon" stats
unset KATHIKON_NODES
passed 'a cluster of one is not emptied to be rebuilt by nobody'

# ---- Two of three are lost: the command that is printed works, on whichever node is left ----
cluster_make c 3
for i in 1 2 3; do start_node "c/$i"; done
# shellcheck disable=SC2154 # cluster_make sets it
within 20 "$kathikon" --nodes "$nodes_c" stats >/dev/null 2>&1 || fail 'no cluster'
enqueued=$(date +%s)
id=$("$kathikon" --nodes "$nodes_c" enqueue w) || fail enqueue
all_have_it() { # as the leader sees it
  local node
  for node in ${nodes_c//,/ }; do
    "$kathikon" --nodes "$node" --json cluster status |
      jq -e '(.members[] | select(.self) | .leader) and ([.members[].last_index] | unique | length == 1)' >/dev/null && return 0
  done
  return 1
}
within 10 all_have_it || fail 'a node lacks the job'
for i in 1 2 3; do stop_node "c/$i" KILL; done
"$kathikond" --config "$scratch/c/2.conf" --force-new-cluster ask >"$scratch/out" 2>&1 && fail 'a cluster was forced by asking'
! contains "$scratch/out" 'has diverged' || fail "an intact node is reported as diverged: $(cat "$scratch/out")"
said=$(sed -n 's/.* the last change was at \(.*\)\.$/\1/p' "$scratch/out")
[ "$(date -d "$said" +%s)" -ge "$enqueued" ] || fail "the last entry came at $enqueued, and not: $said"
command=$(sed -n 's/^ *kathikond \(--config .*\)/\1/p' "$scratch/out")
[ -n "$command" ] || fail "it names no command: $(cat "$scratch/out")"

# The Helm chart prints the same report without the manual steps, because they do not apply to a pod.
mkdir "$scratch/chart"
sed "s|^request=.*|request=$scratch/chart|" deploy/helm/kathikon/scripts/recover.sh >"$scratch/chart/recover.sh"
echo "exec '$kathikond' --config '$scratch/c/2.conf' \"\$@\"" >"$scratch/chart/node.sh"
echo 1 >"$scratch/chart/id"
echo kathikon-1 >"$scratch/chart/pods"
echo inspect >"$scratch/chart/action"
POD=kathikon-1 KATHIKON_DATA=$scratch/c/2 sh "$scratch/chart/recover.sh" >"$scratch/out" 2>&1 || fail "inspect: $(cat "$scratch/out")"
expect_text "$scratch/out" 'up to entry'
grep -qF 'kathikond --' "$scratch/out" && fail "the chart prints the manual steps: $(cat "$scratch/out")"
jq -eR --arg id "${command##* }" --arg said "$said" 'fromjson? | .node == 2 and .cluster == $id and .intact and .diverged == false and
  .new_cluster == null and (.changed_at_ms / 1000 | floor | todate) == $said' "$scratch/out" | matches true || fail "$(cat "$scratch/out")"
expect_text "$scratch/out" "$(jq -rR 'fromjson? | "up to entry \(.entry) of term \(.term),"' "$scratch/out")"
passed "the chart's report has the same facts as JSON, and omits the manual steps"

# This kubectl runs the init container when it is asked for the container's log.
cat >"$scratch/chart/kubectl" <<SCRIPT
#!/bin/sh
cd '$scratch/chart'
case \$1 in
create) for pair; do case \$pair in --from-literal=*) pair=\${pair#*=} && printf %s "\${pair#*=}" >"\${pair%%=*}" ;; esac; done ;;
logs) POD=\$2 KATHIKON_DATA='$scratch/c/2' sh ./recover.sh 2>&1 ;;
esac
SCRIPT
chmod +x "$scratch/chart/kubectl"
recover() { PATH=$scratch/chart:$PATH deploy/helm/kathikon/scripts/recover "$1" kathikon-1 >"$scratch/out" 2>&1; }
recover inspect || fail "recover inspect: $(cat "$scratch/out")"
expect_text "$scratch/out" 'up to entry'
recover 'force-new-cluster 0123456789abcdef' && fail "a rejected recovery counts as a success: $(cat "$scratch/out")"
expect_text "$scratch/out" 'start with their old data: kathikon-1'
passed "the chart's script fails if a pod rejects the request"

# This rclone downloads a file that is not a backup.
cat >"$scratch/chart/rclone" <<'SCRIPT'
#!/bin/sh
echo garbage >"$3"
SCRIPT
chmod +x "$scratch/chart/rclone"
echo 'restore garbage.kth' >"$scratch/chart/action"
init_container() {
  PATH=$scratch/chart:$PATH BACKUP_REMOTE=store: POD=kathikon-1 KATHIKON_DATA=$scratch/c/2 sh "$scratch/chart/recover.sh" >"$scratch/out" 2>&1
}
init_container && fail 'the chart restored a corrupt backup'
expect_text "$scratch/out" 'cannot restore'
rm "$scratch"/chart/{id,pods,action}
init_container || fail "the pod does not start after the request is cancelled: $(cat "$scratch/out")"
[ ! -e "$scratch/c/restoring" ] || fail 'the files of a failed restore stay on the volume'
passed "the chart deletes the files of a cancelled restore"

# shellcheck disable=SC2086
"$kathikond" $command >"$scratch/out" 2>&1 || fail "the command that it names: $(cat "$scratch/out")"
start_node c/2
within 20 "$kathikon" --nodes "$nodes_c" --timeout 1s show "$id" >/dev/null 2>&1 || fail 'node 2 does not go on alone'
passed 'a lost majority is left behind with the command that is printed'

node_mark_diverged c 3
"$kathikond" --config "$scratch/c/3.conf" --json --force-new-cluster ask >"$scratch/json" 2>"$scratch/out"
[[ $? -eq 64 && $(jq .diverged "$scratch/json") == true ]] || fail "the report is wrong: $(cat "$scratch/json" "$scratch/out")"
expect_text "$scratch/out" 'warning: node 3 has diverged'
expect_text "$scratch/out" 'index 7.'
passed 'forced recovery warns of a diverged node'

# ---- A --rejoin that was interrupted before it had moved the log's last segment ----
"$kathikond" --config "$scratch/c/3.conf" --rejoin --json >"$scratch/out" 2>&1 && fail '--rejoin ignored --json'
expect_text "$scratch/out" '--json works only with --force-new-cluster'
files=$(cd "$scratch/c/3" && cksum identity meta-* wal-*)
moved=("$scratch"/c/3/{meta,wal}-*)
for file in "${moved[@]::${#moved[@]}-1}"; do mv "$file" "${file%/*}/aside-${file##*/}"; done
"$kathikond" --config "$scratch/c/3.conf" --rejoin >"$scratch/out" 2>&1 || fail "rejoin: $(cat "$scratch/out")"
[ "$(cd "$scratch/c/3" && cksum aside-[^ps]* | sed s/aside-//)" = "$files" ] || fail "the saved files differ: $(ls "$scratch/c/3")"
[ -z "$(find "$scratch/c/3" -name 'wal-*')" ] || fail 'the rejoin left a new log segment'
passed 'a repeated --rejoin saves exactly the original files'

# ---- A backup that another one writes to is left alone ----
exec 9>"$scratch/b.part"
flock 9
"$kathikon" --nodes "${node_address[alone]}" cluster backup "$scratch/b" >"$scratch/out" 2>&1 && fail 'two backups write to one file'
expect_text "$scratch/out" 'another backup'
exec 9>&-
"$kathikon" --nodes "${node_address[alone]}" cluster backup "$scratch/b" >"$scratch/out" 2>&1 || fail "backup: $(cat "$scratch/out")"
"$kathikond" --verify "$scratch/b" >/dev/null || fail 'the backup is damaged'
passed 'a backup has its file for itself'

# ---- A restore on a node that has join = yes ----
pick_port
peer=127.0.0.1:$port
pick_port
printf '%s\n' 'node_id = 4' 'join = yes' "listen_peer = $peer" "data = $scratch/c/4" "listen_client = 127.0.0.1:$port" >"$scratch/c/4.conf"
restore=("$kathikond" --config "$scratch/c/4.conf" --restore)
"${restore[@]}" "$scratch/alone.log" >"$scratch/out" 2>&1 && fail 'a joining node accepted a file that is not a backup'
expect_text "$scratch/out" 'is damaged at offset 0'
"${restore[@]}" "$scratch/b" --data "$scratch/c/1" >"$scratch/out" 2>&1 && fail 'a joining node accepted a directory with data'
expect_text "$scratch/out" 'not empty'
"${restore[@]}" "$scratch/b" >"$scratch/out" 2>&1 || fail "restore: $(cat "$scratch/out")"
expect_text "$scratch/out" 'as a voter:   kathikon cluster add 4 HOST:PORT'
expect_text "$scratch/out" 'as a standby: kathikon cluster add --standby 4 HOST:PORT'
[ "$(ls "$scratch/c/4")" = LOCK ] || fail "the joining node has files: $(ls "$scratch/c/4")"
start_node c/4
unless_hung "$kathikon" --nodes "$nodes_c" cluster add --standby 4 "$peer" >"$scratch/out" 2>&1 || fail "cluster add: $(cat "$scratch/out")"
passed 'a restore leaves a joining node empty, so that it can be added'

# ---- A forced recovery on a node that has missed a membership change ----
# Node 4 knows two voters and reaches only node 2, which has since become a majority by itself.
admin() {
  unless_hung "$kathikon" --nodes "$nodes_c" --yes cluster "$@" >"$scratch/out" 2>&1 || fail "cluster $*: $(cat "$scratch/out")"
}
force() { # ID
  "$kathikond" --config "$scratch/c/4.conf" --force-new-cluster "$1" --json >"$scratch/json" 2>"$scratch/out"
}
start_node c/3
admin add 3 "$(sed -n 's/^members = .* 3=//p' "$scratch/c/3.conf")"
id=$("$kathikon" --nodes "$nodes_c" enqueue w) || fail enqueue
has_job() { "$kathikon" --nodes "127.0.0.1:$port" cluster dump --stale 2>/dev/null | matches -F "$id"; }
within 20 has_job || fail 'node 4 does not keep up'
stop_node c/4
admin remove 3
stop_node c/3
force ask
cluster=$(jq -r .cluster "$scratch/json")
cp "$scratch/c/4/identity" "$scratch/identity"
force "$cluster"
[[ $? -eq 73 && $(jq .new_cluster "$scratch/json") == null ]] || fail "an outdated node was recovered: $(cat "$scratch/out")"
expect_text "$scratch/out" 'node 2 has a newer list of members'
cmp -s "$scratch/c/4/identity" "$scratch/identity" || fail 'the rejected recovery changed the identity file'
stop_node c/2
rm -r "$scratch/c/2"
start_node c/2
force "$cluster" || fail "an emptied member prevents the recovery: $(cat "$scratch/out")"
expect_text "$scratch/out" "as cluster $(jq -r .new_cluster "$scratch/json"),"
passed 'a member with a newer configuration prevents a forced recovery, but an emptied member does not'
