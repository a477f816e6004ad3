# level11.sh - Stores the data of feature level 11. tests/releases/golden sources this file after level10.sh, and calls each function with
# the prefix of the names.
#
# The jobs of earlier levels already include followers, a restart, a stopped dependent, and failed batches that may reopen.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# A dead letter has stopped three dependents, of which one was given up and another has lost its second dependency.
stopped_jobs() {
  local cause second
  cause=$(hex "$1.cause" 32)
  second=$(hex "$1.second" 32)
  named_job "$1.cause" --max-attempts 1
  named_job "$1.second"
  named_job "$1.stopped" --after "$cause"
  named_job "$1.given-up" --after "$cause"
  named_job "$1.orphan" --after "$cause,$second"
  "$kathikon" work --queue "$1.cause" --max-jobs 1 --exec false || fail "cannot run $1.cause"
  "$kathikon" cancel "$(hex "$1.given-up" 32)" "$second" && "$kathikon" --yes delete "$second"
}

# A replaced job stays for its dependent, and another `replace` waits for a running holder.
hand_overs() {
  named_job "$1.draft.1" --queue "$1.draft" --args 1 --unique "$1.draft"
  named_job "$1.publish" --after "$(hex "$1.draft.1" 32)"
  named_job "$1.draft.2" --queue "$1.draft" --args 2 --unique "$1.draft" --replace
  named_job "$1.busy.1" --queue "$1.busy-key" --args 1 --unique "$1.busy" --lease 24h
  session_open "$1.occupied" "o.$1"
  claims "$1.occupied" "$1.busy-key" 1
  named_job "$1.busy.2" --queue "$1.busy-key" --args 2 --unique "$1.busy" --replace
}

# A job in a dead-letter queue has lost its key to a new job, and keeps its expiry.
displaced_job() {
  named_job "$1.sweep.1" --queue "$1.sweep" --unique "$1.sweep" --expires-in 3650d
  "$kathikon" queues set "$1.sweep" --dead-letter-queue "$1.swept" --dead-letter-after 1 || fail 'queues set'
  "$kathikon" work --queue "$1.sweep" --max-jobs 1 --exec false || fail "cannot run $1.sweep"
  named_job "$1.sweep.2" --queue "$1.sweep" --unique "$1.sweep"
}
