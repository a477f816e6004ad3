#!/usr/bin/env bash
# Runs a command that runs tests through make, and ends its output with a report: the costliest tests, the warnings, the skips, each
# failure with the command that repeats it, and the totals. Fails if the command fails.
#
#   tests/report.sh [--strict] COMMAND [ARGUMENT...]     with --strict, a test that prints "MISSING: " fails the run
#
# Calls can be nested, and only the outermost call reports. Make appends the selected tests to the file $KTH_RESULTS, and run.sh
# appends their results. Both identify a test by its log.
set -uo pipefail
strict=false
[ "${1:-}" != --strict ] || { strict=true && shift; }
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
  sed -nE 's/：/: /g; s|.*\*\*\* \[[^]]*: ([^] ]*/[^] ]*)\].*|\1|p' "$work/errors" | sort -u # Chinese messages have a wide colon.
}

# rerun_command TARGET: prints the command that makes this file again.
rerun_command() {
  local words=(make) path=${1%%/tests/*}/
  [ "${DEVELOPER:-}" != 1 ] || words+=(DEVELOPER=1)
  if [[ $path =~ ^(.*)/(release|debug|valgrind|asan|tsan|fuzz|coverage)/ ]]; then
    [ "${BASH_REMATCH[1]}" = build ] || words+=("BUILD=${BASH_REMATCH[1]}")
    [ "${BASH_REMATCH[2]}" = release ] || words+=("VARIANT=${BASH_REMATCH[2]}")
  fi
  echo "${words[*]} $1"
}

# Prints LOG RESULT for each test that has not failed. A pass outranks the other results of a test, and otherwise the last one counts.
# If make did not start a test, its stamp was up to date, unless a build has failed.
final_results() {
  failed_targets | awk '
    FILENAME == "-" { failed[$0]; if (!/\.log$/) has_failed_build = 1; next }
    $1 == "selected" { for (i = 2; i <= NF; i++) if (!($i in result)) result[$i] = has_failed_build ? "unstarted" : "reuse" }
    $1 ~ /^(ok|skip)$/ && result[$2] != "ok" { result[$2] = $1 }
    END { for (test in result) if (!(test in failed)) print test, result[test] }' - "$KTH_RESULTS" | sort
}

# name_of LOG: prints the test's name, after its variant unless that is the release build.
name_of() {
  sed -E 's|^.*/release/logs/||; s|^.*/([a-z]+)/logs/|\1/|; s|\.log$||' <<<"$1"
}

costly=$(sort -k 3,3nr "$KTH_RESULTS" |
  awk '$1 ~ /^(ok|skip)$/ && $3 >= 10000 && ++shown <= 20 { printf "  %4d s of CPU in %4d s  %s\n", $3 / 1000, $4 / 1000, $5 }')
[ -z "$costly" ] || printf '\nThe costliest tests:\n%s\n\n' "$costly"
grep -a '^WARNING: ' "$KTH_RESULTS" | sort -u

mapfile -t failures < <(failed_targets)
declare -A count=([ok]=0 [skip]=0 [reuse]=0 [unstarted]=0)
while read -r log result; do
  if [ "$result" = skip ]; then
    reasons=$("$(dirname "$0")/support/skips" "${log%.log}.skipped" | sort -u)
    while read -r kind reason; do echo "$kind $(name_of "$log"): $reason"; done <<<"$reasons"
    if $strict && grep -q '^MISSING: ' <<<"$reasons"; then
      failures+=("$log") code=$((code ? code : 1))
      continue
    fi
  elif [ "$result" = reuse ] && [ ! -e "$log" ] && [ ! -e "${log%.log}.skipped" ]; then
    result=unstarted
  fi
  count[$result]=$((${count[$result]} + 1))
done < <(final_results)
[ "${count[reuse]}" -eq 0 ] || echo "REUSED: ${count[reuse]} of the tests did not run, because they have passed with the same inputs"
[ "${count[unstarted]}" -eq 0 ] ||
  echo "SKIPPED: ${count[unstarted]} of the tests were not started by make, which omits those that it cannot build or need not run"

for target in "${failures[@]}"; do
  case $target in
  *.log) echo "FAILED: $(name_of "$target")" ;;
  *) echo "FAILED: building $target, so the tests that need this file did not run" ;;
  esac
  echo "  to repeat: $(rerun_command "$target")"
done
if [ "$code" -ne 0 ] && [ ${#failures[@]} -eq 0 ]; then
  failures=(make)
  echo "FAILED: the run stopped with exit code $code outside of a test; see the errors above"
fi
if [ "$code" -ne 0 ] && df -P "$work" | awk 'NR == 2 { exit $4 >= $2 / 10 }'; then
  echo "NOTE: less than a tenth of the file system of ${TMPDIR:-/tmp} is free, so every test that spools a job fails"
fi

echo "${count[ok]} passed, ${#failures[@]} failed, $((count[skip] + count[reuse] + count[unstarted])) skipped"
exit "$code"
