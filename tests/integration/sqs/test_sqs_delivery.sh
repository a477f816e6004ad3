#!/usr/bin/env bash
# Tests retention, delays, backoff and late deletes, on a node that is upgraded from feature level 4.
# shellcheck disable=SC2119 # The helpers take optional arguments.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

KTH_PRETEND_LEVEL=4 start_open_node
kathikon queues set before --executing-max 1 >/dev/null || fail 'the node accepts no command'
stop_node node
start_open_node --disks_encrypted yes
cd "$here" || exit 1
python3 -m unittest test_delivery.{Level4,Upgrade,Level5} || fail 'see above'
# A node keeps sending the older version of a claim for up to ten seconds after the upgrade.
stop_node node
start_open_node --disks_encrypted yes
python3 -m unittest test_delivery.{Level6,Permissions} || fail 'see above'
stop_node node
passed 'queue attributes apply to waiting messages'
