#!/usr/bin/env bash
# Runs docs/operations/cluster.md and the runbooks verbatim on eight simulated machines. `make debcheck` does the same on fresh
# systems with the Debian packages. A second driver then repeats pages on a cluster with a history.
#
#   test_runbooks.sh                    the first driver, and the short form of the second
#   test_runbooks.sh history [PART...]  the whole second driver, or some parts of it, each on a separate cluster and in parallel
#   test_runbooks.sh shell              builds the history, and opens a shell on the workstation
#
# The second driver pastes into each shell in $KTH_SHELLS, by default bash and zsh. Its short form uses only zsh. With
# KTH_FROM_RELEASE=1, the previous release builds the history of the `history` form, and the cluster is then upgraded.
# shellcheck source=tests/integration/shell/machines.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/machines.sh"

with_history() { # PART SHELL
  KTH_DISK_SIZE=1g follow "env factor=$factor part=$1 shell=$2 follow_history" 10.0.0.{1..10} 10.1.0.{6..8}
}

case ${1:-}:$# in
:0) ;;
shell:1) follow_seconds=0 with_history shell bash && exit ;;
part:3) follow_seconds=900 with_history "$2" "$3" && exit ;;
history:*)
  [ $# -gt 1 ] || set -- history region majority members names nodes upgrade access jobs restore
  for part in "${@:2}"; do for shell in ${KTH_SHELLS:-bash zsh}; do echo "$part $shell"; done; done |
    xargs -n 2 -P 9 tests/integration/packaging/test_runbooks.sh part || fail 'a part has failed'
  exit
  ;;
*) fail 'usage: test_runbooks.sh [history [PART...] | shell]' ;;
esac

follow follow_runbooks 10.0.0.{1..4} 10.1.0.{4..6}
with_history short zsh

for file in docs/runbooks/*.md; do
  name=$(basename "$file" .md)
  [ "$name" != README ] || continue
  grep -q "($name.md)" docs/runbooks/README.md || fail "the list of runbooks has no $name"
  [ "$name" != kubernetes ] || continue # tests/kubernetes/check_runbooks.sh runs that page.
  [ "$name" != expired-messages ] || continue # sqs/test_delivery.py sends that page's requests.
  [ "$name" != limits ] || continue # cluster/test_usage.sh reads the reports that the page describes.
  [ "$name" != restart-loop ] || continue # The page has no script, and tests/vm/steps/services.sh causes and ends such loops.
  grep -q "^page runbooks/$name" tests/integration/machine/follow_runbooks || fail "nobody tries $name.md"
  grep -q "runbooks/$name" tests/integration/machine/follow_history || fail "follow_history does not repeat $name.md"
done
passed 'all runbooks are listed, and tried'
