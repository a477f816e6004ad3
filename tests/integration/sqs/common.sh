# The start of every SQS test. It restarts the test under ./isolate, where the default ports are free.
# shellcheck shell=bash
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
if [ -z "${SQS_ISOLATED:-}" ]; then SQS_ISOLATED=1 exec "$here/isolate" "$0" "$@"; fi
# shellcheck source=tests/integration/shell/common.sh
. "$here/../shell/common.sh"
[ "$(ip -o link show up | wc -l)" -eq 1 ] || fail 'the network namespace has more than loopback'
export PATH=$build:/usr/bin:$PATH HOME=$scratch PYTHONDONTWRITEBYTECODE=1 KATHIKON_TIMEOUT=$((30 * factor))s "$mark=1"

# start_open_node [FLAG...]: starts a node without users at $SQS_ENDPOINT.
start_open_node() {
  start_node node --listen_client 127.0.0.1:7600 --election_timeout 100 "$@"
  within 30 curl -sf -o /dev/null "$SQS_ENDPOINT/readyz" || fail "the node is not ready: $(tail -n 3 "$scratch/node.log")"
}
