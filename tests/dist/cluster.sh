#!/usr/bin/env bash
# Takes three static nodes with mutual TLS and host names through leader kills, and compares their digests. Nodes 1 and 2 run in a
# root directory without libraries or time zones. Node 3 has the other architecture, and runs under qemu-user.
# shellcheck source=tests/dist/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"
export KATHIKON_TIMEOUT=$((30 * factor))s

mkdir empty
cp "$kathikond" empty
env -i "$(command -v chroot)" empty /kathikond --data /data 2>log &
runs_job "$kathikon" || fail "the node ran no job in an empty root: $(cat log)"
kill $!
wait $! || fail "the node exited with $?"
passed 'a node that is the only file in its root directory runs a job'

mkdir etc proc data
echo '127.0.0.1 localhost node1 node2 node3' >etc/hosts
mount --bind etc/hosts /etc/hosts # For the programs outside the root.
printf '%s: sss\n' hosts passwd group >etc/nsswitch.conf
certificate() { quietly "$native/bin/kathikon-make-certs" certs "$@"; }
certificate ca
certificate client app
for n in 1 2 3; do certificate node $n node$n; done
chown -R 10001 certs data

pids=()
start() { # ID
  local run=(unshare --root="$scratch" --mount-proc --setuid 10001 --setgid 10001 "/$native/bin/kathikond")
  [ "$1" != 3 ] || run=("qemu-$foreign" "$foreign/bin/kathikond")
  env -i "${run[@]}" --node_id "$1" --data "data/$1" --members '1=node1:7701 2=node2:7702 3=node3:7703' \
    --listen_client "127.0.0.1:760$1" --segment_size 8M --election_timeout $((1000 * factor)) --http_tls yes --tls_clients yes \
    --tls_ca certs/ca.crt --tls_cert "certs/node-$1.crt" --tls_key "certs/node-$1.key" 2>>"log$1" &
  pids[$1]=$!
}

agree() {
  for n in 1 2 3; do
    "$kathikon" --nodes node$n:760$n --json stats --stale | jq -ec 'select(.digest) | [.applied_index, .digest, (.counts | add)]' || return
  done >states
  [ "$(uniq states | wc -l)" -eq 1 ]
}

export KATHIKON_NODES=node1:7601,node2:7602,node3:7603
export KATHIKON_TLS_CA=certs/ca.crt KATHIKON_TLS_CERT=certs/app.crt KATHIKON_TLS_KEY=certs/app.key
for n in 1 2 3; do start $n; done
for n in 1 2 3; do
  quietly unless_hung "$kathikon" cluster wait
  quietly "$kathikon" cluster transfer $n
  quietly "$kathikon" cron set report$n @yearly --zone Asia/Calcutta --worker report
  jq -nc --arg n $n 'range(200) | {worker: "t", args: {text: ("żółw ☃" * (1 + . * 5))}, priority: (. % 4), unique_key: "é\($n)-\(.)"}' >jobs.jsonl
  quietly chroot . "/$native/bin/kathikon" enqueue --jsonl jobs.jsonl
  runs_job "$kathikon" || fail "no job ran with the leader $n"
  quietly curl -fsS --noproxy '*' --cacert certs/ca.crt --cert certs/app.crt --key certs/app.key https://node$n:768$n/metrics
  expect_text log$n event=leader_ready
  kill -KILL "${pids[n]}"
  wait "${pids[n]}" 2>/dev/null
  quietly "qemu-$foreign" "$foreign/bin/kathikon" enqueue after.kill
  start $n
  passed "node $n led the cluster, and was killed"
done
quietly unless_hung "$kathikon" cluster wait
within 30 agree || fail "the nodes differ: $(cat states)"
expect_text states ',606]'
passed "two $native nodes and one $foreign node have the same 606 jobs and digest"
