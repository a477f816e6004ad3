#!/usr/bin/env bash
# Tests that a consumer that has disconnected receives nothing behind each proxy of the manual. The nodes have the addresses and
# the configuration from kathikon-setup, first with TLS and then without.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

cd "$scratch" && mkdir bin || exit 1
ln -s "$root/deploy/tls/make-certs" bin/kathikon-make-certs
PATH=$PATH:$scratch/bin:/usr/sbin
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY XDG_DATA_HOME=$scratch XDG_CONFIG_HOME=$scratch
for n in 1 2 3; do ip address add "10.0.0.$n/32" dev lo || exit 1; done
"$root/deploy/setup" create prod 10.0.0.{1..3} >out 2>&1 || fail "$(cat out)"
# shellcheck source=/dev/null
. prod/env
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=jobs -addext subjectAltName=DNS:jobs.example.org \
  -keyout jobs.key -out jobs.crt 2>out || fail "$(cat out)"
cat jobs.crt jobs.key >jobs.pem

start_cluster() {
  local n
  for n in 1 2 3; do
    mkdir "$scheme$n" && tar -xf "prod/node-$n.tar" -C "$scheme$n" || exit 1
    sed -Ei "s,/(etc|var/lib)/kathikon,$scratch/$scheme$n," "$scheme$n/kathikond.conf"
    [ "$scheme" = https ] || sed -i -e '/^tls_/d' -e 's/^http_tls.*/insecure = yes/' "$scheme$n/kathikond.conf"
    start_node "$scheme$n/kathikond" --http_hosts jobs.example.org --segment_size 8M
  done
  kathikon cluster wait >out 2>&1 || fail "$(cat out "$scheme"?/kathikond.log)"
  AWS_SECRET_ACCESS_KEY=$(kathikon user set app 'enqueue,claim,manage:*' 2>out) || fail "$(cat out)"
  AWS_ACCESS_KEY_ID=$(KATHIKON_TOKEN=$AWS_SECRET_ACCESS_KEY kathikon token --access-key) || exit 1
}

# Extracts the configurations from the manual, and makes the changes that the manual describes for HTTPS nodes.
write_configurations() {
  local paths="s,/etc/kathikon,$scratch/prod,; s,/etc/ssl,$scratch,g"
  sed -E "$paths; s/^...(nginx|caddy|haproxy)$/& site.\1/; s/127.0.0.1:7680/10.0.0.1:7680/; s/ADA_TOKEN/$AWS_SECRET_ACCESS_KEY/" \
    "$root/docs/operations/proxy.md" | blocks - .
  # On a busy machine, a late health check must not end a request.
  sed "$paths; s/inter 500/inter 30s/" "$root/docs/guides/sqs.md" | blocks - .
  if [ "$scheme" = https ]; then
    sed -i -e '/:4180/!s,proxy_pass http:,proxy_pass https:,' -e '/^server {/r node_tls.conf' site.nginx sso.conf
    sed -i '/transport http/r node_tls.caddy' site.caddy
    sed -i '/^backend/r node_tls.cfg' site.haproxy
    sed -i -e '/^ *server /d' -e '/default-server/r https_servers.cfg' haproxy.cfg
  fi
  sed -i '1i {\n admin off\n}' site.caddy
  # This server stands in for oauth2-proxy.
  echo 'server { listen 127.0.0.1:4180; add_header X-Auth-Request-Email ada@example.org; return 200; }' >>sso.conf
}

run_nginx() { # FILE
  local temporary
  temporary=$(printf '%s_temp_path tmp; ' client_body proxy fastcgi uwsgi scgi)
  echo "daemon off; master_process off; user root; pid nginx.pid; events {} http { access_log off; $temporary include $1; }" >nginx.conf
  exec nginx -p "$scratch" -e stderr -c nginx.conf
}

check() { # URL APIS PROXY_COMMAND...
  "${@:3}" >proxy.log 2>&1 &
  local proxy=$!
  SQS_ENDPOINT=${1%/queue} python3 "$here/leaving_consumer.py" "$scheme" "$1" "$2" || fail "${*:3}, $scheme: $(tail -n 5 proxy.log)"
  kill "$proxy"
  wait "$proxy"
  passed "${*:3}, with $scheme nodes"
}

site=https://jobs.example.org
for scheme in https http; do
  start_cluster
  write_configurations
  check "$SQS_ENDPOINT" sqs,native haproxy -n 100 -db -f haproxy.cfg
  check $site/queue sqs,native haproxy -n 100 -db -f site.haproxy
  check $site/queue sqs,native run_nginx site.nginx
  check $site/queue sqs,native caddy run --adapter caddyfile --config site.caddy
  check $site native run_nginx sso.conf # This proxy replaces the header that holds an SQS signature.
  for n in 1 2 3; do stop_node "$scheme$n/kathikond" KILL; done
  unset KATHIKON_TLS_CA
done
