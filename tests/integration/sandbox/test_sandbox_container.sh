#!/usr/bin/env bash
# Runs the container command of docs/guides/failover.md as process 1 without capabilities, and drives it from another network namespace.
[ -n "${OWN_NETWORK:-}" ] || OWN_NETWORK=1 exec unshare --map-root-user --net "$0"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export TMPDIR=$scratch KATHIKON_TIMEOUT=$((30 * factor))s no_proxy='*' "$mark=1"
host=192.0.2.2
read -ra arguments < <(sed -n 's/^ *docker run .* kathikon sandbox //p' "$root/docs/guides/failover.md")

unshare --net sh -c ': >created; exec sleep 3600' &
inside=(nsenter --target $! --net)
within 30 test -e created || fail 'cannot create a network namespace'
quietly ip link add outer type veth peer name inner netns $!
quietly sh -ec 'ip address add 192.0.2.1/24 dev outer; ip link set outer up'
quietly "${inside[@]}" sh -ec "ip address add $host/24 dev inner; ip link set inner up; ip link set lo up"

begin() { # ARGUMENT...
  : >printed
  "${inside[@]}" unshare --pid --kill-child setpriv --bounding-set=-all "$kathikon" sandbox "$@" </dev/null >printed 2>messages &
  pid=$!
  within 60 contains printed ': leader' || fail "the sandbox did not start: $(cat messages)"
}
exposed() { "${inside[@]}" ss -Htln | awk '$4 !~ /^127.0.0.1:/ { print $4 }' | sort | xargs; }
post() { quietly unless_hung curl -sS --fail-with-body -X POST "$@"; }
enqueue() { post "http://$host:7680/v1/jobs" -H 'Content-Type: application/json' -d '{"worker": "mail"}' "$@"; }
job_count() { "${inside[@]}" "$kathikon" --nodes 127.0.0.1:7600 queues --json | jq '[.queues[].counts.available] | add // 0'; }

begin "${arguments[@]}"
expect_text messages 'without authentication'
[ "$(exposed)" = '0.0.0.0:7680 0.0.0.0:7690' ] || fail "these ports are exposed: $(exposed)"
enqueue -H 'Host: localhost:49152' # As through a published port.
for id in 1 2 3; do
  post "http://$host:7690/kill/$id"
  enqueue
  post "http://$host:7690/start/$id"
done
[ "$(job_count)" = 4 ] || fail "the cluster has $(job_count) jobs"
post "http://$host:7690/kill/all"
curl -s "http://$host:7680/"
[ $? -eq 7 ] || fail 'the shared port accepts connections without a node'
post "http://$host:7690/reset"
enqueue
[ "$(job_count)" = 1 ] || fail "after a reset, the cluster has $(job_count) jobs"
post "http://$host:7690/quit"
wait "$pid" || fail "the exit code is $?"
passed 'two ports serve another namespace through the loss of each node and a reset'

# Like a step of a CI job, the subshell exits once the sandbox is ready.
(
  "${inside[@]}" "$kathikon" sandbox --port 7600 </dev/null >step 2>messages &
  within 60 contains step ': leader'
) || fail "the sandbox did not start: $(cat messages)"
[ -z "$(exposed)" ] || fail "without --listen, these ports are exposed: $(exposed)"
unless_hung "${inside[@]}" "$kathikon" sandbox --port 7600 -- true 2>second && fail 'two sandboxes share a port'
expect_text second 127.0.0.1:7600
for command in reset quit; do
  quietly unless_hung "${inside[@]}" curl -sS --fail-with-body -X POST "http://127.0.0.1:7690/$command"
done
passed 'the ports are on loopback by default and outlive the parent, and a port in use is an error'
