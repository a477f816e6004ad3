#!/usr/bin/env bash
# Tests the Elixir package: its own tests, TLS, its documented examples in a fresh `mix new` project, and a
# Mix release. It uses the first Elixir on PATH.
# Arguments are `core`, `wide` or names of parts.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
speed_up_runtimes
export HOME=$scratch MIX_HOME=$scratch/mix
package=$root/client/elixir

# The suite and the TLS programs share one compilation.
compile() {
  export MIX_ENV=test MIX_BUILD_PATH=$scratch/build
  [ -d "$MIX_BUILD_PATH" ] || (cd "$package" && mix compile --warnings-as-errors)
}

suite() {
  compile && run_suite elixir mix test --seed 1
}

# The package has the server's version, in Mix's notation.
versions() {
  grep -qF "version: \"${version/\~/-}\"" "$package/mix.exs"
}

# Also checks that no access token reaches a TLS port in clear text, and that the watchdog reports a crash over TLS.
tls() {
  local id enqueue='{:ok, _} = Application.ensure_all_started(:kathikon)
    case Kathikon.insert(:w, %{}, queue: :unserved) do
      {:ok, job} -> IO.puts(job.outcome)
      {:error, error} -> raise "#{error.reason}: #{inspect(error.message)}"
    end'
  compile && export ERL_LIBS=$scratch/build/lib && check_tls 'unavailable: .*key.*usage' elixir -e "$enqueue" || return 1
  KATHIKON_URL=http://${node_http[secret]} KATHIKON_TOKEN=kth_secret \
    expect_rejection 'so the access token was not sent; if it uses TLS, specify https://' elixir -e "$enqueue"
  id=$("$kathikon" enqueue w --args '{}') || return 1
  elixir -e 'defmodule :w do
    use Kathikon.Worker
    def perform(_), do: System.cmd("kill", ["-KILL", System.pid()])
  end
  {:ok, _} = Application.ensure_all_started(:kathikon)
  Kathikon.run(workers: [:w], concurrency: 1)'
  within 60 has_failed "$id"
}

has_failed() { # JOB
  "$kathikon" show "$1" | grep -F "the worker's process ended"
}

# Runs the README's examples in a new project, which finds the package by its path and must not write there. The project's environments
# share a build directory, so that the package is compiled once.
pages() {
  local files
  files=$(find "$package")
  export MIX_BUILD_PATH=$scratch/shop/_build/shared
  export ERL_COMPILER_OPTIONS='[no_ssa_opt]' # This saves CPU time. The other parts run the optimized package.
  start_node node
  cd "$scratch" && mix new shop && cd shop || return 1
  blocks "$package/README.md" .
  sed -i "s|/path/to/kathikon|$root|" mix.exs
  head -n 4 run.sh >first.sh
  bash -e first.sh >said && grep -x 'hello sent to you@example.org' said || return 1
  # The tests must leave this job alone, and must not add one.
  local id
  id=$("$kathikon" enqueue Shop.Mail --args '{"to": "customer@example.org"}' --queue mail) || return 1
  cp "$root/tests/integration/clients/elixir/isolation.exs" test/isolation_test.exs
  mkdir spool
  KATHIKON_SPOOL=$PWD/spool mix test test/isolation_test.exs && rm test/isolation_test.exs && rmdir spool || return 1
  tail -n +5 run.sh | bash -e >said 2>&1 || { cat said; return 1; }
  cp "$root/tests/integration/clients/elixir/sandboxed.exs" test/sandboxed_test.exs
  uses_sandbox mix test test/sandboxed_test.exs || return 1
  find "$package" | diff <(echo "$files") - || return 1
  ! grep -F 'warning' said && "$kathikon" show "$id" --json | jq -e '.state == "available" and .attempts == 0'
}

# A Mix release with three workers, which installs the package from a Git URL.
release() {
  local app id long=() queue
  make_repository elixir || return 1
  cp -r "$root/tests/integration/clients/elixir/billing" "$scratch" && cd "$scratch/billing" || return 1
  export REPOSITORY=file://$repository MIX_ENV=prod RELEASE_DISTRIBUTION=none GRACE=$((600 * factor))
  mix deps.get && mix release || return 1
  start_node billing-node
  _build/prod/rel/billing/bin/billing start > >(tee printed) 2>&1 &
  app=$!
  # The first attempt is killed while it fills its batch.
  id=$("$kathikon" enqueue Billing.Run --args '{"amounts": [100, 20, 3]}' --queue runs) || return 1
  within 60 contains ledger 'invoiced 123 in 3 charges' || return 1
  [ "$(grep -c '^charged' ledger)" -eq 3 ] && "$kathikon" show "$id" | grep -F 'its process ended: killed' || return 1
  # Each export returns only after all three have seen the shutdown, so the workers must stop together.
  for queue in runs charges exports; do long+=("$("$kathikon" enqueue Billing.Export --args '{}' --queue "$queue")"); done
  within 60 has_lines 3 '^export began' || return 1
  kill -TERM "$app"
  within 60 has_lines 3 '^export saw the shutdown' || return 1
  id=$("$kathikon" enqueue Billing.Charge --args '{"amount": 1}' --queue runs) && touch finish && wait "$app" || return 1
  ! grep -F 'watchdog VM exited' printed || return 1
  for id in "${long[@]}" "$id"; do "$kathikon" show "$id" --json | jq -r '.state'; done | xargs | grep -x 'completed completed completed available' || return 1
  # This export never returns, and the grace period is longer than the test may wait.
  rm finish ledger
  _build/prod/rel/billing/bin/billing start &
  app=$!
  id=$("$kathikon" enqueue Billing.Export --args '{}' --queue exports) && within 60 contains ledger 'export began' || return 1
  kill -TERM "$app" && within 60 contains ledger 'export saw the shutdown' && kill -TERM "$app" || return 1
  within 60 is_requeued "$id" && wait "$app"
}

is_requeued() { # JOB
  "$kathikon" show "$1" --json | jq -e '.state == "available" and .attempts == 0'
}

has_lines() { # COUNT PATTERN
  [ "$(grep -c "$2" ledger)" -eq "$1" ]
}

core=(suite versions pages)
wide=(tls release)
run_parts "$@"
