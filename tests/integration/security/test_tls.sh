#!/usr/bin/env bash
# Runs three nodes and their clients with TLS, using certificates created as in docs/operations/tls.md. Missing and wrong
# certificates are rejected, and certificates are rotated while the nodes run.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/server_names.sh
. "$root/tests/integration/shell/server_names.sh"
cd "$root" || exit 1

certs=$scratch/certs
mkdir "$scratch/page"
ln -s "$root/deploy/tls/make-certs" "$scratch/page/kathikon-make-certs"
awk '/^```sh run/ { on = 1; next } /^```/ { on = 0 } on' docs/operations/tls.md >"$scratch/page/blocks.sh"
[ "$(wc -l <"$scratch/page/blocks.sh")" -ge 3 ] || fail 'docs/operations/tls.md has lost its blocks'
(cd "$scratch/page" && PATH=$PWD:$PATH bash -e blocks.sh >"$scratch/out" 2>&1) || fail "a block failed: $(tail -n 3 "$scratch/out")"
mv "$scratch/page/certs" "$certs"
passed 'the commands of docs/operations/tls.md'
deploy/tls/make-certs "$scratch/other" ca >/dev/null
deploy/tls/make-certs "$scratch/other" node 1 >/dev/null

cluster_make c 3 "tls_ca = $certs/ca.crt"
for i in 1 2 3; do printf '%s\n' "tls_cert = $certs/node-$i.crt" "tls_key = $certs/node-$i.key" >>"$scratch/c/$i.conf"; done
all=${nodes_c:?}

tool() {
  KATHIKON_NODES=$all KATHIKON_TLS_CA=$certs/ca.crt unless_hung "$kathikon" "$@"
}
serves() {
  tool stats >/dev/null 2>&1
}

for i in 1 2 3; do start_node "c/$i"; done
within 20 serves || fail "no cluster under TLS: $(tail -n 3 "$scratch/c/1.log")"
id=$(tool enqueue mail --args '"hello"') || fail 'enqueue under TLS'
tool work --exec cat --max-jobs 1 >/dev/null 2>&1 || fail 'work under TLS'
[ "$(tool --json show "$id" | jq -r .state)" = completed ] || fail 'the job did not end'
head -c 900000 /dev/zero | tr '\0' x | jq -R . >"$scratch/large"
tool enqueue mail --args-file "$scratch/large" >/dev/null || fail 'a large job'
passed 'jobs are stored and done under TLS'

# ---- Who is refused ----
refused() { # WORDS SETTING...
  local words=$1 code=0
  shift
  env KATHIKON_NODES="$all" "$@" "$kathikon" --timeout "${timeout:-$((1 + factor))s}" stats >"$scratch/out" 2>&1 || code=$?
  [ "$code" -ne 0 ] || fail "$* was let in"
  expect_text "$scratch/out" "$words"
}
timeout=1s refused '' KATHIKON_COLOR=never
refused 'NOT trusted' KATHIKON_TLS_CA="$scratch/other/ca.crt"
refused 'must be set together' KATHIKON_TLS_CA="$certs/ca.crt" KATHIKON_TLS_CERT="$certs/mailer.crt"
refused '/nowhere' KATHIKON_TLS_CA=/nowhere
passed 'clients without TLS or with another authority are refused'

# ---- A node with another's certificate, and one that wants clients to have their own ----
stop_node c/3
start_node c/3 --tls_cert "$certs/node-2.crt" --tls_key "$certs/node-2.key"
code=0
wait "${node_pid[c/3]}" || code=$?
[ "$code" = 78 ] || fail "node 3 with the certificate of node 2 ends with $code"
expect_text "$scratch/c/3.log" 'is not a valid certificate for node-3.kathikon'
pick_port && web=$port
start_node c/3 --tls_clients yes --http_tls yes --listen_http "127.0.0.1:$web"
all=${node_address[c/3]}
mailer() {
  KATHIKON_TLS_CERT=$certs/mailer.crt KATHIKON_TLS_KEY=$certs/mailer.key tool "$@"
}
serves_mailer() {
  mailer --timeout 2s stats >/dev/null 2>&1
}
within 20 serves_mailer || fail "a client with a certificate is refused: $(mailer stats 2>&1)"
tool --timeout 2s stats >/dev/null 2>&1 && fail 'a client without a certificate was let in'
passed 'certificates say which node it is, and who may be a client'

