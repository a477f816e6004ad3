#!/usr/bin/env bash
# Runs the conformance suite of the previous release against today's node. The further arguments are those of that release's rig.py.
#
#   tests/integration/compat/test_released_rows.sh released [ARGUMENT...]   with the release's packages, library and CLI
#   tests/integration/compat/test_released_rows.sh core [ARGUMENT...]       the same, with only a few rows for each kind of request
#   tests/integration/compat/test_released_rows.sh current [ARGUMENT...]    with today's clients, as after an application has upgraded them
#   tests/integration/compat/test_released_rows.sh quick                    the first rows of `current`, for Python
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
speed_up_runtimes
release_find
cd "$root" || exit 1
tree=$scratch/tree
suite=$tree/tests/integration/workers
mkdir "$tree"
release_extract "$tree" tests
# The upgrade step for a cluster with users whose other clients are anonymous.
sed -i '\,"PUT"\, "/v1/users/app",{h;s,app.*,anonymous"\, {"rights": ["cluster"]}),;G}' "$suite/token_run.py"

use_released_clients() {
  release_build
  release_extract "$tree" client deploy
  mkdir -p "$tree/build/release"
  ln -s "$release/include" "$tree/build"
  ln -s "$kathikond" "$build/flags" "$release/bin/kathikon" "$release/lib/libkathikon.a" "$tree/build/release"
  build=$tree/build/release
}

if [ "$*" = quick ]; then
  mapfile -t rows < <(jq -r 'map(select(.waits | not))[:3][].name' "$suite/rows.json")
  set -- current --runtime python "${rows[@]}"
fi
case ${1:-} in
released) use_released_clients ;;
core)
  use_released_clients
  mapfile -t rows < <(jq -r '.[].name' "$suite/management_rows.json")
  set -- "$@" "${rows[@]}" plain 'odd text' 'prefetch, slow after quick' 'claims, leader killed' 'session ended' 'discovered queues' \
    'kill -9' cancel quiet stop 'SIGTERM, grace over' 'unknown name' 'unstorable results' 'batch filled twice' \
    'member adds to its batch' 'step, after a cancel' 'full, steps' 'pools, limits' 'traces in the spool' 'an invalid job, a full queue'
  ;;
current)
  cp -r client deploy "$tree"
  sed -i s/Kathikon::Commit/Kathikon::Transactions/ "$suite/runtimes/ruby.rb" # The runtime patches this internal class.
  # The release's proxy does not know carried claims. It drops them, so that the workers repeat every claim where its rules apply.
  sed -i 's/^\( *\)rows = request.get("jobs", \[\])$/\1head, body = with_body(head, request) if request.pop("claim", None) else (head, body)\n&/' "$suite/proxy.py"
  # These rows test a behavior that was removed on purpose. So do the last two steps of a row that ends with advice to upgrade the node.
  omitted='^(compat, |bulk actions below|cancel a job that fails meanwhile)'
  # These rows expect a warning, or an outcome that hides a stop, a rollback or an unsavable step.
  omitted+='|^(session, short lifetime|pools, a client per queue|a handled exception|step, handled |stop swallowed, )'
  omitted+='|^(stop replaced, (one|last) attempt|around, presumed loss|transaction, (outage|ignored cancel)|checkpoint, unmarked$)'
  omitted+='|^(step, (rollback|failed commit|failure after commit)|an unmarked step runs again)'
  # These rows expect that a worker releases the jobs of an unreadable claim at once, and then claims them singly.
  omitted+='|^a (claim|job) unreadable'
  # This row expects a poll for control requests, which now arrive with the heartbeats.
  omitted+='|^heartbeats, held poll'
  # These rows expect that a worker claims a job of an unknown task, and fails it after KATHIKON_DEPLOY_WAIT_MS.
  omitted+='|^(unknown name|invalid deploy wait|settings, quoted numbers)'
  for file in "$suite"/*rows.json; do
    jq --arg omitted "$omitted" 'map(select(.name | test($omitted) | not) | if .steps[-1][-1] == "release 0.5" then .steps |= .[:-2] else . end)' \
      "$file" >"$scratch/rows" || fail "cannot read $file"
    mv "$scratch/rows" "$file"
  done
  ;;
*) fail 'the first argument must be released, core, current or quick' ;;
esac
in_own_session -C "$tree" "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" /usr/bin/python3 -B "$suite/rig.py" "${@:2}" || fail 'see above'
