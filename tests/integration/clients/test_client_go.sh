#!/usr/bin/env bash
# Follows the Go package's documentation step by step in a new module that uses a local clone and no network. Then runs the
# package's tests in that module.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# A new machine compiles the standard library once; here it is kept beside the build.
export HOME=$scratch GOCACHE=${build%/*}/go GOPROXY=off GOFLAGS='' GOTOOLCHAIN=local GOWORK=off
export KATHIKOND=$kathikond KTH_TIME_FACTOR=$factor "$mark=1"

pick_port
"$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_TIMEOUT=$((30 * factor))s

# The package as it lies in the tree, outside of it.
mkdir -p "$scratch/clone/client" "$scratch/app"
cp -r "$root/client/go" "$scratch/clone/client"
cd "$scratch/app" || exit 1

# Each block lies in the file that it names; those for a shell are run, in their order.
awk '/^```/ { file = /^```go [a-z_\/]+\.go$/ ? $2 : /^```sh (install|run)$/ ? "run.sh" : ""; if (file ~ "/") { folder = file; sub("/[^/]*$", "", folder)
    system("mkdir -p " folder) } next } file { print >file }' "$root/client/go/README.md"
[ "$(wc -l <run.sh)" -ge 7 ] || fail 'client/go/README.md has lost its blocks'
sed -i "s|/path/to/kathikon|$scratch/clone|" run.sh
began=${EPOCHREALTIME/./}
timeout $((200 * factor)) bash -m -e run.sh >said 2>&1 || fail "client/go/README.md: $(cat said)"
took=$(((${EPOCHREALTIME/./} - began) / 1000))
grep -q 'hello sent to you@example.org' said || fail "no job was done: $(cat said)"
passed "the page, from go mod init to the last test: $took ms"

cp "$root"/tests/integration/clients/go/*_test.go .
{ go vet . && go test .; } >said 2>&1 || fail "$(cat said)"
passed 'calls and workers'

# Under TLS with the cluster's own certificates, which have no host names: a node's are taken, and a client's are none of a node.
certs=$scratch/certs
make_certs() { "$root/deploy/tls/make-certs" "$certs" "$@" >said 2>&1 || fail "make-certs $*: $(cat said)"; }
make_certs ca
make_certs node 1
make_certs client app
mkdir one
cat >one/main.go <<'GO'
package main

import (
	"context"
	"fmt"

	"kathikon"
)

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err == nil {
		_, err = client.Enqueue(context.Background(), kathikon.NewJob{Task: "w"})
	}
	fmt.Println(err)
}
GO
go build -o bin/ ./one || fail 'go build'
pick_port
"$kathikond" --data "$scratch/secret" --listen_client "127.0.0.1:$port" --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" \
  --tls_key "$certs/node-1.key" --tls_clients yes --http_tls yes 2>"$scratch/log" &
export KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/app.crt KATHIKON_TLS_KEY=$certs/app.key
for where in "KATHIKON_NODES=127.0.0.1:$port" "KATHIKON_URL=https://127.0.0.1:$((port + 80))"; do
  [ "$(env "$where" bin/one)" = '<nil>' ] || fail "$where: $(env "$where" bin/one)"
done
pick_port
openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$certs/app.crt" -key "$certs/app.key" </dev/zero >/dev/null 2>&1 &
within 30 listens "$port" || fail 'openssl does not listen'
KATHIKON_URL=https://127.0.0.1:$port KATHIKON_TIMEOUT=${factor}s bin/one >said
expect_text said 'incompatible key usage'
passed 'certificates'
