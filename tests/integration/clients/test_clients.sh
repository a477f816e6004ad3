#!/usr/bin/env bash
# Tests the Python and JavaScript packages: their unit tests, a real node, their documented examples, and their type
# declarations. Arguments select parts by name.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KATHIKOND=$kathikond KTH_TIME_FACTOR=$factor KATHIKON_TIMEOUT=$((30 * factor))s PYTHONPATH=$root/client/python "$mark=1"

python() {
  local folder
  for folder in unit/client/python integration/clients/python; do
    (cd "$root/tests/$folder" && /usr/bin/python3 -B -W error -m unittest discover 2>&1) || return 1
  done
}

# As they are installed: in the node_modules of a program.
modules() {
  [ -d "$scratch/js" ] && return
  mkdir -p "$scratch/js/node_modules"
  cp -r "$root/client/javascript" "$scratch/js/node_modules/kathikon"
  cp "$root"/tests/unit/client/javascript/* "$root"/tests/integration/clients/{javascript,types}/*.m?s "$scratch/js"
}

javascript() {
  modules
  (cd "$scratch/js" && node --test .)
}

types() {
  modules
  mypy --strict --cache-dir="$scratch/mypy" "$root/tests/integration/clients/types/typed.py" &&
    (cd "$scratch/js" && tsc --noEmit --strict --target es2022 --module nodenext --lib es2022,dom typed.mts)
}

# sends_order ARGUMENT...: an order by curl to a web application on $port gives a job that is completed.
sends_order() {
  local id
  within 60 listens "$port" &&
    id=$(unless_hung curl -s "$@" | jq -r .job) &&
    unless_hung "$kathikon" --nodes "$KATHIKON_NODES" wait "$id"
}

# With web frameworks, as the recipes have them.
recipes() {
  local folder=$scratch/recipes node_port
  modules
  mkdir "$folder"
  ln -s "$scratch/js/node_modules" "$folder"
  ln -sfn /usr/share/nodejs/express "$scratch/js/node_modules/express"
  blocks "$root/docs/guides/django.md" "$folder"
  blocks "$root/client/javascript/README.md" "$folder"
  pick_port
  node_port=$port
  env "$mark=1" "$kathikond" --data "$scratch/shop" --listen_client "127.0.0.1:$node_port" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$node_port
  cd "$folder" || return 1
  pick_port
  /usr/bin/python3 -B django_shop.py serve "$port" &
  /usr/bin/python3 -B django_shop.py work &
  sends_order -d email=ada@example.org "127.0.0.1:$port/orders/" || return 1
  unless_hung /usr/bin/python3 -B -c 'from fastapi.testclient import TestClient
from fastapi_shop import app, client
with TestClient(app) as web:
    job = web.post("/orders", json={"email": "ada@example.org"}).json()["job"]
    assert client.result(job) == "confirmed to ada@example.org"
    assert web.get(f"/jobs/{job}").json() == {"state": "completed"}' || return 1
  pick_port
  NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs node express_shop.mjs "$port" &
  sends_order --json '{"email": "ada@example.org"}' "127.0.0.1:$port/orders"
}

# The pages of the packages: each block lies in the file that it names, and those marked `sh run` are run.
pages() {
  local language folder
  modules
  pick_port
  env "$mark=1" "$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$port
  for language in python javascript; do
    folder=$scratch/page_$language
    mkdir "$folder"
    ln -s "$scratch/js/node_modules" "$folder"
    blocks "$root/client/$language/README.md" "$folder"
    (cd "$folder" && PATH=/usr/bin:$PATH timeout $((60 * factor)) bash -m -e run.sh >said) || return 1
    grep -q 'hello sent to you@example.org' "$folder/said" || return 1
  done
}

# Under TLS with the cluster's own certificates, which have no host names: a node's are taken, and a client's are none of a node.
tls() {
  local certs=$scratch/certs one who
  modules
  "$root/deploy/tls/make-certs" "$certs" ca && "$root/deploy/tls/make-certs" "$certs" node 1 &&
    "$root/deploy/tls/make-certs" "$certs" client app || return 1
  pick_port
  env "$mark=1" "$kathikond" --data "$scratch/secret" --listen_client "127.0.0.1:$port" --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" \
    --tls_key "$certs/node-1.key" --tls_clients yes --http_tls yes 2>"$scratch/log" &
  export KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/app.crt KATHIKON_TLS_KEY=$certs/app.key
  one="import {Client} from 'kathikon'; console.log((await new Client().enqueue('w', {})).outcome)"
  for who in "KATHIKON_NODES=127.0.0.1:$port" "KATHIKON_URL=https://127.0.0.1:$((port + 80))"; do
    [ "$(env "$who" /usr/bin/python3 -B -c 'from kathikon import *; print(Client().enqueue(NewJob("w", {})).outcome)')" = new ] || return 1
    [ "$(cd "$scratch/js" && env "$who" node --input-type=module -e "$one")" = new ] || return 1
  done
  pick_port
  env "$mark=1" openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$certs/app.crt" -key "$certs/app.key" </dev/zero >/dev/null 2>&1 &
  within 30 listens "$port" || return 1
  export KATHIKON_URL=https://127.0.0.1:$port KATHIKON_TIMEOUT=$((2 * factor))s
  ! /usr/bin/python3 -B -c 'from kathikon import *; Client().enqueue(NewJob("w", {}))' 2>"$scratch/refused" || return 1
  (cd "$scratch/js" && ! node --input-type=module -e "$one" 2>>"$scratch/refused") || return 1
  [ "$(grep -c '^.*Unavailable: .*unsuitable certificate purpose' "$scratch/refused")" -eq 2 ]
}

# Their versions are the server's, each in its language's way.
versions() {
  local version
  version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' "$root/client/include/kathikon/kathikon.h")
  [ -n "$version" ] && grep -qxF "__version__ = \"${version/\~dev/.dev0}\"" "$root/client/python/kathikon/__init__.py" &&
    grep -qF "\"version\": \"${version/\~/-}\"" "$root/client/javascript/package.json"
}

[ $# -gt 0 ] || set -- versions python javascript tls pages recipes types
for part; do
  ("$part") >"$scratch/said" 2>&1 || fail "$part: $(cat "$scratch/said")"
  passed "$part"
done
