#!/usr/bin/env bash
# Runs the programs of changed_rules.py on the previous release's node, and then on its data before and after the raise.
#
#   tests/integration/compat/test_changed_rules.sh [KATHIKOND]   KATHIKOND is that release's node, if you already have it
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
[ $# -gt 0 ] || { release_build && set -- "$release/sbin/kathikond"; }

check() { # WHAT
  KATHIKON_URL=http://${node_http[node]} quietly /usr/bin/python3 -B "$root/tests/integration/compat/changed_rules.py" "$1"
}

kathikond=$1 start_node node --segment_size 8M
check old
check before
stop_node node
passed 'the programs work on the previous release'

start_node node --segment_size 8M
check held
passed 'the new node keeps the old rules until the raise'

quietly "$kathikon" --yes cluster upgrade
check after
passed 'the raise starts nothing, and earlier failures can be repaired by id'
check new
passed 'each program changes as the changelog says, and its upgrade step works'