# ---- Who has a certificate for "mailer" is the user of that name, once there is one ----
is_named() { [ "$(mailer --json whoami | jq -r .name)" = "$1" ]; }
is_named anonymous || fail "without users he is $(mailer whoami)"
as_node() { all=${node_address[c/1]} tool --token-file "$scratch/c/1/pass" "$@" 2>"$scratch/out" || fail "$*: $(cat "$scratch/out")"; }
as_node user set mailer 'enqueue:mail' --no-token
within 10 is_named mailer || fail "his certificate makes him $(mailer whoami)"
mailer enqueue letter --queue mail >/dev/null || fail 'mailer may not enqueue'
mailer enqueue letter --queue other >/dev/null 2>"$scratch/out" && fail 'mailer may do what his user may not'
expect_text "$scratch/out" "user 'mailer' may not"
as_node user delete mailer --yes
mailer stats >/dev/null 2>"$scratch/out" && fail "a deleted user's certificate has access"
expect_text "$scratch/out" 'requires authentication'
as_node user set anonymous cluster
within 10 is_named anonymous || fail "without his user he is $(mailer whoami)"
passed 'a client is the user whom his certificate names'

KATHIKON_TLS_CA=$certs/ca.crt check_server_names "$certs" "$kathikon" stats
passed 'the CLI sends its access token only to a server whose certificate names the dialed host or a node'

