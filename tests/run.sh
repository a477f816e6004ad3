#!/usr/bin/env bash
# Runs one test program for make and reports the result.
#
#   tests/run.sh [-t SECONDS] [-w WRAPPER] LOG PROGRAM [ARGUMENT...]
#   tests/run.sh --sum FILE CODE     prints 'N passed, N failed' and exits with CODE, the exit code of make
#
# The output of a passing test is saved in LOG (NAME.log). The output of a failing test is saved in NAME.failed and printed. V=1
# always prints it. After SECONDS (default 300), the test and its children are stopped. Each result is appended to the file
# $RESULTS, which --sum reads.
set -uo pipefail

if [ "${1:-}" = --sum ]; then
  # A build failure counts as a failed test.
  [ "$3" -eq 0 ] || grep -q '^FAIL' "$2" || echo 'FAIL make' >>"$2"
  awk '{ n[$1]++ } END { if (NR) printf "%d passed, %d failed\n", n["pass"], n["FAIL"]; else print "nothing to run: no test has changed" }' "$2"
  exit "$3"
fi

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
out=${log%.log}.failed
mkdir -p "$(dirname "$log")"
rm -f "$log"

# Prints the report in a single write, because other tests print concurrently.
say() {
  [ -z "${RESULTS:-}" ] || printf '%s %s\n' "$1" "$name" >>"$RESULTS"
  printf '%s\n' "${@:2}"
}

start=$(date +%s%N)
# timeout runs the program in a separate process group, so interrupts must be forwarded.
timeout -k 10 "$limit" "${wrapper[@]}" "$@" >"$out" 2>&1 &
child=$!
trap 'kill "$child" 2>/dev/null; wait "$child"; exit 130' INT TERM HUP
wait "$child"
code=$?
# Fields 16 and 17 hold the children's CPU time in hundredths of a second, which is the test's cost to CI.
read -ra stat </proc/$$/stat
printf -v took '%d ms, %d ms of CPU' $((($(date +%s%N) - start) / 1000000)) $(((stat[15] + stat[16]) * 10))

if [ "$code" -ne 0 ]; then
  [ "$code" -ne 124 ] || printf 'stopped after %s s\n' "$limit" >>"$out"
  say FAIL "$(cat "$out")" "FAIL  $name (exit $code after $took; to rerun: $*)"
  exit 1
fi
cases=$(awk '/test\(s\) run\.$/ { n += $(NF - 2) } END { if (n) print n " tests, " }' "$out")
if [ "${V:-0}" = 1 ]; then say pass "$(cat "$out")" "ok    $name ($cases$took)"; else say pass "ok    $name ($cases$took)"; fi
mv "$out" "$log"
