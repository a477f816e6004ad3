#!/usr/bin/env bash
# Follows the Go package's documentation step by step in a new module, and runs the package's tests in that module. Then checks the
# other ways to install the package, and runs a realistic application. It uses the Go that is first on the PATH, and no network.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# A new machine compiles the standard library once; here it is kept beside the build.
export HOME=$scratch GOCACHE=${build%/*}/go GOPROXY=off GOTOOLCHAIN=local GOWORK=off GOSUMDB=off GOFLAGS=-modcacherw
export GOPATH=$scratch/gopath GOMODCACHE=$scratch/modules XDG_CONFIG_HOME=$scratch/config GIT_CONFIG_GLOBAL=$scratch/gitconfig
export KATHIKOND=$kathikond KTH_TIME_FACTOR=$factor "$mark=1"

pick_port
"$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_TIMEOUT=$((30 * factor))s

programs=$root/tests/integration/clients/go
module=$(sed -n 's/^module //p' "$root/client/go/go.mod")

"$root/client/go/testing/copy-kathikontest" "$scratch/copy"
diff -r "$scratch/copy" "$root/client/go/kathikontest" || fail 'client/go/kathikontest is out of date; run client/go/testing/copy-kathikontest'

# A tagged repository with the package of the working tree. Git may use only file:// URLs.
git config --global protocol.allow never
git config --global protocol.file.allow always
mkdir -p "$scratch/clone/client" "$scratch/app"
cp -r "$root/client/go" "$scratch/clone/client"
cd "$scratch/clone" || exit 1
quietly git init
quietly git add .
quietly git -c user.name=test -c user.email=test@example.org commit -m 'the Go package'
quietly git tag client/go/v0.99.0
quietly "$root/deploy/dist/goproxy" 0.99.0 "$scratch/release/goproxy"
cd "$scratch/app" || exit 1

# Each block lies in the file that it names; those for a shell are run, in their order.
awk '/^```/ { file = /^```go [a-z_\/]+\.go$/ ? $2 : /^```sh (install|run)$/ ? "run.sh" : ""; if (file ~ "/") { folder = file; sub("/[^/]*$", "", folder)
    system("mkdir -p " folder) } next } file { print >file }' "$root/client/go/README.md"
[ "$(wc -l <run.sh)" -ge 7 ] || fail 'client/go/README.md has lost its blocks'
sed -i "s|https://git.example.com/kathikon|file://$scratch/clone|" run.sh
began=${EPOCHREALTIME/./}
timeout $((200 * factor)) bash -m -e run.sh >said 2>&1 || fail "client/go/README.md: $(cat said)"
took=$(((${EPOCHREALTIME/./} - began) / 1000))
grep -q 'hello sent to you@example.org' said || fail "no job was done: $(cat said)"
passed "the page, from go mod init to the last test: $took ms"

(cd "$root/client/go" && GOWORK= go test -count=1 ./...) >said 2>&1 || fail "$(cat said)"
passed 'calls and workers'

# A released program imports the package as "kathikon", here with vendoring. test_package_compatibility.sh runs such programs.
mkdir "$scratch/released"
cd "$scratch/released" || exit 1
cp "$root"/tests/releases/programs/0.3.0/go/*.go .
quietly go mod init released
quietly go mod edit -require=kathikon@v0.0.0 -replace="kathikon=$scratch/clone/client/go"
quietly go mod tidy
quietly go mod vendor
quietly go test -mod=vendor -vet=off -run TestRecorded .
passed 'the import path "kathikon"'

# The application's library gets the package from the files of a release, as the README describes. The application is vendored.
cp -r "$programs/shop" "$scratch/shop"
cd "$scratch/shop/billing" || exit 1
{
  awk '/^```/ { inside = /^```sh release$/; next } inside' "$root/client/go/README.md" | sed "s|/path/to/release|$scratch/release|"
  echo 'cd ../shop && go mod tidy && go mod vendor'
} >"$scratch/release.sh"
GOMODCACHE=$scratch/other-modules quietly bash -e "$scratch/release.sh"
cmp go.sum "$scratch/app/go.sum" || fail 'the module has one checksum in git and another in the files of a release'
cd ../shop || exit 1
quietly go build -mod=vendor -o shop .
passed 'a library and a vendored application, from the files of a release'

# The application accepts an order while its node is unreachable, and a relay delivers the order later.
pick_port
nodes=127.0.0.1:$port
pick_port
shop=http://127.0.0.1:$port
mkdir spool
KATHIKON_NODES=$nodes KATHIKON_SPOOL=$PWD/spool KATHIKON_TIMEOUT=${factor}s ./shop "127.0.0.1:$port" 2>log &
shop_pid=$!
within 30 listens "$port" || fail "the application does not listen: $(cat log)"
request() { curl -sS --noproxy '*' --max-time $((60 * factor)) "$@" 2>&1; }
order() { request "$shop/orders?key=4711" -d '[{"Name":"tea","Cents":450},{"Name":"yacht","Cents":900000},{"Name":"cup","Cents":800}]'; }
outcome=$(order)
[ "$outcome" = spooled ] || fail "the order was not spooled: $outcome"
"$kathikond" --data "$scratch/late" --listen_client "$nodes" 2>"$scratch/late.log" &
KATHIKON_NODES=$nodes "$kathikon" relay --spool spool 2>"$scratch/relay.log" &
receipt=$(request "$shop/receipt?key=4711")
[ "$receipt" = '1250 cents charged, declined: [yacht]' ] || fail "wrong receipt: $receipt"$'\n'"$(cat log "$scratch/relay.log")"
is_known() { [ "$(order)" = exists ]; }
within 30 is_known || fail "the cluster does not recognize the spooled order: $(order)"
kill -TERM "$shop_pid"
wait "$shop_pid" || fail "the application did not shut down gracefully: $(cat log)"
passed 'an order goes through the spool, a retried batch and its callback job'
cd "$scratch/app" || exit 1

# Under TLS with the cluster's own certificates, which have no host names: a node's are taken, and a client's are none of a node.
certs=$scratch/certs
make_certs() { "$root/deploy/tls/make-certs" "$certs" "$@" >said 2>&1 || fail "make-certs $*: $(cat said)"; }
make_certs ca
make_certs node 1
make_certs client app
mkdir one
cat >one/main.go <<GO
package main

import (
	"context"
	"fmt"

	kathikon "$module"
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
