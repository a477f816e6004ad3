#!/usr/bin/env bash
# Tests the JavaScript package: its own tests, TLS, bundlers, its documented examples, and its type declarations. Arguments are
# `core`, `wide` or names of parts.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
# shellcheck source=tests/integration/clients/javascript/service/check.sh
. "$root/tests/integration/clients/javascript/service/check.sh"
"$root/tests/support/require-nodejs" || exit 1
packages=$("$root/tests/support/environment" locked "$root/tests/integration/third_party") || fail 'cannot install Express'
speed_up_runtimes

# The programs below import the package from node_modules, as a program does.
mkdir -p "$scratch/js/node_modules"
cp -r "$root/client/javascript" "$scratch/js/node_modules/kathikon"
cp "$root"/tests/integration/clients/{javascript,types}/*.m?s "$scratch/js"
cd "$scratch/js" || exit 1

suite() {
  run_suite javascript npm test --no-update-notifier
}

types() {
  tsc --noEmit --strict --skipDefaultLibCheck --target es2022 --module nodenext --lib es2022,dom typed.mts
}

# Runs the Express application of the README. After either signal, it must finish its job, close its pool and exit.
recipes() {
  local signal id
  mkdir recipes && cd recipes || return 1
  ln -sfn "$packages/node_modules/express" ../node_modules/express
  blocks "$root/client/javascript/README.md" .
  cp ../database.mjs .
  echo 'worker.handle("query", (args, job) => pool.query(job));' >>express_shop.mjs
  start_node shop
  for signal in TERM INT; do
    pick_port
    node express_shop.mjs "$port" >printed &
    sends_order --json '{"email": "ada@example.org"}' "127.0.0.1:$port/orders" &&
      id=$("$kathikon" enqueue query --queue express --args '{}') && within 60 has_progress "$id" && kill -"$signal" $! &&
      unless_hung tail --pid $! -s 0.1 -f /dev/null && wait $! && printf 'queried\nclosed\n' | diff - printed &&
      "$kathikon" show "$id" --json | jq -e '.state == "completed"' || return 1
  done
}

pages() {
  mkdir page && run_readme javascript page && uses_sandbox node sandboxed.mjs
}

tls() {
  check_tls 'Unavailable: .*unsuitable certificate purpose' \
    node --input-type=module -e "import {Client} from 'kathikon'; console.log((await new Client().enqueue('w', {})).outcome)"
}

# Bundles the TypeScript service with esbuild, and runs each bundle without node_modules.
bundled() {
  local options
  start_node bundled
  cp -r "$root/tests/integration/clients/javascript/service" .
  for options in '--format=esm --minify --out-extension:.js=.mjs' '--format=cjs --minify --keep-names --out-extension:.js=.cjs'; do
    rm -rf "$scratch/dist"
    # shellcheck disable=SC2086 # The options are separate words.
    esbuild service/{main,invoice}.ts --bundle --platform=node --target=node26 --log-level=error --outdir="$scratch/dist" $options &&
      check_service "$scratch"/dist/invoice.* node "$scratch"/dist/main.* || return 1
  done
}

# The worker trusts the node only through an option in NODE_OPTIONS, which the watchdog needs too.
trust() {
  "$root/deploy/tls/make-certs" certs ca && "$root/deploy/tls/make-certs" certs node 1 127.0.0.1 || return 1
  start_node trust --tls_ca certs/ca.crt --tls_cert certs/node-1.crt --tls_key certs/node-1.key --http_tls yes
  unset NODE_EXTRA_CA_CERTS
  NODE_OPTIONS=--use-openssl-ca SSL_CERT_FILE=certs/ca.crt KATHIKON_URL=https://${node_http[trust]} unless_hung node heartbeat.mjs
}

# Runs the service, and a watchdog over mutual TLS, with the command in KTH_JAVASCRIPT. newest.sh uses this part for Bun and Deno.
runtime() {
  local command
  read -ra command <<<"$KTH_JAVASCRIPT"
  echo '{"type": "module", "dependencies": {"kathikon": "*"}}' >package.json
  start_node runtime
  esbuild "$root"/tests/integration/clients/javascript/service/{main,invoice}.ts --bundle --platform=node --format=esm --external:kathikon \
    --log-level=error --outdir=plain &&
    check_service "$PWD/plain/invoice.js" "${command[@]}" plain/main.js || return 1
  "$root/deploy/tls/make-certs" mutual ca && "$root/deploy/tls/make-certs" mutual node 1 && "$root/deploy/tls/make-certs" mutual client app || return 1
  start_node secure --tls_ca mutual/ca.crt --tls_cert mutual/node-1.crt --tls_key mutual/node-1.key --tls_clients yes --http_tls yes
  KATHIKON_TLS_CA=mutual/ca.crt KATHIKON_TLS_CERT=mutual/app.crt KATHIKON_TLS_KEY=mutual/app.key unless_hung "${command[@]}" heartbeat.mjs
}

# Runs a program from `bun build --compile`, whose helper processes must not repeat its startup code. newest.sh uses this part.
compiled() {
  start_node compiled
  bun build --compile compiled.mjs --outfile compiled || return 1
  # conda-forge's Bun finds its libraries relative to its own path, which the compiled copy no longer has.
  LD_LIBRARY_PATH=$(dirname "$(command -v bun)")/../lib unless_hung ./compiled 2>&1 | tee printed
  diff printed - <<<'BUN_BE_BUN is unset' && diff starts - <<<startup
}

ipv6() {
  grep -qs '^0*1 ' /proc/net/if_inet6 || { echo 'SKIPPED: this machine has no IPv6 loopback address' && return; }
  pick_port
  start_node ipv6 --listen_client "[::1]:$port"
  KATHIKON_NODES="[::1]:$port" unless_hung node heartbeat.mjs
}

generated() {
  node node_modules/kathikon/bundle_watchdog.js | cmp - node_modules/kathikon/lib/watchdog/program.js ||
    { echo 'watchdog/program.js is outdated: run make js-watchdog'; return 1; }
}

# The package has the server's version, in npm's notation.
versions() {
  grep -qF "\"version\": \"${version/\~/-}\"" "$root/client/javascript/package.json"
}

core=(suite versions generated types pages recipes)
wide=(tls trust ipv6 bundled)
run_parts "$@"
