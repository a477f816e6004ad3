#!/usr/bin/env bash
# Runs move.py of docs/guides/migrating.md against Redis and a node, and disturbs the script at each of its steps.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"
export PYTHONPATH=$root/client/python REDIS_URL=unix://$scratch/redis.sock
cd "$scratch" || exit 1
blocks "$root/docs/guides/migrating.md" .
start_node node --election_timeout 100
redis-server --port 0 --unixsocket redis.sock --save '' --set-proc-title no >redis.log &
within 30 test -S redis.sock || fail "Redis did not start: $(cat redis.log)"
unless_hung /usr/bin/python3 -B "$root/tests/integration/docs/disturb_move.py" || fail "a job was lost, doubled or changed"
passed "each scheduled job ends up in exactly one system"
