#!/usr/bin/env bash
# Checks what a local node reads, writes and keeps in memory, and that it starts in the environment of a TLS client.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

enqueue() {
  unless_hung "$kathikon" enqueue mail "$@" >/dev/null || fail "the node accepts no job: $(tail -n 3 "$scratch/node.log")"
}
# counter FILE NAME: prints a number from the node's file in /proc.
counter() {
  awk -v name="$2:" '$1 == name { print $2 }' "/proc/${node_pid[node]}/$1"
}

for start in 1 2 3 4; do
  start_node node
  enqueue
  within 20 test -e "$scratch/node/wal-0000000000000002" || fail 'the log has no spare segment'
  (($(counter io wchar) < 3 << 20)) || fail "start $start wrote $(counter io wchar) bytes"
  (($(counter io rchar) < 4 << 20)) || fail "start $start read $(counter io rchar) bytes"
  stop_node node
done
(($(du -sm "$scratch/node" | cut -f 1) >= 128)) || fail 'the space for two segments is not reserved'
passed 'an empty node reserves its log without writing or reading all of it'

# Sanitizers replace the allocator.
if ! grep -qaE '__[at]san_init' "$kathikond"; then
  noise 600000 1 | jq -R . >"$scratch/args"
  KATHIKON_STATE_MAX=256M start_node node
  enqueue
  for _ in {1..60}; do enqueue --args-file "$scratch/args"; done
  (($(counter status RssAnon) < 45 << 10)) || fail "a small node uses $(counter status RssAnon) KiB"
  stop_node node
  passed 'a node with a small state_max has small buffers'
fi

certs=$scratch/certs
for kind in ca 'client mailer' 'node 1 127.0.0.1'; do
  # shellcheck disable=SC2086 # The words are separate arguments.
  "$root/deploy/tls/make-certs" "$certs" $kind >/dev/null 2>&1 || fail "cannot create the certificate '$kind'"
done
KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/mailer.crt KATHIKON_TLS_KEY=$certs/mailer.key start_node node
enqueue
within 20 contains "$scratch/node.log" event=client_tls_ignored || fail 'the node does not warn that it runs without TLS'
stop_node node
KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/node-1.crt KATHIKON_TLS_KEY=$certs/node-1.key start_node node
KATHIKON_TLS_CA=$certs/ca.crt enqueue
passed "a local node ignores a client's certificate in the environment, and uses a server's"
