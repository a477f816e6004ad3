#!/usr/bin/env bash
# Runs the Python and JavaScript examples of the HTTP API against a node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root/client/examples/http" || exit 1

pick_port
web=127.0.0.1:$((port + 80)) # where the port is if nobody says otherwise
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_HTTP=$web

# produce LANGUAGE KEY ARGS: the id of the job.
produce() {
  env "$mark=1" "./producer.$1" "$2" "$1" count "$3" || fail "producer.$1 ended with $?"
}
field() { # ID FILTER
  "$kathikon" --json show "$1" | jq -r "$2"
}
has_failed() {
  [ "$(field "$1" '.errors | length')" -ge 1 ]
}

# The producers come first, and try until there is a node; nobody ever listens on the other port.
for language in py mjs; do
  KATHIKON_HTTP=127.0.0.1:1,$web produce "$language" "one-$language" '[1, 2, 3]' >"$scratch/id.$language" &
  producers+=("$!")
done
start_node node --listen_client "$KATHIKON_NODES"
wait "${producers[@]}" || fail 'a producer gave up'
for language in py mjs; do
  env "$mark=1" "./worker.$language" "$language" >"$scratch/worker.$language" 2>&1 &
  workers+=("$!")
done

for language in py mjs; do
  id=$(cat "$scratch/id.$language")
  [ "$(produce "$language" "one-$language" '[1, 2, 3]')" = "$id" ] || fail "producer.$language made a second job under one key"
  [ "$("$kathikon" wait "$id" --for "$((20 * factor))s" | jq .sum)" = 6 ] || fail "the job of $language is $("$kathikon" show "$id")"
  id=$(produce "$language" "two-$language" '"no numbers"')
  within 20 has_failed "$id" || fail "a job that cannot be done has not failed: $("$kathikon" show "$id")"
  [[ $(field "$id" '.errors[0].reason') = TypeError* ]] || fail "the reason is $(field "$id" .errors)"
  env "$mark=1" "./producer.$language" key 'no queue' count 1 2>"$scratch/out" && fail "producer.$language took a bad name"
  expect_text "$scratch/out" 'invalid queue name'
done
kill -TERM "${workers[@]}"
for language in py mjs; do
  wait "${workers[0]}" || fail "worker.$language ended with $? after SIGTERM: $(cat "$scratch/worker.$language")"
  workers=("${workers[@]:1}")
done
passed 'producers and workers in Python and JavaScript'
