# Clusters of real nodes for shell tests. Source this file after common.sh. Each cluster has a directory $scratch/NAME with
# N.conf, N.log and the data directory N for each node. The variable nodes_NAME holds its client addresses.
# For start_node, stop_node, node_pid and node_address, a node is called NAME/N.
# shellcheck shell=bash

# A busy machine must not cause elections that the test did not ask for.
election_timeout=$((250 + 250 * factor))

# cluster_make NAME COUNT [LINE...]: the configuration files, with the lines in each; starts nothing.
cluster_make() {
  local name=$1 count=$2 node members='' clients=''
  shift 2
  mkdir -p "$scratch/$name"
  for ((node = 1; node <= count; node++)); do
    pick_port
    members+="${members:+ }$node=127.0.0.1:$port"
  done
  for ((node = 1; node <= count; node++)); do
    pick_port
    node_address[$name/$node]=127.0.0.1:$port
    clients+="${clients:+,}127.0.0.1:$port"
    printf '%s\n' "node_id = $node" "members = $members" "data = $scratch/$name/$node" "listen_client = 127.0.0.1:$port" \
      "election_timeout = $election_timeout" "$@" >"$scratch/$name/$node.conf"
  done
  declare -g "nodes_$name=$clients"
}

# node_mark_diverged NAME N: marks a stopped node as diverged at log index 7. See node/storage/identity.c for the layout of the file.
node_mark_diverged() {
  /usr/bin/python3 - "$scratch/$1/$2/identity" <<'PYTHON' || fail 'cannot edit the identity file'
import ctypes, pathlib, struct, sys
checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
checksum.argtypes, checksum.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64
path = pathlib.Path(sys.argv[1])
fields = bytearray(path.read_bytes()[:-8])
struct.pack_into("<Q", fields, 56, 7)
path.write_bytes(fields + struct.pack("<Q", checksum(bytes(fields), len(fields))))
PYTHON
}

# cluster_serves NODES: a linearizable read is answered.
cluster_serves() {
  "$kathikon" --nodes "$1" --timeout 2s stats >/dev/null 2>&1
}

# cluster_start NAME COUNT: all, until they serve.
cluster_start() {
  local node nodes=nodes_$1
  for ((node = 1; node <= $2; node++)); do start_node "$1/$node"; done
  within 30 cluster_serves "${!nodes}" || fail "the cluster $1 does not serve: $(tail -qn 3 "$scratch/$1"/*.log)"
}

has_payload_max() { # NODES
  "$kathikon" --nodes "$1" --json stats 2>/dev/null | jq -e '.payload_bytes_max > 0' >/dev/null
}

# cluster_stores_payloads NODES: waits until large args go to disk. A cluster serves as soon as it has a majority, but it sets
# payload_max only after all voters have reported their limits.
cluster_stores_payloads() {
  within 30 has_payload_max "$1" || fail 'the cluster has not set payload_max'
}

print_leader() { # NODES
  "$kathikon" --nodes "$1" --json cluster status 2>/dev/null | jq -er '.members[] | select(.leader) | .id'
}

# cluster_leader NODES: prints the id of the leader, waiting for an election if necessary.
cluster_leader() {
  within 30 print_leader "$1"
}

completed_at_least() { # NODES COUNT
  "$kathikon" --nodes "$1" --json stats 2>/dev/null | jq -e ".completed_total >= $2" >/dev/null
}

# cluster_completes NODES COUNT: waits until the workers have completed COUNT more jobs.
cluster_completes() {
  local before
  before=$("$kathikon" --nodes "$1" --timeout $((30 * factor))s --json stats | jq .completed_total) &&
    within 60 completed_at_least "$1" $((before + $2))
}
