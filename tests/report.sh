#!/usr/bin/env bash
# Runs a command that runs tests through make, and ends its output with a report: the costliest tests, the warnings, each failure
# with the command that repeats it, and the totals. Exits with the command's exit code.
#
#   tests/report.sh COMMAND [ARGUMENT...]
#
# Calls can be nested, and only the outermost call reports. run.sh appends the result of each test to the file $KTH_RESULTS.
set -uo pipefail
[ -z "${KTH_RESULTS:-}" ] || exec "$@"

work=$(mktemp -d) || exit 2
trap 'rm -rf -- "$work"' EXIT
export KTH_RESULTS=$work/results
: >"$KTH_RESULTS"
# The file descriptor is chosen by the shell, because the low numbers may belong to make's job server. tee outlives an
# interrupt, or make would die of SIGPIPE before it deletes its unfinished files.
{ "$@" 2>&1 >&"$stdout" {stdout}>&- | tee -i "$work/errors" >&2; } {stdout}>&1
code=$?

# Prints the files that make failed to create. Those are the logs of failed tests, and the outputs of failed build steps.
failed_targets() {
  sed -nE 's|.*\*\*\* \[[^]]*: ([^] ]*/[^] ]*)\].*|\1|p' "$work/errors" | sort -u
}

# rerun_command TARGET: prints the command that makes this file again.
rerun_command() {
  local words=(make DEVELOPER=1) path=${1%%/tests/*}/
  if [[ $path =~ ^(.*)/(release|debug|valgrind|asan|tsan|fuzz|coverage)/ ]]; then
    [ "${BASH_REMATCH[1]}" = build ] || words+=("BUILD=${BASH_REMATCH[1]}")
    [ "${BASH_REMATCH[2]}" = release ] || words+=("VARIANT=${BASH_REMATCH[2]}")
  fi
  echo "${words[*]} $1"
}

costly=$(sort -k 2,2nr "$KTH_RESULTS" |
  awk '$1 == "pass" && $2 >= 10000 && ++shown <= 20 { printf "  %4d s of CPU in %4d s  %s\n", $2 / 1000, $3 / 1000, $4 }')
[ -z "$costly" ] || printf '\nThe costliest tests:\n%s\n\n' "$costly"
grep '^WARNING: ' "$KTH_RESULTS" | sort -u

mapfile -t failures < <(failed_targets)
for target in "${failures[@]}"; do
  case $target in
  *.log) echo "FAILED: ${target#*/logs/}" | sed 's/\.log$//' ;;
  *) echo "FAILED: building $target, so the tests that need this file did not run" ;;
  esac
  echo "  to repeat: $(rerun_command "$target")"
done
if [ "$code" -ne 0 ] && [ ${#failures[@]} -eq 0 ]; then
  failures=(make)
  echo "FAILED: the run stopped with exit code $code outside of a test; see the errors above"
fi

passed=$(awk '$1 == "pass" && !seen[$4]++ { count++ } END { print count + 0 }' "$KTH_RESULTS")
if [ $((passed + ${#failures[@]})) -eq 0 ]; then
  echo 'nothing to run: no test has changed'
else
  echo "$passed passed, ${#failures[@]} failed"
fi
exit "$code"
