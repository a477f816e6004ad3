#!/usr/bin/env bash
# Runs the authentication and authorization tests in users/. Arguments select tests, such as test_matrix or
# test_matrix.MatrixTest.test_x.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root/tests/integration/http/users" || exit 1

cluster_make users 1
cluster_start users 1
client=${nodes_users:?}
export KTH_DATA=$scratch/users/1 KTH_LOG=$scratch/users/1.log KTH_HTTP=127.0.0.1:$((${client##*:} + 80))

[ $# -gt 0 ] || set -- discover
env "$mark=1" PYTHONPATH=.. /usr/bin/python3 -B -W error -m unittest "$@" 2>&1 || fail 'see above'
passed 'the tests in http/users'

# ---- Certificates: with TLS a client's is as good as a token ----

certs=$scratch/certs
for what in ca 'node 1 127.0.0.1' 'client mailer'; do
  # shellcheck disable=SC2086 # words
  "$root/deploy/tls/make-certs" "$certs" $what >/dev/null 2>&1 || fail 'no certificates'
done
start_node secret --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key" --http_tls yes --http_hsts 7
site=https://${node_http[secret]}
ask() { # PATH [CURL'S OPTION...]
  curl -s --max-time $((10 * factor)) --cacert "$certs/ca.crt" "${@:2}" "$site$1"
}
mailer() {
  ask "$@" --cert "$certs/mailer.crt" --key "$certs/mailer.key"
}
is_ready() { ask /readyz -f >/dev/null; }
named() { # NAME COMMAND...: who that is
  local name=$1 told
  shift
  told=$("$@")
  [ "$(jq -r '.name // .type' <<<"$told")" = "$name" ] || fail "$* is not $name: $told"
}
set_rights() { # USER RIGHTS
  ask "/v1/users/$1" -f -X PUT --json "{\"rights\":$2}" -H "Authorization: Bearer $token" >/dev/null || fail "no rights for $1"
}
within 20 is_ready || fail "no node with TLS: $(tail -n 3 "$scratch/secret.log")"
named anonymous mailer /v1/whoami
ask /healthz -D - | tr -d '\r' | matches -ix 'strict-transport-security: max-age=604800' || fail 'browsers are not told to stay with TLS'
curl -sD - "http://$KTH_HTTP/healthz" | matches -i strict-transport && fail 'plain HTTP sends what is for TLS alone'

token=kth_$(openssl rand -hex 32)
half=$(printf %s6b617468696b6f6e "$token" | sha256sum)
hash=$(printf %s "${half%% *}" | sha256sum)
ask /v1/users/anonymous -f -X PUT --json '{"rights":["cluster"]}' >/dev/null
ask /v1/users/admin -f -X PUT --json '{"rights":["cluster"]}' >/dev/null
ask /v1/users/admin/tokens -f --json "{\"hash\":\"${hash%% *}\"}" >/dev/null || fail 'no administrator'
set_rights mailer '["enqueue:mail.*"]'
named mailer mailer /v1/whoami
named anonymous ask /v1/whoami
named admin mailer /v1/whoami -H "Authorization: Bearer $token"
ask /v1/login -D - --json "{\"token\":\"$token\"}" >"$scratch/login"
grep -qi '^set-cookie: __Host-kathikon=[0-9a-f]*; .*; Secure' "$scratch/login" || fail "the cookie is no secret: $(cat "$scratch/login")"
kill -HUP "${node_pid[secret]}"
named mailer mailer /v1/whoami
set_rights mailer '[]'
named urn:kathikon:not_signed_in mailer /v1/whoami
passed 'who shows a certificate is the user of that name'
