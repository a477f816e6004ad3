#!/usr/bin/env bash
# Tests retention, delays, backoff and late deletes.
# shellcheck disable=SC2119 # The helpers take optional arguments.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

start_open_node --disks_encrypted yes
cd "$here" || exit 1
python3 -m unittest test_delivery.{Delivery,Permissions} || fail 'see above'
stop_node node
passed 'queue attributes apply to waiting messages'
