#!/usr/bin/env bash
# Tests the JavaScript package: its unit tests, a real node, its documented examples, and its type declarations. Arguments select
# parts by name.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"

# The tests import the package from node_modules, as a program does.
mkdir -p "$scratch/js/node_modules"
cp -r "$root/client/javascript" "$scratch/js/node_modules/kathikon"
cp "$root"/tests/unit/client/javascript/* "$root"/tests/integration/clients/{javascript,types}/*.m?s "$scratch/js"
cd "$scratch/js" || exit 1

javascript() {
  node --test .
}

types() {
  tsc --noEmit --strict --target es2022 --module nodenext --lib es2022,dom typed.mts
}

# Runs the Express application of the README.
recipes() {
  mkdir recipes && cd recipes || return 1
  ln -sfn /usr/share/nodejs/express ../node_modules/express
  blocks "$root/client/javascript/README.md" .
  use_node shop
  pick_port
  NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs node express_shop.mjs "$port" &
  sends_order --json '{"email": "ada@example.org"}' "127.0.0.1:$port/orders"
}

pages() {
  mkdir page && run_readme javascript page
}

tls() {
  check_tls node --input-type=module -e "import {Client} from 'kathikon'; console.log((await new Client().enqueue('w', {})).outcome)"
}

# The package has the server's version, in npm's notation.
versions() {
  grep -qF "\"version\": \"${version/\~/-}\"" "$root/client/javascript/package.json"
}

[ $# -gt 0 ] || set -- versions javascript tls pages recipes types
run_parts "$@"
