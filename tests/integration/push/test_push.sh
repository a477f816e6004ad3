#!/usr/bin/env bash
# Tests `kathikon work --url` against scripted endpoints. An argument selects the cases whose names contain it. The test has its
# own network namespace, in which 192.0.2.1 is a local address beyond loopback.
[ -n "${PUSH_ISOLATED:-}" ] || PUSH_ISOLATED=1 exec unshare --map-root-user --net "$0" "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
PATH=$build:$PATH:/usr/sbin
unset {http,https,all,no}_proxy {HTTP,HTTPS,ALL,NO}_PROXY SSL_CERT_FILE
quietly ip link set lo up
quietly ip address add 192.0.2.1 dev lo

start_node node --listen_client 127.0.0.1:7600
quietly "$root/deploy/tls/make-certs" certs ca
quietly "$root/deploy/tls/make-certs" certs node 1 localhost
quietly "$root/deploy/tls/make-certs" certs client worker
quietly "$kathikon" stats
env "$mark=1" /usr/bin/python3 -B "$root/tests/integration/push/cases.py" "$@" || fail 'see above'

readelf -d "$kathikon" | matches 'NEEDED.*libcurl' && fail 'every command loads libcurl'
library=$(ldconfig -p | awk '$1 == "libcurl.so.4" { print $NF; exit }')
# shellcheck disable=SC2016 # for the inner shell
unless_hung unshare --mount sh -c 'mount --bind /dev/null "$1" && exec kathikon work --url http://localhost' sh "$library" 2>said
[ $? -eq 1 ] || fail "without libcurl: $(cat said)"
expect_text said 'apt install libcurl4'
passed 'only --url needs libcurl, and its error names the package'

ln -s "$build" bin
sed "s|/usr/local/bin|$scratch/bin|; /^Documentation=/d" "$root/deploy/systemd/kathikon-push@.service" >kathikon-push@mail.service
quietly unshare --mount sh -c 'mount -t tmpfs tmpfs /run && systemd-analyze verify ./kathikon-push@mail.service'
[ ! -s said ] || fail "the unit: $(cat said)"
passed 'systemd accepts the unit'
