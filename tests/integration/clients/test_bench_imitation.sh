#!/usr/bin/env bash
# Tests the imitated disks and network of tests/bench/languages.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

KTH_BUILD=$build /usr/bin/python3 -B "$root/tests/bench/languages/imitation/check.py" || fail 'the imitation is wrong'
passed 'the imitation delays every sync and every byte'