# ---- The port for monitoring, which speaks TLS as well ----
code() { # PATH CODE [CURL'S OPTION...]
  local path=$1 code=$2
  shift 2
  [ "$(curl -s -o "$scratch/page.txt" -w '%{http_code}' --max-time $((30 * factor)) --cacert "$certs/ca.crt" \
    --connect-to "node-3.kathikon::127.0.0.1:" "$@" "https://node-3.kathikon:$web$path")" = "$code" ]
}
within 10 code /healthz 200 || fail 'a probe without a certificate'
code /metrics 403 || fail 'figures for who shows no certificate'
expect_text "$scratch/page.txt" tls_clients
code /metrics 200 --cert "$certs/mailer.crt" --key "$certs/mailer.key" || fail 'no figures for a client'
expect_text "$scratch/page.txt" kathikon_is_leader
code /metrics 403 --cert "$scratch/other/node-1.crt" --key "$scratch/other/node-1.key" || fail 'figures for a stranger'
code /healthz 000 --cacert "$scratch/other/ca.crt" || fail 'a node of another authority is believed'
code /healthz 000 --tls-max 1.2 || fail 'TLS 1.2 is spoken'
curl -s -o /dev/null --max-time $((30 * factor)) "http://127.0.0.1:$web/healthz" && fail 'it is plain'
serial() {
  openssl s_client -connect "127.0.0.1:$web" </dev/null 2>/dev/null | openssl x509 -noout -serial
}
is_replaced() {
  [ "$(serial)" = "$(openssl x509 -noout -serial -in "$certs/node-3.crt")" ]
}
is_replaced || fail 'the node shows a certificate that is not its own'
rm "$certs/node-3.crt"
deploy/tls/make-certs "$certs" node 3 >/dev/null
within 10 is_replaced || fail 'the new certificate is not shown'
within 10 code /healthz 200 || fail 'a probe after the reload'
code /metrics 200 --cert "$certs/mailer.crt" --key "$certs/mailer.key" || fail 'no metrics after the reload'
expiry() { date -d "$(openssl x509 -noout -enddate -in "$1" | cut -d= -f2)" +%s; }
expect_text "$scratch/page.txt" "kathikon_certificate_end_time_seconds $(expiry "$certs/node-3.crt")"
expect_text "$scratch/page.txt" "kathikon_ca_end_time_seconds $(expiry "$certs/ca.crt")"
passed 'monitoring under TLS, for clients alone if so set'

# ---- Other certificates while the node runs ----
mv "$certs/node-1.key" "$certs/node-1.kept"
echo nonsense >"$certs/node-1.key"
kill -HUP "${node_pid[c/1]}"
within 10 contains "$scratch/c/1.log" event=certificates_kept || fail 'a bad key was not told of'
mv "$certs/node-1.kept" "$certs/node-1.key"
cp -a "$certs" "$scratch/kept"
# Prints how often node 1 has logged the event $1.
events() { grep -c "event=$1" "$scratch/c/1.log"; }
more_than() { [ "$(events "$1")" -gt "$2" ]; }
cp "$certs/node-2.crt" "$certs/node-1.crt" && cp "$certs/node-2.key" "$certs/node-1.key"
within 10 contains "$scratch/c/1.log" 'name in the certificate does not match' || fail 'the certificate of another node is taken'
cp "$scratch/other/node-1.crt" "$scratch/other/node-1.key" "$certs/"
within 10 grep -qE 'issuer is unknown|signature in the certificate is invalid' "$scratch/c/1.log" || fail 'the certificate of another CA is taken'
grep -q 'is not a valid certificate for node-1.kathikon' "$scratch/c/1.log" || fail 'nobody says what is wrong'
"$kathikond" --data "$scratch/x" --listen_client 127.0.0.1:1 --listen_peer 127.0.0.1:2 --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" \
  --tls_key "$certs/node-1.key" --check-config >/dev/null 2>"$scratch/out" && fail 'a node would refuse to start, and the check does not'
expect_text "$scratch/out" 'is not a valid certificate for node-1.kathikon'
rm "$certs"/node-1.*
DAYS=0 deploy/tls/make-certs "$certs" node 1 >/dev/null || fail 'no certificate that has ended'
check_fails() {
  ! "$kathikond" --data "$scratch/x" --listen_client 127.0.0.1:1 --listen_peer 127.0.0.1:2 --tls_ca "$certs/ca.crt" \
    --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key" --check-config >/dev/null 2>"$scratch/out"
}
within 10 check_fails || fail 'an expired certificate passes the check' # it is valid for the rest of this second
expect_text "$scratch/out" 'expired'
start_node lone --http_tls yes --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key"
within 10 contains "$scratch/lone.log" 'event=certificate_expired setting=tls_cert' || fail 'an expired certificate is not logged'
lone_is() { curl -sk --noproxy '*' "https://${node_http[lone]}/readyz" | grep -q "$1"; }
within 10 lone_is 'has expired' || fail 'a node with an expired certificate is ready'
cp "$scratch/kept/node-1.crt" "$scratch/kept/node-1.key" "$certs/"
within 30 lone_is '^ready' || fail 'the node is not ready after its certificate was renewed'
stop_node lone

# Root can read every file, but the owner of the data directory cannot.
user=$(id -un)
mkdir "$scratch/home"
if [ "$(id -u)" -eq 0 ]; then
  user=nobody
  chmod 755 "$scratch"
  chown nobody "$scratch/home"
else
  chmod 000 "$certs/node-1.key"
fi
check_home() {
  "$kathikond" --data "$scratch/home/node" --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key" \
    --check-config >/dev/null 2>"$scratch/out"
}
check_home && fail 'the service could not read its key, and the check does not say so'
expect_text "$scratch/out" "user $user has no permission to read '$certs/node-1.key'"
chown "$user" "$certs/node-1.key" && chmod 400 "$certs/node-1.key"
check_home || fail "the owner may not read the key: $(cat "$scratch/out")"
passed 'a check reads the files as the service does'
before=$(events certificates_read)
kill -HUP "${node_pid[c/1]}"
within 10 more_than certificates_read "$before" || fail 'the certificates were not read again'
all=${node_address[c/1]}
within 20 serves || fail 'node 1 does not serve after a reload'
passed 'certificates are read again while the node runs'
