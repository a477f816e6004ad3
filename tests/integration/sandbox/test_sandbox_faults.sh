#!/usr/bin/env bash
# Runs the Python tests in tests/integration/sandbox as the command of one sandbox. Arguments select tests, as for unittest.
directory=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[ -n "${SQS_ISOLATED:-}" ] || SQS_ISOLATED=1 exec "$directory/../sqs/isolate" "$0" "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$directory/../shell/common.sh"
export KTH_BUILD=$build PATH=$build:$PATH TMPDIR=$scratch KATHIKON_TIMEOUT=$((60 * factor))s PYTHONDONTWRITEBYTECODE=1 "$mark=1"
export PYTHONPATH=$root/client/python:$root/tests/integration/harness RUBYLIB=$root/client/ruby/lib

# A busy machine must not replace the leader.
env -C "$directory" "$kathikon" sandbox --settings "election_timeout = $((1000 + 250 * factor))" -- /usr/bin/python3 -m unittest -v "$@" ||
  fail 'a test has failed'
