#!/usr/bin/env bash
# Tests the Elixir package: its unit tests, a real node, TLS, its documented examples in a fresh `mix new` project, and a
# Mix release. It uses the first Elixir on PATH.
# Arguments select parts by name.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KATHIKOND=$kathikond KTH_TIME_FACTOR=$factor KATHIKON_TIMEOUT=$((30 * factor))s HOME=$scratch MIX_HOME=$scratch/mix "$mark=1"
# The Erlang VM's busy waiting costs CPU time that other tests need.
export ERL_FLAGS='+sbwt none +sbwtdcpu none +sbwtdio none'
package=$root/client/elixir
(cd "$package" && MIX_BUILD_PATH=$scratch/build mix compile --warnings-as-errors) >"$scratch/said" 2>&1 || fail "$(cat "$scratch/said")"
export ERL_LIBS=$scratch/build/lib

unit() {
  cd "$package" && MIX_BUILD_PATH=$scratch/build mix test --seed 1
}

# Its version is the server's.
version() {
  local version
  version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' "$root/client/include/kathikon/kathikon.h")
  grep -qF "version: \"${version/\~/-}\"" "$package/mix.exs"
}

# With the cluster's own certificates, which have no host names: a node's are taken, and a client's are none of a node. No token goes there in
# clear text. A worker that kills itself has failed its job, also there.
tls() {
  local certs=$scratch/certs who one='{:ok, _} = Application.ensure_all_started(:kathikon); IO.inspect(Kathikon.insert(:w, %{}))'
  "$root/deploy/tls/make-certs" "$certs" ca && "$root/deploy/tls/make-certs" "$certs" node 1 &&
    "$root/deploy/tls/make-certs" "$certs" client app || return 1
  pick_port
  "$kathikond" --data "$scratch/secret" --listen_client "127.0.0.1:$port" --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" \
    --tls_key "$certs/node-1.key" --tls_clients yes --http_tls yes 2>"$scratch/log" &
  export KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/app.crt KATHIKON_TLS_KEY=$certs/app.key
  for who in "KATHIKON_NODES=127.0.0.1:$port" "KATHIKON_URL=https://localhost:$((port + 80))"; do
    env "$who" elixir -e "$one" | tee -a "$scratch/made" | grep -F 'outcome: :new' || return 1
  done
  KATHIKON_URL=http://127.0.0.1:$((port + 80)) KATHIKON_TOKEN=kth_secret KATHIKON_TIMEOUT=$((2 * factor))s elixir -e "$one" |
    grep -F 'so the access token was not sent; if it uses TLS, specify https://' || return 1
  export KATHIKON_NODES=127.0.0.1:$port
  elixir -e 'defmodule :w do
    use Kathikon.Worker
    def perform(_), do: System.cmd("kill", ["-KILL", System.pid()])
  end
  {:ok, _} = Application.ensure_all_started(:kathikon)
  Kathikon.run(workers: [:w], concurrency: 1)'
  within 60 has_failed "$(grep -oEm 1 '[0-9a-f]{32}' "$scratch/made")" || return 1
  pick_port
  openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$certs/app.crt" -key "$certs/app.key" </dev/zero >/dev/null 2>&1 &
  within 30 listens "$port" || return 1
  KATHIKON_URL=https://localhost:$port KATHIKON_TIMEOUT=$((2 * factor))s elixir -e "$one" | tee "$scratch/refused"
  grep -q 'reason: :unavailable' "$scratch/refused" && grep -qi 'key.*usage' "$scratch/refused"
}

has_failed() { # JOB
  "$kathikon" show "$1" | grep -F "the worker's process ended"
}

# The blocks of the page in a new project, which finds the package by its path alone. Says how long it takes to the first job.
page() {
  local since=$EPOCHREALTIME
  pick_port
  "$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$port
  unset ERL_LIBS
  cd "$scratch" && mix new shop && cd shop || return 1
  awk '/^```/ { file = /^```(sh run|elixir [^ ]+)$/ ? ($2 == "run" ? "run.sh" : $2) : ""; next } file { print >file }' "$package/README.md"
  sed -i "s|/path/to/kathikon|$root|" mix.exs
  head -n 4 run.sh >first.sh
  bash -e first.sh >said && grep -x 'hello sent to you@example.org' said || return 1
  awk -v since="$since" -v now="$EPOCHREALTIME" 'BEGIN { printf "first job after %.1f s\n", now - since }' >"$scratch/took"
  # The tests must leave this job alone, and must not add one.
  local id
  id=$("$kathikon" enqueue Shop.Mail --args '{"to": "customer@example.org"}' --queue mail) || return 1
  cp "$root/tests/integration/clients/elixir/isolation.exs" test/isolation_test.exs
  mkdir spool
  KATHIKON_SPOOL=$PWD/spool mix test test/isolation_test.exs && rm test/isolation_test.exs && rmdir spool || return 1
  tail -n +5 run.sh | bash -e >said 2>&1 || { cat said; return 1; }
  ! grep -F 'warning' said && "$kathikon" show "$id" --json | jq -e '.state == "available" and .attempts == 0'
}

# A Mix release with three workers, which installs the package from a Git URL.
release() {
  local repository=$scratch/repository app id long=() queue
  unset ERL_LIBS
  mkdir -p "$repository/client" && cp -r "$package" "$repository/client" && git -C "$repository" init -q && git -C "$repository" add . &&
    git -C "$repository" -c user.name=test -c user.email=test@example.org commit -qm package || return 1
  cp -r "$root/tests/integration/clients/elixir/billing" "$scratch" && cd "$scratch/billing" || return 1
  export REPOSITORY=file://$repository MIX_ENV=prod RELEASE_DISTRIBUTION=none GRACE=$((600 * factor))
  mix deps.get && mix release || return 1
  pick_port
  "$kathikond" --data "$scratch/billing-node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$port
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

[ $# -gt 0 ] || set -- unit version tls page release
for part; do
  ("$part") >"$scratch/said" 2>&1 || fail "$part: $(cut -c 1-300 "$scratch/said" | tail -n 100)"
  passed "$part"
done
[ ! -e "$scratch/took" ] || cat "$scratch/took"
[ -z "$(cd "$package" && git status --porcelain --ignored . 2>/dev/null | grep '^!!')" ] || fail 'a build leaves files in the tree'
