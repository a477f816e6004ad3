#!/usr/bin/env bash
# Runs a user's first command on a fresh Debian system that has make and git but no compiler. The slow check `debian` runs
# this script, which needs root.
#
#   tests/integration/packaging/new_machine_check.sh [-s SUITE] [-u USER] [-a] [-w | COMMAND...]
#
# SUITE defaults to bookworm. -u creates USER with sudo permission and runs as that user instead of root. -a uses a source
# archive without .git. -w runs the commands of the GitHub Actions workflow. COMMAND defaults to `make run`.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/integration/shell/debian.sh
. "$root/tests/integration/shell/debian.sh"
own_namespaces "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$root/tests/integration/shell/common.sh"
# shellcheck source=tests/integration/packaging/workflow.sh
. "$root/tests/integration/packaging/workflow.sh"
trap systems_end EXIT
cd "$root" || exit 1

suite=bookworm user=root archive='' command=(make run)
while getopts s:u:aw option; do
  case $option in
  s) suite=$OPTARG ;;
  u) user=$OPTARG ;;
  a) archive=1 ;;
  w) command=(sh -ec "$(workflow_commands)") ;;
  *) fail 'it takes -s SUITE, -u USER, -a, and -w or a command' ;;
  esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || set -- "${command[@]}"

# source_to DIRECTORY: creates a clone with the current contents of this tree.
source_to() {
  if git rev-parse --git-dir >/dev/null 2>&1; then
    git clone -q --no-checkout "$root" "$1" && git -C "$1" reset -q || return 1
    git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - 2>/dev/null | tar -x -C "$1" || return 1
    [ -z "$archive" ] || rm -r "$1/.git"
  else
    mkdir "$1" && tar -c --exclude=./build . | tar -x -C "$1"
  fi
}

# type_in COMMAND...: what the user types in the clone.
type_in() {
  inside new runuser -u "$user" -- env PATH=/usr/local/bin:/usr/bin:/bin HOME="$home" KTH_TIME_FACTOR="$factor" \
    bash -c 'cd && cd kathikon && exec "$@"' type_in "$@"
}

system_base "$suite" "$(workflow_packages),sudo"
system_new new "$base"
packages_take new "$suite"
home=/root
if [ "$user" != root ]; then
  home=/home/$user
  inside new useradd --create-home --groups sudo "$user"
  echo '%sudo ALL=(ALL) NOPASSWD: ALL' >"$scratch/new/etc/sudoers.d/test"
fi
source_to "$scratch/new$home/kathikon" || fail 'the tree cannot be copied'
inside new chown -R "$user:" "$home/kathikon"

for harmless in 'make help' 'make -n' 'make -n check' 'make clean'; do
  # shellcheck disable=SC2086 # several words
  type_in $harmless >"$scratch/out" 2>&1 || fail "$harmless: $(tail -n 5 "$scratch/out")"
  if inside new sh -c 'command -v cc'; then fail "$harmless has installed a compiler"; fi
done
passed "$suite: a new system, in which make help, make -n and make clean install nothing"

begin=$SECONDS
type_in "$@" </dev/null >"$scratch/out" 2>&1
code=$? took=$((SECONDS - begin))
if [ "$code" -ne 0 ]; then
  # The new system is deleted on exit, together with the logs of its failed tests.
  find "$scratch/new$home/kathikon" -name '*.failed' -exec tail -v -n 60 {} +
  fail "$*, by $user, ended with $code after $took s: $(tail -n 40 "$scratch/out")"
fi
if [[ $* == *'make run'* ]]; then expect_text "$scratch/out" 'nothing lost'; fi
grep -aE '^(SKIPPED|MISSING): ' "$scratch/out"
packages_keep new "$suite"
passed "$suite: $*, by $user, as the first command ($took s)"
