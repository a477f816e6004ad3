#!/usr/bin/env bash
# Runs the code of docs/guides/push.md behind nginx while a backend and the leader are killed, and checks the worker's signatures with
# the reference library of Standard Webhooks. Needs the npm registry, and root if Java or Jackson is missing.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../clients/parts.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
export PATH=$build:$PATH CLASSPATH
CLASSPATH=$(printf '/usr/share/java/jackson-%s.jar:' core databind annotations)classes

install_tools() {
  quietly "$root/deploy/install-deps"
  if ! command -v javac >/dev/null || [ ! -e /usr/share/java/jackson-databind.jar ]; then
    quietly apt-get update
    quietly apt-get -o DPkg::Lock::Timeout=600 install -y --no-install-recommends default-jdk-headless libjackson2-databind-java
  fi
  echo '{"private": true}' >package.json
  quietly npm install --ignore-scripts --no-audit --no-fund standardwebhooks@1
}

java_endpoint() { exec java Endpoint "$1"; }
php_endpoint() { exec php -n -q -S "127.0.0.1:$1" endpoint.php; }
java_enqueue() { timeout $((600 * factor)) java Enqueue "$@"; }
php_enqueue() { timeout $((600 * factor)) php -n enqueue.php "$@"; }
mock() { exec node "$1.mjs" "$3" "$2" >"$1.log"; } # NAME ARGUMENT PORT

balancer() { # BACKEND_PORT BACKEND_PORT PORT
  cat >nginx.conf <<CONF
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  log_format status \$status;
  access_log statuses-$3 status;
  $(printf '%s_temp_path nginx; ' client_body proxy fastcgi uwsgi scgi)
  upstream app { server 127.0.0.1:$1; server 127.0.0.1:$2; }
  server { listen 127.0.0.1:$3; location / { proxy_pass http://app; proxy_read_timeout 6m; } }
}
CONF
  exec /usr/sbin/nginx -p "$scratch" -e stderr -c nginx.conf
}

# serve COMMAND...: starts the command with a free port as its last argument, and waits until it listens. Sets port and url.
serve() {
  pick_port
  url=http://127.0.0.1:$port
  "$@" "$port" 2>>servers.log &
  disown
  within 60 listens "$port" || fail "$1 does not listen: $(tail servers.log)"
}

# Starts a worker for $url, which signs with both secrets.
start_worker() {
  kathikon work --url "$url/jobs" --secret-file both --concurrency 8 2>>worker.log &
  worker=$!
}

stop_worker() {
  kill "$worker"
  wait "$worker" || fail "the worker exited with $?: $(tail worker.log)"
}

node_url() { # CLUSTER N
  echo "http://127.0.0.1:$(($(sed -n 's/^listen_client.*://p' "$1/$2.conf") + 80))"
}

has_unread_request() { # PORT
  ss -Htn state established "sport = :$1" | matches '^[1-9]'
}

addresses() { # FIRST LAST
  seq -f 'zoë%g@example.org' "$1" "$2"
}

check_commands() {
  pick_port
  sed -i "s/\b8080\b/$port/; s|http://127.0.0.1:7680|$single|; s/^kathikon wait/& --for $((60 * factor))s/" run.sh
  quietly unless_hung bash -m -e run.sh
  expect_text said 'sent to ada@example.org'
  passed "the page's commands run a job"
}

check_signatures() {
  local secret
  for secret in "$old" "$new"; do
    serve mock verifier "$secret"
    start_worker
    quietly kathikon wait "$(addresses "$port" "$port" | php_enqueue "$single")"
    expect_text said "{\"to\":\"$(addresses "$port" "$port")\"}"
    stop_worker
  done
  serve mock verifier "whsec_$(noise 32 3)"
  start_worker
  within 60 contains verifier.log 'No matching signature' || fail 'the reference library accepts a third secret'
  stop_worker
  passed 'the reference library accepts either secret, and no other'
}

check_producer() { # LANGUAGE
  local before
  before=$(kathikon --json stats | jq .enqueued)
  serve mock lossy "$single"
  quietly "$1_enqueue" "$url" "$single" <<<"$1@example.org"
  expect_text lossy.log 201
  [ "$(kathikon --json stats | jq .enqueued)" = $((before + 1)) ] || fail "$1: a lost response created a second job"
  ! noise 300 1 | "$1_enqueue" "$single" >said 2>&1 || fail "$1: an overlong key was accepted"
  expect_text said 'Idempotency-Key'
  passed "$1: the producer survives a lost response, and reports a rejection"
}

check_failover() { # LANGUAGE
  local nodes=nodes_$1 leader survivor victim victim_port producer input
  cluster_make "$1" 3
  cluster_start "$1" 3
  local -x KATHIKON_NODES=${!nodes}
  quietly kathikon queues set default --max-attempts 1
  leader=$(cluster_leader "${!nodes}")
  survivor=$(node_url "$1" $((leader % 3 + 1)))

  WEBHOOK_SECRET=$old serve "$1_endpoint"
  victim=$! victim_port=$port
  quietly node sender.mjs "$url/jobs" "$old" "$new"
  WEBHOOK_SECRET=$new serve "$1_endpoint"
  serve balancer "$victim_port" "$port"
  start_worker

  exec {input}> >("$1_enqueue" "$(node_url "$1" "$leader")" "$survivor" >ids)
  producer=$!
  addresses 1 200 >&"$input"
  within 300 completed_at_least "${!nodes}" 200 || fail "$1: the jobs do not complete: $(tail worker.log)"
  # Freezing the backend first ensures that both processes die during a delivery.
  kill -STOP "$victim"
  addresses 201 280 >&"$input"
  within 60 has_unread_request "$victim_port" || fail "$1: the backend received no job"
  stop_node "$1/$leader" KILL
  kill -KILL "$victim"
  addresses 281 300 >&"$input"
  exec {input}>&-
  wait "$producer" || fail "$1: the producer failed: $(tail -n 5 ids)"

  within 300 completed_at_least "${!nodes}" 300 || fail "$1: jobs are missing: $(kathikon queues; tail worker.log)"
  stop_worker
  expect_text "statuses-$port" 502
  [ "$(kathikon --json stats | jq .enqueued)" = 300 ] || fail "$1: the failover duplicated jobs"
  quietly diff <(addresses 1 300 | sed 's/^/sent to /') <(sed "s|^|$survivor/v1/jobs/|" ids | xargs curl -sS --noproxy '*' | jq -r .result)
  passed "$1: 300 jobs with one attempt each survive the death of a backend and the leader"
}

cd "$scratch" && cp "$root"/tests/integration/docs/push/*.mjs . || exit 1
install_tools
blocks "$root/docs/guides/push.md" .
sed -i '/^.result = /i echo "A handler may print.";' endpoint.php
expect_text endpoint.php 'may print'
old=whsec_$(noise 32 1) new=whsec_$(noise 32 2)
(umask 077 && printf '%s\n' "$old" "$new" >both)
start_node single
single=http://${node_http[single]}
check_commands
check_signatures
quietly javac -d classes ./*.java
for language in java php; do
  check_producer "$language"
  check_failover "$language"
done
