# Runs deploy/run-demo and checks its output ($out) and leftovers. Source this file after common.sh.
# shellcheck shell=bash
out=$scratch/out
export TMPDIR=$scratch/tmp
mkdir "$TMPDIR"

# demo [NAME=VALUE...]: runs the demo to its end without a terminal; sets code. SIGINT is as a terminal leaves it: a shell
# that is no terminal's has it ignored for what runs in the background.
demo() {
  env --default-signal=INT "$mark=1" KTH_BUILD="$build" "$@" deploy/run-demo </dev/null >"$out" 2>&1
  code=$?
}

demo_in_background() {
  : >"$out" # nobody must find the words of the last one
  env --default-signal=INT "$mark=1" KTH_BUILD="$build" "$@" deploy/run-demo </dev/null >"$out" 2>&1 &
  demo_pid=$!
}

wait_demo() {
  wait "$demo_pid"
  code=$?
}

expect_code() {
  [ "$code" -eq "$1" ] && return 0
  cat "$out"
  fail "exit code $code instead of $1"
}

none_marked() {
  [ -z "$(marked)" ]
}

expect_nothing_left() {
  within 5 none_marked || fail "these processes are left: $(marked | tr '\n' ' ')"
  [ -z "$(ls -A "$TMPDIR")" ] || fail "left in TMPDIR: $(ls -A "$TMPDIR")"
}

# Checks that a failed demo kept its directory and printed the path, and then removes the directory.
expect_folder_kept() {
  local kept
  within 5 none_marked || fail "these processes are left: $(marked | tr '\n' ' ')"
  kept=$(sed -n 's/.*are kept in //p' "$out")
  [ -d "$kept" ] || fail "the folder '$kept' is not there"
  [ "$(stat -c %a "$kept")" = 700 ] || fail "$kept has mode $(stat -c %a "$kept")"
  rm -rf -- "$kept"
  [ -z "$(ls -A "$TMPDIR")" ] || fail "more than one folder was left: $(ls -A "$TMPDIR")"
}
