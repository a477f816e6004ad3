#!/usr/bin/env bash
# Tests that `kathikon top` shows the cluster's state in a real terminal, follows resizes, and restores the terminal on exit.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node
"$kathikon" enqueue job --queue first >/dev/null || fail 'the node does not answer'

# ---- Without a terminal ----

"$kathikon" top >"$scratch/out" </dev/null || fail 'top without a terminal'
grep -q '1 *0 *0 *0  first$' "$scratch/out" || fail "top shows: $(cat "$scratch/out")"
grep -q $'\033' "$scratch/out" && fail 'escape sequences without a terminal'
[ "$("$kathikon" top --json --frames 2 --interval 100ms | jq -s 'map(.queues.first.available) | join(",")')" = '"1,1"' ] || fail 'top --json'
passed 'top without a terminal prints frames'

# ---- In a terminal ----

terminal() {
  env -u TMUX "$mark=1" tmux -f /dev/null -S "$scratch/tmux" "$@"
}
shows() {
  terminal capture-pane -p | matches -E -- "$1"
}
trap 'terminal kill-server 2>/dev/null; leave' EXIT
terminal new-session -d -x 90 -y 24 "env KATHIKON_NODES=$KATHIKON_NODES PS1='ready> ' bash --norc" || fail 'tmux'
within 10 shows 'ready>' || fail 'no shell in the terminal'
terminal send-keys "'$kathikon' top --interval 100ms" Enter
within 20 shows '1 *0 *0 *0  first' || fail "the screen shows: $(terminal capture-pane -p)"
within 20 shows 'node 1  leader    up' || fail "the screen shows no node: $(terminal capture-pane -p)"
"$kathikon" enqueue job --queue second >/dev/null || fail enqueue
within 20 shows '1 *0 *0 *0  second' || fail 'the screen does not follow'
for i in 1 2 3 4 5 6 7 8 9; do "$kathikon" enqueue job --queue "more-$i" >/dev/null || fail enqueue; done
within 20 shows more-9 || fail 'the screen does not show all queues'
terminal resize-window -x 40 -y 10
fits() { shows '^kathikon ' && shows '…$' && ! shows more-9; }
within 20 fits || fail "the screen does not fit after the resize: $(terminal capture-pane -p)"
terminal send-keys q
within 20 shows 'ready> *$' || fail 'q does not end it'
terminal send-keys 'expr 40 + 2' Enter
within 20 shows '^42$' || fail "the terminal is not as it was: $(terminal capture-pane -p)"
passed 'top on a live screen: follows, is resized, ends with q'
