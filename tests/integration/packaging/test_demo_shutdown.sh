#!/usr/bin/env bash
# Tests how deploy/run-demo exits: when interrupted at any point, on a terminal, and when a node dies. It must stop only its own
# processes and remove only its own files.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "$0")/../shell/common.sh"
# shellcheck source=tests/integration/shell/demo.sh
. "$root/tests/integration/shell/demo.sh"
cd "$root" || exit 1

# Few jobs, but enough for a leader to die half-way.
head -n 6 deploy/demo/jobs.jsonl >"$scratch/jobs"
export JOBS=$scratch/jobs

# ---- Interrupted: what it started ends, and nothing else ----

sleep 600 &
bystander=$!
mark=KTH_BYSTANDER start_node own # With the usual mark, the node would count as a leftover of the demo.
unset KATHIKON_NODES
own_answers() {
  kill -0 "${node_pid[own]}" "$bystander" 2>/dev/null && "$kathikon" --nodes "${node_address[own]}" --timeout $((30 * factor))s stats >/dev/null
}
within 20 own_answers || fail "the node of this test does not answer: $(tail -n 3 "$scratch/own.log")"

# The demo waits for the last of these jobs, so it cannot finish before it is interrupted.
{ cat "$JOBS" && echo '{"worker":"w","schedule_in_ms":590000}'; } >"$scratch/endless"

# interrupt SIGNAL TEXT: as soon as the demo has said the text.
interrupt() {
  demo_in_background JOBS="$scratch/endless"
  within 60 contains "$out" "$2" || fail "the demo never said '$2': $(cat "$out")"
  kill "-$1" "$demo_pid"
  wait_demo
  expect_code 130
  expect_text "$out" 'removed all temporary files'
  expect_nothing_left
  own_answers || fail 'a process that the demo did not start was ended'
}
interrupt INT 'starting three nodes'
interrupt INT 'two workers run'
interrupt INT 'the leader (node'
interrupt TERM 'restarted with its existing data'
passed 'interrupted at any time, it ends what it started and nothing else'

# timeout sends its signal to all processes of the demo, the shell that works included. SIGALRM makes its time run out.
: >"$out"
env "$mark=1" KTH_BUILD="$build" JOBS="$scratch/endless" timeout 1h deploy/run-demo </dev/null >"$out" 2>&1 &
demo_pid=$!
within 60 contains "$out" 'two workers run' || fail "the demo never started its workers: $(cat "$out")"
kill -ALRM "$demo_pid"
wait_demo
expect_code 124
expect_text "$out" 'removed all temporary files'
expect_nothing_left
passed 'a signal to all of it ends it in order too'

# The keys of a terminal reach all processes of the foreground at once. exec, because script gives its command to $SHELL: not
# every shell replaces itself by the last command, and one that stays dies of the key and is what script reports.
: >"$out"
{
  within 120 contains "$out" 'until you press Ctrl-C' && printf '\003'
  within 30 contains "$out" 'removed all temporary files'
} | env SHELL=/bin/sh "$mark=1" KTH_BUILD="$build" script -qefc 'exec deploy/run-demo' "$out" >/dev/null 2>&1
code=${PIPESTATUS[1]}
expect_code 0
expect_text "$out" 'until you press Ctrl-C'
expect_text "$out" 'removed all temporary files'
expect_nothing_left
own_answers || fail 'a process that the demo did not start was ended'
passed 'on a terminal the cluster stays until Ctrl-C'

demo_in_background KTH_DEMO_KEEP=1
within 120 contains "$out" 'Dashboard: http://' || fail "the demo does not say where its pages are: $(cat "$out")"
pages=$(grep -o 'http://127[0-9.:]*/$' "$out")
curl -sf "$pages" | matches '<title>Kathikon' || fail "there are no pages at $pages"
within 120 contains "$out" 'until you press Ctrl-C' || fail "it does not stay: $(cat "$out")"
grep -E '^  (export|kathikon) ' "$out" | sed -E "s|^  kathikon|'$kathikon'|" >"$scratch/by-hand.sh"
bash -e "$scratch/by-hand.sh" >"$scratch/by-hand.out" 2>&1 || fail "what it says to do by hand: $(cat "$scratch/by-hand.out")"
kill -INT "$demo_pid"
wait_demo
expect_code 0
expect_nothing_left
passed 'what it says to do by hand works'

# ---- The demo fails with an error message if a node dies ----

demo_in_background JOBS="$scratch/endless"
# Only after the demo has killed its leader: two dead nodes would be a different failure.
within 60 contains "$out" 'restarted with its existing data' || fail "the demo never restarted its leader: $(cat "$out")"
node_1() { pgrep -f "^$kathikond --config $TMPDIR/kathikon-demo-.*/node1.conf"; }
kill -KILL "$(within 20 node_1)"
wait_demo
expect_code 1
contains "$out" 'node 1 exited unexpectedly' || fail "no words about the death of node 1: $(cat "$out")"
expect_folder_kept
passed 'a node that dies by itself is a failure with words'

kill -TERM "$bystander"
stop_node own
