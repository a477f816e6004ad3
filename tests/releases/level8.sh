# level8.sh - Stores the data of feature level 8. tests/releases/golden sources this file after level7.sh, and calls each function with
# the prefix of the names.
#
# No client stops between the steps of a batch's cancel or of an unblocking, so those commands are sent in the client protocol.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# sends FUNCTION NAME...: sends the command that this function of send_command.py returns for the ids of the names.
sends() {
  local name ids=()
  for name in "${@:2}"; do ids+=("$(hex "$name" 32)"); done
  unless_hung /usr/bin/python3 -B "$root/tests/releases/send_command.py" "${KATHIKON_NODES##*:}" "$1" "${ids[@]}" || fail "cannot send $1"
}

# batch_of_three NAME: opens a batch whose members wait in the queue NAME.
batch_of_three() {
  local number
  post batches "{\"id\":\"$(hex "$1" 32)\"}"
  for number in 1 2 3; do named_job "$1.$number" --queue "$1" --batch "$(hex "$1" 32)" --args "$number"; done
}

# The cancels of three batches stop after one member. Then the first batch's inner batch is closed, a member of the second is retried,
# and a claim cancels the rest of the third.
interrupted_cancels() {
  local name inner
  for name in "$1".{halted,undone,swept}; do batch_of_three "$name"; done
  inner=$("$kathikon" batch open --in "$(hex "$1.halted" 32)" --then work --queue "$1.halted" --args 4) || fail 'batch open'
  for name in "$1".{halted,undone,swept}; do sends cancel_one_member "$name"; done
  "$kathikon" batch close "$inner" || fail 'batch close'
  "$kathikon" retry "$(hex "$1.undone.1" 32)" || fail 'retry'
  session_open "$1.sweeper" "s.$1"
  claims "$1.sweeper" "$1.swept" 0
}

# The second job of an ordered group is retried before their dependency has unblocked the first.
retry_in_line() {
  local number
  named_job "$1.gate"
  for number in 1 2; do
    named_job "$1.line.$number" --queue "$1.line" --args "$number" --group line --group-ordered --after "$(hex "$1.gate" 32)" --if-failed run
  done
  "$kathikon" cancel "$(hex "$1.line.2" 32)" || fail 'cancel'
  sends cancel_and_retry "$1.gate" "$1.line.2"
}

# The failed head of an ordered group is redriven into a queue that has another job of that group.
redriven_head() {
  named_job "$1.home" --args 1 --group line --group-ordered
  named_job "$1.head" --args 2 --group line --group-ordered
  "$kathikon" work --queue "$1.head" --max-jobs 1 --exec false || fail "cannot run $1.head"
  "$kathikon" queues redrive "$1.head" --to "$1.home" || fail 'redrive'
}
