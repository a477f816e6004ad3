#!/usr/bin/env bash
# Compares today's behavior with that of the newest release, or with --all, of every release. tests/releases/behavior/README.md
# describes the programs and their differences.
#
#   tests/integration/compat/test_behavior.sh [--all] [SUBJECT...]
#
# A subject is a directory in tests/releases/behavior, or `self` for the comparer's unit test. The default is all of them, but
# those in events/ only with --all.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
speed_up_runtimes
behavior=$root/tests/releases/behavior
export KATHIKOND=$kathikond KATHIKON=$kathikon KTH_BUILD=$build KTH_TIME_FACTOR=$factor PYTHONDONTWRITEBYTECODE=1
declare -A trees=([today]=$root)
releases=$("$root/tests/releases/build" --list)
if [ "${1:-}" = --all ]; then compared=$releases && shift; else compared=${releases##*$'\n'}; fi

# Takes each compared release's client directory from git, and adds it to `trees`.
extract_releases() {
  local version commit
  while read -r version commit; do
    trees[$version]=$scratch/trees/$version
    mkdir -p "${trees[$version]}"
    git -C "$root" archive "$commit" client | tar -x -C "${trees[$version]}" ||
      fail "cannot take the packages of $version from git; in a shallow clone, run git fetch --unshallow"
    /usr/bin/python3 -m compileall -q "${trees[$version]}/client/python/kathikon"
  done <<<"$compared"
}

# compare SUBJECT [OUTPUTS]: runs compare.py with the subject's differences.
compare() { /usr/bin/python3 "$behavior/compare.py" "$behavior/$1/differences.txt" "$root/CHANGELOG.md" "${@:2}"; }

# observe SUBJECT: writes $scratch/SUBJECT/VERSION.txt for each version, and today-VALUE.txt for each value of KATHIKON_COMPAT that a
# conflict needs. A release that is not compared gets an empty VERSION.skipped. The runs are concurrent, because they mostly wait.
observe() {
  local name names=("${!trees[@]}") version setting settings here code=0
  local -A runs=()
  settings=$(compare "$1") || return 1
  for setting in $settings; do names+=("today-$setting"); done
  for name in "${names[@]}"; do
    IFS=- read -r version setting <<<"$name"
    here=$scratch/$1/$name
    mkdir -p "$here" "$here.tmp"
    env -C "$here" "$mark=1" TMPDIR="$here.tmp" ${setting:+"KATHIKON_COMPAT=$setting"} \
      timeout -k 5 $((600 * factor)) "$behavior/$1/run" "$version" "${trees[$version]}" >"$here.txt" 2>"$here.log" </dev/null &
    runs[$name]=$!
  done
  while read -r version _; do [ -n "${trees[$version]:-}" ] || touch "$scratch/$1/$version.skipped"; done <<<"$releases"
  for name in "${!runs[@]}"; do
    wait "${runs[$name]}" && continue
    echo "FAILED: $1/run $name exited with code $?:"
    tail -n 40 "$scratch/$1/$name.log" | cut -c 1-300
    code=1
  done
  stop_started
  return "$code"
}

if [ $# -eq 0 ]; then
  set -- self
  for program in "$behavior"/*/run; do set -- "$@" "$(basename "${program%/run}")"; done
  [ "$compared" != "$releases" ] || set -- "$@" events/{python,ruby,rails}
fi
[ "$*" = self ] || extract_releases
for subject; do
  if [ "$subject" = self ]; then
    /usr/bin/python3 "$behavior/test_compare.py" || failed=1
    continue
  fi
  [ -x "$behavior/$subject/run" ] || fail "$subject is not a subject, because $behavior/$subject/run is not an executable file"
  observe "$subject" && compare "$subject" "$scratch/$subject" || failed=1
done
