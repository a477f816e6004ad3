#!/usr/bin/env bash
# Tests that the CLI immediately reports the cause of a beginner's mistakes: typos, wrong settings and missing things.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/cluster.sh"
cd "$root" || exit 1
said=$scratch/said

# says CODE TEXT ARGUMENT...: checks that the CLI exits with CODE and prints TEXT to stderr.
says() {
  local wanted=$1 words=$2 code
  shift 2
  unless_hung "$kathikon" "$@" >"$scratch/out" 2>"$said" </dev/null
  code=$?
  expect_text "$said" "$words"
  [ "$code" -eq "$wanted" ] || fail "$*: exit code $code: $(cat "$said")"
}

gives_up_with() { # TEXT ARGUMENT...
  unless_hung "$kathikon" "${@:2}" >"$scratch/out" 2>"$said" </dev/null
  [ $? -eq 4 ] && contains "$said" "$1"
}

# diagnoses TEXT ARGUMENT...: checks that the CLI gives up and explains why. The CLI omits an explanation that it cannot find within
# a second, so a busy machine may need several runs.
diagnoses() {
  within 30 gives_up_with "$@" || fail "${*:2}: no \"$1\" in: $(cat "$said")"
}

# ---- Mistyped words: no node is needed ----
says 2 "did you mean 'enqueue'?" enqeue w
says 2 "did you mean 'cluster status'?" cluster statsu
says 2 'did you mean --queue?' enqueue w --qeue x
says 2 'did you mean --timeout?' --timeot 3s stats
says 2 "kathikon enqueue mail.send --args '{\"to\":1}'" enqueue mail.send '{"to":1}'
says 2 "unknown command 'nothing/like/it'" nothing/like/it
says 2 "unexpected argument 'kth_****************'" stats kth_0123456789abcdef
printf 'node = a:1\n' >"$scratch/config"
KATHIKON_CONFIG=$scratch/config says 2 "line 1: unknown key 'node', did you mean nodes?" stats
"$kathikond" --listen_clinet 127.0.0.1:0 2>"$said" && fail 'kathikond takes any setting'
expect_text "$said" 'did you mean --listen_client?'
printf 'dta = x\n' >"$scratch/node.conf"
"$kathikond" --config "$scratch/node.conf" 2>"$said" && fail 'kathikond takes any key'
expect_text "$said" 'did you mean data?'
passed 'the nearest name of what was mistyped'

"$kathikon" help jobs >"$scratch/help"
for words in --help -h '--limit 3 -h'; do
  # shellcheck disable=SC2086
  "$kathikon" jobs $words | cmp -s "$scratch/help" || fail "kathikon jobs $words is not kathikon help jobs"
done

# ---- Help: each command has examples, and they are right ----
"$kathikon" completion bash | sed -n "s/^ *'.*') command='\(.*\)' ;;/\1/p" >"$scratch/commands"
[ "$(wc -l <"$scratch/commands")" -gt 50 ] || fail "these are not all commands: $(cat "$scratch/commands")"
# shellcheck disable=SC2034 # an example has it
KATHIKON_JOB_ID=00000000000000000000000000000001
while IFS= read -r command; do
  # shellcheck disable=SC2086 # it may have two words
  "$kathikon" help $command >"$scratch/help" || fail "help $command"
  grep -q '^usage: .* COMMAND$' "$scratch/help" && continue # the first of two words
  sed '1,/^examples:$/d; s/ [|>].*//; s/ -- .*//' "$scratch/help" >"$scratch/examples"
  [ -s "$scratch/examples" ] || fail "$command has no example: client/cli/examples.c"
  while IFS= read -r example; do
    eval "words=(${example#  kathikon })"
    "$kathikon" "${words[@]}" --help 2>"$said" | cmp -s "$scratch/help" || fail "no example for $command: $example: $(cat "$said")"
  done <"$scratch/examples"
done <"$scratch/commands"
passed "examples of $(wc -l <"$scratch/commands") commands"

# ---- A node, its three ports, and one that speaks TLS ----
deploy/tls/make-certs "$scratch/certs" ca >/dev/null || fail 'no authority'
deploy/tls/make-certs "$scratch/certs" node 1 >/dev/null || fail 'no certificate'
ca=$scratch/certs/ca.crt
pick_port && peers=127.0.0.1:$port
pick_port && nobody=127.0.0.1:$port
start_node plain --listen_peer "$peers"
start_node tls --listen_http '' --tls_ca "$ca" --tls_cert "$scratch/certs/node-1.crt" --tls_key "$scratch/certs/node-1.key"
client=${node_address[plain]} page=${node_http[plain]} secured=${node_address[tls]}
KATHIKON_TLS_CA=$ca quietly "$kathikon" stats

# Waiting is of no use: with an hour to wait, the answer is there all the same.
says 4 "an HTTP port; use the node's client port instead (7600" --nodes "$page" --timeout 1h stats
KATHIKON_TLS_CA=$ca says 4 "stats: $page is an HTTP port" --nodes "$page" --timeout 1h stats
says 4 "stats: $secured requires TLS; set KATHIKON_TLS_CA" --nodes "$secured" --timeout 1h stats
KATHIKON_TLS_CA=$ca says 4 "stats: $client does not use TLS, but KATHIKON_TLS_CA is set" --nodes "$client" --timeout 1h stats
passed 'a port that never serves this client is named at once'

