#!/usr/bin/env bash
# Tests `kathikon sandbox -- COMMAND`: what the command receives, what the sandbox reports, and that nothing is left behind.
# shellcheck disable=SC2016 # The commands expand their own variables.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export TMPDIR=$scratch/temporary PATH=$build:$PATH KATHIKON_TIMEOUT=$((30 * factor))s
unset KATHIKOND
mkdir "$TMPDIR" || exit 1
sandbox=(env "$mark=1" "$kathikon" sandbox --settings "election_timeout = $((250 + 250 * factor))")

is_clean() { [ -z "$(marked)$(ls -A "$TMPDIR")" ]; }

# exits_with CODE TEXT ARGUMENT...
exits_with() {
  unless_hung "${sandbox[@]}" "${@:3}" >printed 2>messages
  [ $? -eq "$1" ] || fail "${*:3}: the exit code is not $1: $(cat messages)"
  expect_text messages "$2"
  is_clean || fail "${*:3} leaves something behind"
}

exits_with 2 'delay DURATION, mute, twice, heal' --faults twice,mutee -- true
exits_with 2 'from 0ms to 10s' --faults 'delay 11s'
exits_with 2 'at most 16 commands' --faults "$(printf 'mute,%.0s' {1..16})mute"
exits_with 2 'put -- in front of a command' phpunit
exits_with 2 'put -- in front of a command' pytest -q
exits_with 2 'put -- in front of a command' pytest --lf
exits_with 2 'requires --port' --listen 127.0.0.1
exits_with 2 'do not work with TLS' --settings 'tls_cert = node.crt' -- true
exits_with 127 'cannot run ./missing' --faults 'mute, twice' --faults 'delay 1s,freeze all' -- ./missing
[ "$(grep -c 'warning: .* so it tested nothing' messages)" -eq 4 ] || fail "a warning is missing: $(cat messages)"
exits_with 1 'start the sandbox with --faults' <<<$'mute\nfreeze 1\nstop 1'
expect_text printed 'node 1: frozen'
expect_text printed 'node 1: down'
contains printed KATHIKON_SANDBOX && fail 'the control port is open without a flag'
passed 'mistakes and faults without traffic are reported'

echo 'token_file = missing' >config
ulimit -Sn 500
KATHIKON_CONFIG=config KATHIKON_TOKEN=kth_other KATHIKON_TLS_CA=missing KATHIKON_SPOOL=spool KATHIKON_OWN=kept \
  exits_with 42 'twice repeated 1 job' --faults twice -- sh -ec '
    echo "$(cat) $0 $KATHIKON_OWN ${KATHIKON_SPOOL:-none} $(ulimit -n)"
    { kathikon enqueue a; kathikon enqueue b --max-attempts 1; kathikon work --exec true --max-jobs 3; } >&2
    setsid sh -c "sleep 600; exit" &
    exit 42' --help <<<input
[ "$(cat printed)" = 'input --help kept none 500' ] || fail "the command printed: $(cat printed)"
expect_text messages 'twice skipped 1 job'
contains messages 'kathikon: warning' && fail "a complete run gets a warning: $(cat messages)"
passed 'the command gets its input and arguments, but no settings of another cluster'

exits_with 0 'no second completion for 1 of those jobs' --faults twice -- sh -ec '
  kathikon enqueue a; kathikon work --exec true --max-jobs 1; curl -fsX POST "$KATHIKON_SANDBOX/heal"'
expect_text messages 'a test ended the faults of --faults'
passed 'the report warns if the tests have escaped a fault'

# begin [LAUNCHER...]: starts a command that has a daemon, and sets pid.
begin() {
  rm -f started
  "$@" "${sandbox[@]}" --faults 'freeze 1' -- sh -c 'setsid sleep 600 & : >started; wait' 2>messages &
  pid=$!
  within 60 test -e started || fail "the command did not start: $(cat messages)"
}
begin
kill -TERM "$pid"
wait "$pid"
[ $? -eq 143 ] || fail 'SIGTERM did not reach the command'
is_clean || fail 'SIGTERM leaves something behind'
begin
kill -KILL "$pid"
within 30 is_clean || fail 'SIGKILL leaves something behind'
begin setsid
kill -KILL -- "-$pid"
within 30 is_clean || fail 'SIGKILL to the process group leaves something behind'
passed 'nothing is left after SIGTERM or SIGKILL'

# Prints the exit code, or the negated number of the fatal signal. A shell cannot tell the two apart.
status_of() { /usr/bin/python3 -c 'import subprocess, sys; print(subprocess.call(sys.argv[1:], start_new_session=True))' "$@"; }
[ "$(status_of "${sandbox[@]}" -- sh -c 'kill -INT 0')" = -2 ] || fail 'a script would continue after Ctrl-C'
[ "$(status_of "${sandbox[@]}" -- sh -c 'trap "" INT; kill -INT 0; exit 3')" = 3 ] || fail 'Ctrl-C hides the exit code'
is_clean || fail 'Ctrl-C leaves something behind'
passed 'Ctrl-C ends the sandbox as it ends the command'
