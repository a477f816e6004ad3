#!/usr/bin/env bash
# Each language enqueues jobs for the next language while the leader of three nodes is killed repeatedly. Every job must finish
# once, on its first attempt, and no call may fail.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
speed_up_runtimes

programs=$root/tests/integration/clients
languages=(elixir go javascript python ruby)
# shellcheck disable=SC2317 # called by their names
run_elixir() { exec elixir "$programs/elixir/adds.exs" "$@"; }
run_go() { exec "$scratch/adds" "$@"; }
run_javascript() { exec node "$scratch/js/adds.mjs" "$@"; }
run_python() { exec /usr/bin/python3 -B "$programs/python/adds.py" "$@"; }
run_ruby() { exec /usr/bin/ruby -w "-I$root/client/ruby/lib" "$programs/ruby/adds.rb" "$@"; }
kills=3
cluster_make c 3
cluster_start c 3
mkdir -p "$scratch/js/node_modules"
cp -r "$root/client/javascript" "$scratch/js/node_modules/kathikon"
cp "$programs/javascript/adds.mjs" "$scratch/js"
ERL_LIBS=$("$root/tests/support/compile-elixir" "$root/client/elixir") || fail 'the Elixir package does not compile'
export ERL_LIBS
(cd "$root/client/go" && go build -o "$scratch/adds" "$programs/go/adds/main.go") || fail 'go build'

# Beside many others an election may take longer than a program would wait.
export KATHIKON_NODES=${nodes_c:?} KATHIKON_TIMEOUT=$((30 * factor))s PYTHONPATH=$root/client/python "$mark=1"
declare -A workers
before=${languages[-1]}
for language in "${languages[@]}"; do
  "run_$before" "$before" "$language" "$scratch/until" >"$scratch/$before" 2>"$scratch/$before.log" &
  workers[$before]=$!
  before=$language
done
unset KATHIKON_NODES KATHIKON_TIMEOUT

# Each has done a job.
all_work() {
  "$kathikon" --nodes "$nodes_c" queues --json |
    jq -e "[.queues[] | select(.counts.completed > 0)] | length == ${#languages[@]}" >/dev/null
}
within 60 all_work || fail "$(tail -n 20 "$scratch"/*.log)"

for ((i = 0; i < kills; i++)); do
  cluster_completes "$nodes_c" 100 || fail "no jobs are completed after $i kills: $(tail -n 20 "$scratch"/*.log)"
  leader=$(cluster_leader "$nodes_c")
  stop_node "c/$leader" KILL
  within 30 cluster_serves "$nodes_c" || fail "nobody leads after node $leader was killed"
  start_node "c/$leader"
  within 30 cluster_serves "$nodes_c" || fail "the cluster does not serve after $((i + 1)) kills"
done
: >"$scratch/until"

all_done() {
  local language
  for language in "${languages[@]}"; do [ -s "$scratch/$language" ] || return 1; done
}
within 60 all_done || fail "$(tail -n 20 "${languages[@]/#/$scratch/}" "$scratch"/*.log)"
kill "${workers[@]}"
for language in "${languages[@]}"; do
  wait "${workers[$language]}" || fail "the worker in $language: $(cat "$scratch/$language.log")"
  passed "$kills leaders killed under $(cat "$scratch/$language") jobs of $language"
done