kill -STOP "${node_pid[tls]}"
unless_hung "$kathikon" --nodes "$secured" --timeout 1h stats 2>"$scratch/slow" &
waits=$!
within 20 contains "$scratch/slow" 'waiting for a node' || fail "no message about the frozen node: $(cat "$scratch/slow")"
kill -CONT "${node_pid[tls]}"
wait "$waits"
[ $? -eq 4 ] || fail "the CLI did not give up: $(cat "$scratch/slow")"
expect_text "$scratch/slow" "stats: $secured requires TLS"
passed 'a port that was too slow for the first probe is probed again'

# It may help: what is most telling is said in the end.
diagnoses "$peers closes connections without responding; is it the client port" --nodes "$peers" --timeout 3s stats
diagnoses "$nobody: cannot connect: Connection refused" --nodes "$nobody" --timeout 500ms stats
diagnoses 'is an HTTP port' --nodes "$nobody,$page" --timeout 3s stats
passed 'the trouble that tells most is named'

# A person reads after a second what is waited for; who comes late is still asked.
env "$mark=1" script -qefc "'$kathikon' --nodes $nobody --timeout 1h stats" "$scratch/screen" >/dev/null </dev/null &
waits=$!
within 20 contains "$scratch/screen" "waiting for a node: $nobody: cannot connect: Connection refused" || fail "a terminal has: $(cat "$scratch/screen")"
start_node late --listen_client "$nobody" --listen_http ''
wait "$waits" || fail "the node came, and the tool ended with $?: $(cat "$scratch/screen")"
expect_text "$scratch/screen" 'feature level'
passed 'on a terminal it says what it waits for, and goes on'

# ---- One node of three ----
cluster_make most 3 'listen_http ='
start_node most/1
# shellcheck disable=SC2154 # set by cluster_make
alone() { "$kathikon" --nodes "$nodes_most" cluster status >"$scratch/out" 2>"$said" && contains "$said" 'node 1 cannot reach a majority: it reaches 1 of 3 voters, and 2 are required'; }
within 20 alone || fail "cluster status says: $(cat "$said" "$scratch/out")"
expect_text "$said" "This is only that node's view"
diagnoses 'node 1 cannot reach a majority' --nodes "$nodes_most" --timeout 2s stats
passed 'a missing majority is named'

cluster_make joining 2 'listen_http ='
peer=$(sed -n 's/^members = .* 2=//p' "$scratch/joining/2.conf")
sed -i "s/^members = .*/join = yes\nlisten_peer = $peer/" "$scratch/joining/2.conf"
start_node joining/2
# shellcheck disable=SC2154 # set by cluster_make
unjoined() { "$kathikon" --nodes "${nodes_joining#*,}" cluster status >"$scratch/out" 2>"$said" && contains "$said" 'is not in a cluster yet'; }
within 20 unjoined || fail "cluster status says: $(cat "$said" "$scratch/out")"
passed 'a node that has not joined a cluster does not report a missing majority'

# ---- KATHIKON_CONFIG, which both programs read ----
unset KATHIKON_NODES
printf '%s\n' '# a node' 'election_timeout = 500' "data = $scratch/plain" >"$scratch/node.conf"
KATHIKON_CONFIG=$scratch/node.conf "$kathikon" --nodes "$client" stats >/dev/null || fail "the tool does not pass over a node's file"
printf '\xef\xbb\xbfnodes = "%s"\r\ntimeout = 10m\r\n' "$client" >"$scratch/config"
KATHIKON_CONFIG=$scratch/config "$kathikon" stats >/dev/null || fail "the tool does not read its file"
KATHIKON_CONFIG=$scratch/config "$kathikond" --data "$scratch/x" --check-config >/dev/null 2>"$said" || fail "a node does not pass over the tool's file: $(cat "$said")"
"$kathikond" --config "$scratch/config" --data "$scratch/x" --check-config >/dev/null 2>"$said" && fail 'a node takes a setting of the tool'
expect_text "$said" 'nodes is a setting of the kathikon CLI'
printf 'data = "%s"\n' "$scratch/x" >"$scratch/node.conf"
"$kathikond" --config "$scratch/node.conf" --check-config >/dev/null 2>"$said" || fail "quotes are not understood: $(cat "$said")"
echo 'data = ~/kathikon' >"$scratch/node.conf"
HOME=$scratch "$kathikond" --config "$scratch/node.conf" --check-config >/dev/null 2>"$said" && fail '~ is taken for a folder'
expect_text "$said" 'node.conf:1: data = ~/kathikon: use an absolute path'
iconv -t UTF-16 "$scratch/node.conf" >"$scratch/node16.conf"
"$kathikond" --config "$scratch/node16.conf" --check-config >/dev/null 2>"$said" && fail 'UTF-16 is taken'
expect_text "$said" 'UTF-16'
passed 'configuration files as people write them'
