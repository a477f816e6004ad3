#!/usr/bin/env bash
# Runs one test program for make and reports the result.
#
#   tests/run.sh [-t SECONDS] [-w WRAPPER] LOG PROGRAM [ARGUMENT...]
#
# The output of a passing test is saved in LOG (NAME.log). The output of a failing test is saved in NAME.failed and printed. V=1
# always prints it. If the test skipped a part, its output is saved in NAME.skipped, so make starts the test again.
# After SECONDS (default 300), the test and its children are stopped. The result, and any output lines that start with "WARNING: ",
# are appended to the file $KTH_RESULTS for report.sh.
set -uo pipefail

limit=300 wrapper=()
while getopts t:w: option; do
  case $option in
  t) limit=$OPTARG ;;
  w) read -ra wrapper <<<"$OPTARG" ;;
  *) exit 2 ;;
  esac
done
shift $((OPTIND - 1))
log=${1:?missing argument: LOG}
shift
name=${log#build/}
name=${name/\/logs\///}
name=${name%.log}
out=${log%.log}.failed skipped=${log%.log}.skipped
mkdir -p "$(dirname "$log")"
results=${KTH_RESULTS:-/dev/null}
unset KTH_RESULTS
# ThreadSanitizer writes its reports to files, because a test that kills nodes would not notice that a node died of a data race.
races=$(realpath "${log%.log}.race")
export TSAN_OPTIONS="${TSAN_OPTIONS:-}:log_path='$races'"
rm -f "$log" "$skipped" "$races".*

start=$(date +%s%N)
# timeout runs the program in a separate process group, so interrupts must be forwarded.
timeout -k 10 "$limit" "${wrapper[@]}" "$@" >"$out" 2>&1 &
child=$!
trap 'kill "$child" 2>/dev/null; wait "$child"; exit 130' INT TERM HUP
wait "$child"
code=$?
# Fields 16 and 17 hold the children's CPU time in hundredths of a second, which is the test's cost to CI.
read -ra stat </proc/$$/stat
wall_ms=$((($(date +%s%N) - start) / 1000000)) cpu_ms=$(((stat[15] + stat[16]) * 10))
took="$wall_ms ms, $cpu_ms ms of CPU"
if cat "$races".* >>"$out" 2>/dev/null; then code=66; fi
if [ "$code" -eq 0 ] && awk '/^\[=+\] .*Running / { open++ } /test\(s\) run\.$/ { open-- } END { exit open <= 0 }' "$out"; then
  echo 'the program exited before cmocka had run all of its tests' >>"$out"
  code=1
fi

# Each report is a single write, because other tests print concurrently.
if [ "$code" -ne 0 ]; then
  [ "$code" -ne 124 ] || printf 'stopped after %s s\n' "$limit" >>"$out"
  printf '%s\n' "$(cat "$out")" "FAIL  $name (exit $code after $took)"
  exit 1
fi
cases=$(awk '/test\(s\) run\.$/ { n += $(NF - 2) } END { if (n) print n " tests, " }' "$out")
skips=$("$(dirname "$0")/support/skips" "$out") || exit 2
result=ok
[ -z "$skips" ] || result=skip
printf -v report '%-5s %s (%s)' "$result" "$name" "$cases$took"
[ "${V:-0}" != 1 ] || report=$(cat "$out")$'\n'$report
printf '%s\n' "$report"
{ echo "$result $log $cpu_ms $wall_ms $name" && grep -a '^WARNING: ' "$out"; } >>"$results"
[ "$result" = ok ] || exec mv "$out" "$skipped"
# The log is the test's stamp. It gets the start time, so that a file that was edited during the test makes the test run again.
touch -d "@${start:0:-9}.${start: -9}" "$out"
mv "$out" "$log"
