#!/usr/bin/env bash
# Follows "Single sign-on" in docs/operations/proxy.md with real nginx and oauth2-proxy, and a minimal identity provider.
# shellcheck source=tests/operations/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
needs nginx oauth2-proxy
site=https://jobs.example.org

(umask 077 && kathikon token >admin.token)
flags=(--listen_client 127.0.0.1:7600 --first_admin admin.token --http_hosts jobs.example.org --audit_log "$scratch/audit.json")
start_node node "${flags[@]}"
admin() { kathikon --token-file admin.token --timeout $((30 * factor))s "$@"; }
admin cluster wait >out 2>&1 || fail "the node does not serve: $(cat out node.log)"
token=$(admin user set ada 'manage:*' 2>out) || fail "cannot create a user: $(cat out)"

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=jobs -addext subjectAltName=DNS:jobs.example.org -keyout jobs.key -out jobs.crt 2>out ||
  fail "$(cat out)"
blocks "$root/docs/operations/proxy.md" .
sed -i "s|https://login.example.org|http://127.0.0.1:5556|; s|YOUR_COOKIE_SECRET|$(openssl rand -hex 16)|" oauth.cfg
sed -i "s|/etc/ssl/|$scratch/|; s|ADA_TOKEN|$token|" sso.conf
background provider.log /usr/bin/python3 "$root/tests/operations/identity_provider.py" 5556 jobs.key
within 30 listens 5556 || fail "the provider does not start: $(cat provider.log)"
background oauth.log oauth2-proxy --config oauth.cfg
temporary=$(printf '%s_temp_path tmp; ' client_body proxy fastcgi uwsgi scgi)
echo "daemon off; master_process off; user root; pid nginx.pid; events {} http { access_log off; $temporary include sso.conf; }" >nginx.conf
background nginx.log nginx -p "$scratch" -e stderr -c nginx.conf
nginx=$!
within 30 listens 4180 || fail "oauth2-proxy does not start: $(cat oauth.log)"
within 30 listens 443 || fail "nginx does not start: $(cat nginx.log)"

# expect STATUS PATH [OPTION...]: sends a request with the browser's cookies, and checks the response's status.
expect() {
  local status
  status=$(curl -sL --max-time $((30 * factor)) --resolve jobs.example.org:443:127.0.0.1 --cacert jobs.crt -b cookies -c cookies \
    -o body -w '%{http_code}' "${@:3}" "$site$2")
  [ "$status" = "$1" ] || fail "$2 returns $status instead of $1: $(head -c 300 body; tail -n 3 oauth.log nginx.log)"
}
sign_in() { # EMAIL STATUS
  rm -f cookies
  echo "$1" >person
  expect "$2" /
}

expect 401 /v1/queues
expect 401 /v1/queues -H 'X-Auth-Request-Email: ada@example.org'
sign_in eve@example.net 403
expect 401 /v1/queues
sign_in bob@example.org 200
expect 401 /v1/queues -H 'X-Auth-Request-Email: ada@example.org'
passed 'people without a login, from another domain or without a user have no access'

sign_in ada@example.org 200
expect_text body 'ui/app.js'
expect 200 /v1/whoami
expect_text body '"ada"'
contains body "$token" || contains cookies "$token" && fail 'the access token has reached the browser'
expect 200 /v1/queues/a%2Fb/pause --json '{"reason":"a test"}' -H "Origin: $site"
jq -es 'any(.user == "ada" and .queue == "a/b" and .status == "ok")' audit.json >/dev/null || fail "the audit log has: $(cat audit.json)"
expect 403 /v1/jobs --json '{"worker":"send"}'
expect 403 /v1/queues/a%2Fb/resume -X POST -H 'Origin: https://other.example.org'
passed "a person acts with the permissions and the name of that person's user, and other sites cannot act for the person"

expect 302 /oauth2/sign_out --no-location
expect 401 /v1/queues
sign_in ada@example.org 200
admin --yes user delete ada >out 2>&1 || fail "$(cat out)"
expect 401 /v1/queues
passed 'signing out, or deleting the user, ends the access'

kill "$nginx" && wait "$nginx"
stop_node node
for arguments in ca 'node 1'; do
  # shellcheck disable=SC2086 # The words are separate arguments.
  "$root/deploy/tls/make-certs" certs $arguments >out 2>&1 || fail "$(cat out)"
done
start_node node "${flags[@]}" --http_tls yes --tls_ca certs/ca.crt --tls_cert certs/node-1.crt --tls_key certs/node-1.key
KATHIKON_TLS_CA=certs/ca.crt admin cluster wait >out 2>&1 || fail "the node does not serve with TLS: $(cat out node.log)"
sed -i "s|/etc/kathikon/|$scratch/certs/|" node_tls.conf
sed -i -e 's|http://127.0.0.1:7680|https://127.0.0.1:7680|' -e '/^server {/r node_tls.conf' sso.conf
background nginx.log nginx -p "$scratch" -e stderr -c nginx.conf
within 30 listens 443 || fail "nginx does not start: $(cat nginx.log)"
sign_in bob@example.org 200
expect_text body 'ui/app.js'
passed 'nginx reaches a node that serves HTTPS'
