#!/usr/bin/env bash
# Tests the access that clients get by default: on a node behind a proxy, after the last user, on a removed node, and with a new token.
# Also tests that a follower verifies the leader's name.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/server_names.sh
. "$root/tests/integration/shell/server_names.sh"
cd "$scratch" || exit 1
export KATHIKON_TIMEOUT=$((30 * factor))s

rejects() { # CODE TEXT ARGUMENT...
  local code=0
  "$kathikon" --yes "${@:3}" >out 2>&1 || code=$?
  [ "$code" = "$1" ] || fail "${*:3} exits with $code: $(cat out)"
  expect_text out "$2"
}
as_node() { quietly "$kathikon" --yes --token-file "$1/pass" "${@:2}"; }

# ---- A node that other machines can reach ----
for setting in 'http_hosts jobs.example.org' 'advertise_client 192.0.2.1:7600'; do
  start_node exposed "--${setting% *}" "${setting#* }"
  as_node exposed stats
  rejects 1 'user set anonymous cluster' stats
  rejects 1 'needs a user' user set guest cluster
  stop_node exposed
done
start_node exposed --http_hosts jobs.example.org --insecure yes
quietly "$kathikon" stats
stop_node exposed
start_node exposed --http_hosts jobs.example.org
as_node exposed user set anonymous cluster
quietly "$kathikon" stats
stop_node exposed
passed 'a node behind a proxy grants anonymous access only on request'

# ---- The last user ----
start_node last
quietly "$kathikon" user set admin cluster --token-to admin.token
quietly "$kathikon" --yes --token-file admin.token user delete admin
as_node last cluster snapshot
stop_node last
start_node last
as_node last user set admin cluster
as_node last user delete admin
rejects 1 'requires authentication' stats
stop_node last
passed 'anonymous stays closed after the last user, and the local admin token keeps working'

# ---- The first user, through a follower ----
cluster_make c 3
cluster_start c 3
export KATHIKON_NODES=${nodes_c:?}
leader=$(cluster_leader "$nodes_c")
follower=$((leader % 3 + 1))
http() { # NODE TOKEN PATH [CURL_ARGUMENT...]: prints the status
  curl -s -o body -w '%{http_code}' ${2:+-H "Authorization: Bearer $2"} "${@:4}" "127.0.0.1:$((${node_address[c/$1]##*:} + 80))/$3"
}
admin=$("$kathikon" token)
half=$(printf %s6b617468696b6f6e "$admin" | sha256sum)
hash=$(printf %s "${half%% *}" | sha256sum)
[ "$(http $follower '' v1/users/admin -X PUT --json '{"rights":["cluster"]}')" = 401 ] || fail "a first user without a token: $(cat body)"
[ "$(http $follower '' v1/users/admin -X PUT --json "{\"rights\":[\"cluster\"],\"hash\":\"${hash%% *}\"}")" = 201 ] || fail "$(cat body)"
export KATHIKON_TOKEN=$admin
passed 'an anonymous client learns that it has created the first user, even through a follower'

# ---- A new access token ----
app=$("$kathikon" user set app 'enqueue,claim,inspect:*' 2>out) || fail "$(cat out)"
kill -STOP "${node_pid[c/$leader]}"
status=$(http $follower "$app" 'v1/queues?stale=true')
kill -CONT "${node_pid[c/$leader]}"
[ "$status" = 200 ] || fail "a follower does not know the new access token: $(cat body)"
passed 'a new access token works on a follower without another message from the leader'

# ---- Narrower permissions ----
job=$("$kathikon" enqueue pay --queue pay --max-attempts 1) || fail enqueue
session=$(printf %032d 7)
[ "$(http "$leader" "$app" "v1/sessions/$session" -X PUT --json '{"ttl_ms":3600000}')" -lt 300 ] || fail "$(cat body)"
http "$leader" "$app" v1/jobs/claim --json "{\"queues\":[\"pay\"],\"session\":\"$session\",\"number\":1}" >/dev/null
expect_text body "$job"
quietly "$kathikon" user set app claim,inspect:pay
[ "$(http "$leader" "$app" "v1/sessions/$session/heartbeat" -X POST)" = 200 ] || fail "the session is lost: $(cat body)"
expect_text body "$job"
passed 'a session keeps its jobs when its user loses the permission for all queues'

# ---- A removed node ----
gone=$(cluster_leader "$nodes_c")
peer=$("$kathikon" --json cluster status | jq -r ".members[] | select(.id == $gone).peer_address")
cluster=$("$kathikon" --json cluster status | jq -er .cluster) || fail 'no cluster id'
serves_app() { [ "$(http "$gone" "$app" "v1/jobs/$job?stale=true")" = 200 ]; }
serves_only_its_administrator() {
  rejects 4 'was removed from the cluster' --nodes "${node_address[c/$gone]}" --timeout $((500 * factor))ms stats --stale
  [ "$(http "$gone" "$app" "v1/jobs/$job?stale=true&timeout_ms=$((500 * factor))")" = 503 ] || fail "$(cat body)"
  [ "$(http "$gone" '' healthz)" = 200 ] || fail "the probe fails: $(cat body)"
  "$kathikon" --nodes "${node_address[c/$gone]}" --json cluster status >out 2>&1
  expect_text out "$cluster"
  within 30 "$kathikon" --token-file "c/$gone/pass" --nodes "${node_address[c/$gone]}" stats --stale >out 2>&1 || fail "$(cat out)"
}
within 30 serves_app || fail "a member does not serve: $(cat body)"
quietly "$kathikon" --nodes "${node_address[c/$gone]}" cluster snapshot # After a restart, the node loads its users and jobs without a leader.
quietly "$kathikon" --yes cluster remove "$gone"
within 30 test -e "c/$gone/removed" || fail "node $gone does not record its removal: $(tail -n 3 "c/$gone.log")"
serves_only_its_administrator
for node in 1 2 3; do stop_node "c/$node"; done
start_node "c/$gone"
serves_only_its_administrator
for node in 1 2 3; do [ $node = "$gone" ] || start_node "c/$node"; done
quietly "$kathikon" cluster add "$gone" "$peer"
within 30 serves_app || fail "a node that was added again does not serve: $(cat body)"
within 30 test ! -e "c/$gone/removed" || fail 'a node that was added again still counts as removed'
passed 'a removed node serves only its local administrator, even after a restart without its peers, until it is added again'
for node in 1 2 3; do stop_node "c/$node" KILL; done

# ---- The leader's advertised address belongs to another service of the same CA ----
for what in ca 'node 1' 'node 2'; do
  # shellcheck disable=SC2086 # words
  quietly "$root/deploy/tls/make-certs" certs $what
done
pick_port
start_other_service certs DNS:wiki.example.org
cluster_make tls 2 "tls_ca = $scratch/certs/ca.crt" "advertise_client = 127.0.0.1:$port"
for node in 1 2; do start_node "tls/$node" --tls_cert "certs/node-$node.crt" --tls_key "certs/node-$node.key"; done
rejects_the_service() {
  for node in 1 2; do
    curl -s -o /dev/null -H "Authorization: Bearer $(<"tls/$node/pass")" \
      "127.0.0.1:$((${node_address[tls/$node]##*:} + 80))/v1/queues?timeout_ms=$((200 * factor))"
  done
  grep -q 'event=forward_lost .*is for wiki.example.org, but must name 127.0.0.1' tls/*.log
}
within 30 rejects_the_service || fail "no follower rejects the certificate: $(tail -qn 3 tls/*.log)"
[ ! -s received ] || fail 'the other service has received data'
passed 'a follower sends its local admin token only to a node'
