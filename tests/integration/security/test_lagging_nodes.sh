#!/usr/bin/env bash
# Tests revoking, deleting, recreating and rotating access beside each kind of lagging node, with live workers.
# The arguments go to unittest, as in `-k full_disk`.
if [ -n "${SQS_ISOLATED:-}" ] && [ -z "${OWN_MOUNTS:-}" ]; then OWN_MOUNTS=1 exec unshare --mount "$0" "$@"; fi
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sqs/common.sh"

PYTHONPATH="$root/tests/integration/harness:$root/tests/integration/sqs" \
  /usr/bin/python3 -m unittest discover -v -s "$root/tests/integration/security/lagging" "$@" || fail 'see the error above'
