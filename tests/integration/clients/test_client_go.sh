#!/usr/bin/env bash
# Tests the Go package: its own tests under the race detector, its documented examples in a new module, the other ways to install it,
# and a realistic application. Arguments are `core`, `wide` or names of parts. The tests use the first Go on the PATH, and no network.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
export HOME=$scratch GOSUMDB=off GOFLAGS='-modcacherw -count=1'
export GOPATH=$scratch/gopath GOMODCACHE=$scratch/modules XDG_CONFIG_HOME=$scratch/config GIT_CONFIG_GLOBAL=$scratch/gitconfig
package=$root/client/go programs=$root/tests/integration/clients/go

# Git may use only file:// URLs.
git config --global protocol.allow never
git config --global protocol.file.allow always
quietly make_repository go
quietly git -C "$repository" tag client/go/v0.99.0

suite() {
  # Most of the time goes into compiling the standard library for the race detector, which is faster with fewer garbage collections.
  GOGC=800 go build -race testing net/http/httptest && run_suite go go test -v -race -vet=off ./... # The linters run go vet.
}

tls() {
  cd "$package" && go build -o "$scratch/enqueue" "$programs/enqueue/main.go" && check_tls 'incompatible key usage' "$scratch/enqueue"
}

# readme_script NAME: prints the README's block `sh NAME`, with the locations of this test.
readme_script() {
  awk -v name="$1" '/^```/ { inside = $0 == "```sh " name; next } inside' "$package/README.md" |
    sed "s|https://git.example.com/kathikon|file://$repository|; s|/path/to/kathikon/build/dist|$scratch/release|" |
    sed "s|/path/to/kathikon|$repository|"
}

# install_from_git DIRECTORY: creates a module that depends on the package, and enters its directory.
install_from_git() {
  mkdir "$1" && cd "$1" && go mod init example && readme_script install | bash -e
}

# Vendors the current module's dependencies, which must not bring the package's tests.
vendor() {
  go mod tidy && go mod vendor && ! find vendor -name '*_test.go' -o -name apitest | grep .
}

pages() {
  mkdir "$scratch/page" && cd "$scratch/page" && go mod init example && readme_script clone | bash -e || return 1
  run_readme go . && grep '^ok .*example/tasks' said && uses_sandbox go test -p 1 -count 1 ./tasks
}

# The application's library gets the package from the files of a release, as the README describes. The application is vendored.
build_application() {
  install_from_git "$scratch/from-git" && cd "$repository" && "$root/deploy/dist/goproxy" 0.99.0 "$scratch/release/goproxy" &&
    cp -r "$programs/shop" "$scratch/shop" && cd "$scratch/shop/billing" || return 1
  GOMODCACHE=$scratch/other-modules
  eval "$(readme_script release)" || return 1
  cmp go.sum "$scratch/from-git/go.sum" || fail 'the module has one checksum in git and another in the files of a release'
  cd ../shop && vendor && go build -mod=vendor -o shop .
}

request() { unless_hung curl -sS --noproxy '*' "http://127.0.0.1:$port/$1?key=4711" "${@:2}" 2>&1; }
order() { request orders -d '[{"Name":"tea","Cents":450},{"Name":"yacht","Cents":900000},{"Name":"cup","Cents":800}]'; }
is_known() { [ "$(order)" = exists ]; }

# The application accepts an order while its node is unreachable. A relay delivers the order later, which then goes through a retried
# batch and its callback job.
application() {
  local nodes shop outcome receipt
  build_application && mkdir spool || return 1
  pick_port
  nodes=127.0.0.1:$port
  pick_port
  KATHIKON_NODES=$nodes KATHIKON_SPOOL=$PWD/spool KATHIKON_TIMEOUT=${factor}s ./shop "127.0.0.1:$port" &
  shop=$!
  within 30 listens "$port" || fail 'the application does not listen'
  outcome=$(order)
  [ "$outcome" = spooled ] || fail "the order was not spooled: $outcome"
  start_node late --listen_client "$nodes"
  "$kathikon" relay --spool spool &
  receipt=$(request receipt)
  [ "$receipt" = '1250 cents charged, declined: [yacht]' ] || fail "wrong receipt: $receipt"
  within 30 is_known || fail "the cluster does not recognize the spooled order: $(order)"
  kill -TERM "$shop"
  wait "$shop" || fail 'the application did not shut down gracefully'
}

core=(suite pages)
wide=(tls application)
run_parts "$@"
