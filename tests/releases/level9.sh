# level9.sh - Stores the data of feature level 9. tests/releases/golden sources this file after level8.sh, and calls each function with
# the prefix of the names.
#
# This level adds no record. Each function sends commands that level 8 would interpret differently.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# A job loses its timed key to a replacement, and its retry is rejected.
lost_timed_key() {
  local -a key=(--queue "$1.alert" --unique "$1.alert" --unique-until 3650d --replace)
  named_job "$1.alert.1" --args 1 "${key[@]}"
  named_job "$1.alert.2" --args 2 "${key[@]}"
  "$kathikon" retry "$(hex "$1.alert.1" 32)" && fail 'a job that lost its timed key was retried'
}

# A retried job gives its `start` key to a replacement, and stays available.
yielded_key() {
  local -a key=(--queue "$1.index" --unique "$1.index" --unique-until start --replace)
  named_job "$1.index.1" --args 1 --max-attempts 1 "${key[@]}"
  "$kathikon" work --queue "$1.index" --max-jobs 1 --exec false || fail "cannot run $1.index"
  "$kathikon" retry "$(hex "$1.index.1" 32)" || fail 'retry'
  named_job "$1.index.2" --args 2 "${key[@]}"
}

has_close_runs() { # QUEUE
  "$kathikon" --json jobs --queue "$1" |
    jq -e '[.jobs[].inserted_at_ms] | sort | [range(1; length) as $i | .[$i] - .[$i - 1] < 1000] | any' >/dev/null
}

# A schedule's key lasts one interval. The schedule fires until a run starts less than that interval after the previous run.
occurrence_keys() {
  "$kathikon" cron set "$1.poll" '@every 1s' --worker work --queue "$1.poll" --unique "$1.poll" --unique-until 1s || fail 'cron set'
  within 60 has_close_runs "$1.poll" || fail 'no run has taken the key of the previous run'
  "$kathikon" cron pause "$1.poll" || fail 'cron pause'
}
