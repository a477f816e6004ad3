#!/usr/bin/env bash
# Tests the dashboard and the API behind nginx, Caddy and HAProxy, configured as in docs/operations/proxy.md, and behind a proxy
# with default settings. Each proxy is a separate process that listens only on loopback.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

page=$root/docs/operations/proxy.md
name=jobs.example.org
pick_port && front=$port
start_node node --http_hosts "$name:$front"
http=${node_http[node]#*:}
ready() { curl -sf -o /dev/null --max-time 5 "http://127.0.0.1:$http/readyz"; }
within 30 ready || fail "the node is not ready: $(tail -n 3 "$scratch/node.log")"
quietly "$kathikon" --token-file "$scratch/node/pass" user set anonymous cluster
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj "/CN=$name" -addext "subjectAltName=DNS:$name" \
  -keyout "$scratch/jobs.key" -out "$scratch/jobs.crt" 2>/dev/null || fail 'no certificate'
cat "$scratch/jobs.crt" "$scratch/jobs.key" >"$scratch/jobs.pem"

# block LANGUAGE: that of the page, with the files and ports of this test.
block() {
  awk -v mark="^\`\`\`$1\$" '$0 ~ mark { on = 1; next } /^```/ { on = 0 } on' "$page" |
    sed -e "s|/etc/ssl/|$scratch/|g" -e "s|127.0.0.1:7680|127.0.0.1:$http|" -e "s|listen 443|listen 127.0.0.1:$front|" \
      -e "s|bind :443|bind 127.0.0.1:$front|"
}

# ask PATH [CURL'S OPTION...]: at the proxy, as a browser would find it.
site=https://$name:$front
curl=(curl -s --max-time $((30 * factor)) --resolve "$name:$front:127.0.0.1" --cacert "$scratch/jobs.crt")
ask() { "${curl[@]}" "${@:2}" "$site$1"; }
status() { ask "$@" -o "$scratch/answer" -w '%{http_code}'; }
serves() { [ "$(status /queue/readyz)" = 200 ]; }

# look WHO PID: everything that the page promises, through the proxy that runs.
look() {
  local who=$1 pid=$2 stream line queue=$1/slash
  within 30 serves || fail "$who does not serve: $(tail -n 5 "$scratch/$who.log")"
  [ "$(status /queue/)" = 200 ] || fail "$who does not show the dashboard"
  [ "$(status /queue/ui/app.js)" = 200 ] || fail "$who does not show its files"
  # Not through ask: $! must be curl itself, because Caddy does not exit while a stream is open.
  "${curl[@]}" -N -H 'Accept: text/event-stream' "$site/queue/v1/events?queue=$who%2Fslash&cursor=now" >"$scratch/$who.events" &
  stream=$!
  within 20 contains "$scratch/$who.events" 'id: ' || fail "no stream begins behind $who"
  [ "$(status /queue/v1/jobs --json "{\"worker\":\"w\",\"queue\":\"$queue\"}" -H "Origin: $site")" = 201 ] ||
    fail "a button does nothing behind $who: $(cat "$scratch/answer")"
  within 20 contains "$scratch/$who.events" 'event: enqueued' || fail "$who keeps events back"
  kill "$stream"
  [ "$(status "/queue/v1/queues/$who%2Fslash")" = 200 ] || fail "a queue with a slash is lost behind $who: $(cat "$scratch/answer")"
  line="{\"worker\":\"w\",\"queue\":\"$queue\",\"args\":\"$(head -c 4000 /dev/zero | tr '\0' x)\"}"
  yes "$line" | head -n 2000 >"$scratch/lines"
  [ "$(status /queue/v1/jobs -H 'Content-Type: application/x-ndjson' --data-binary "@$scratch/lines")" = 200 ] ||
    fail "$who takes no large upload: $(head -c 300 "$scratch/answer")"
  [ "$(status /queue/v1/queues/a/pause -X POST -H 'Origin: https://evil.example')" = 403 ] || fail "$who lets other sites in"
  kill "$pid"
  wait "$pid" 2>/dev/null
  passed "$who, as the page has it"
}

# ---- nginx ----

# nginx_with FILE: has it run what stands there.
nginx_with() {
  mkdir -p "$scratch/nginx"
  cat >"$scratch/nginx.conf" <<CONF
daemon off;
master_process off;
pid $scratch/nginx.pid;
error_log $scratch/nginx.log;
events {}
http {
  access_log off;
  client_body_temp_path $scratch/nginx/body;
  proxy_temp_path $scratch/nginx/proxy;
  fastcgi_temp_path $scratch/nginx/fastcgi;
  uwsgi_temp_path $scratch/nginx/uwsgi;
  scgi_temp_path $scratch/nginx/scgi;
  include $1;
}
CONF
  env "$mark=1" /usr/sbin/nginx -e "$scratch/nginx.log" -c "$scratch/nginx.conf" >>"$scratch/nginx.out" 2>&1 &
}
block nginx >"$scratch/site.conf"
nginx_with "$scratch/site.conf"
look nginx $!

# ---- Caddy ----

{
  printf '{\n  admin off\n  auto_https disable_redirects\n  default_bind 127.0.0.1\n  https_port %s\n}\n' "$front"
  block caddy
} >"$scratch/Caddyfile"
env "$mark=1" HOME="$scratch" XDG_DATA_HOME="$scratch" XDG_CONFIG_HOME="$scratch" \
  caddy run --adapter caddyfile --config "$scratch/Caddyfile" >"$scratch/caddy.log" 2>&1 &
look caddy $!

# ---- HAProxy ----

block haproxy >"$scratch/haproxy.cfg"
env "$mark=1" /usr/sbin/haproxy -db -f "$scratch/haproxy.cfg" >"$scratch/haproxy.log" 2>&1 &
look haproxy $!

# ---- A proxy with its default headers, over plain HTTP ----

site=http://$name:$front
printf 'server {\n  listen 127.0.0.1:%s;\n  location /queue/ { proxy_pass http://127.0.0.1:%s/; }\n}\n' "$front" "$http" >"$scratch/plain.conf"
nginx_with "$scratch/plain.conf"
within 30 serves || fail "nginx does not serve: $(tail -n 5 "$scratch/nginx.log")"
[ "$(status /queue/v1/queues/a/pause -X POST -H "Origin: $site")" = 200 ] || fail "a button: $(cat "$scratch/answer")"
[ "$(status /queue/v1/queues/a/pause -X POST -H 'Origin: http://queue.lan')" = 403 ] || fail 'other sites are let in'
expect_text "$scratch/answer" 'queue.lan'
expect_text "$scratch/answer" 'http_hosts'
passed 'a proxy that was told nothing: the buttons work under a listed name, and else the answer says what to set'
