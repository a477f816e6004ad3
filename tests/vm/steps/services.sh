# Runs every unit of the Debian packages, and then boots with a volume, an address and a token file that all arrive late.
# shellcheck shell=bash
clients=(kathikon-{work,app,push,spool,relay}@shop)
token=/run/secrets/token

add_token() { install -D -m 644 shop.token $token; }

add_volume() { losetup --find volume; }

sql() { runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 "$@"; }

has_restarted() { (($(property "$1" NRestarts) >= $2)); } # UNIT TIMES

configure() { # KIND SETTING...
  install -D -m 600 "/usr/share/kathikon/$1.conf" "/etc/kathikon/$1-shop.conf"
  printf '%s\n' "${@:2}" KATHIKON_{NODES=10.0.0.1:7600,URL=https://10.0.0.1:7680,TLS_CA=/etc/kathikon/ca.crt,TOKEN_FILE=$token} \
    >>"/etc/kathikon/$1-shop.conf"
}

set_up_clients() {
  kathikon user set shop 'enqueue,claim:*' >shop.token
  add_token
  useradd shop
  mkdir /srv/shop
  cp -r /mnt/python/kathikon /srv/shop
  printf '%s\n' 'from kathikon import task' '@task("ping", queue="app")' 'def ping(): return "pong"' >/srv/shop/tasks.py
  systemctl enable --now postgresql
  kathikon relay --schema | sql
  sql -c "CREATE USER relay SUPERUSER PASSWORD 'relay'"
  configure work
  configure app
  configure push 'OPTIONS=--queue push'
  (umask 077 && echo "whsec_$(openssl rand -base64 32)" >/etc/kathikon/push-shop.secret)
  configure spool
  configure relay DATABASE=postgresql://relay@127.0.0.1/postgres PGPASSWORD=relay
  systemctl enable --now "${clients[@]}"
}

serve_endpoint() {
  exec /usr/bin/python3 - <<'PYTHON'
from http.server import BaseHTTPRequestHandler, HTTPServer

class Endpoint(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.send_header("Kathikon-Handled", "true")
        self.end_headers()

HTTPServer(("127.0.0.1", 8080), Endpoint).serve_forever()
PYTHON
}

use_clients() {
  local spooled relayed
  serve_endpoint &
  runs_job default
  runs_job app
  eventually api 8080 /jobs -d '{}'
  runs_job push
  spooled=$(runuser -u shop -- env -i kathikon --nodes 127.0.0.1:1 --timeout 1s enqueue --spool /var/lib/kathikon-spool/shop ping)
  relayed=$(sql -c "SELECT kathikon_enqueue('ping')" | tr -d -)
  eventually completes "$spooled"
  eventually completes "$relayed"
}

boot_install() {
  mke2fs -q -t ext4 -L data volume 4G
  echo "LABEL=data /var/lib/kathikon ext4 $(grep -o 'nofail,[^`]*' /mnt/docs/operations/install.md)" >>/etc/fstab
  add_volume
  mount --mkdir /var/lib/kathikon
  install_packages /systemctl/d
  set_up_cluster
  set_up_clients
  use_clients
  passed "a job passes through each of ${clients[*]}"

  takes_backup
  systemctl is-active kathikon-backup.timer
  passed 'kathikon-backup stores a valid backup'

  systemctl reload kathikond
  for _ in {1..6}; do systemctl restart kathikond; done
  systemctl kill --signal KILL kathikond
  runs_job default
  passed 'the node serves after a reload, six restarts and a kill'
}

boot_late() {
  local unit job
  sleep 95 # By default, systemd gives up on a device after 90 seconds.
  [ ! -e /var/lib/kathikon/node ]
  add_volume
  eventually has_restarted kathikond 6
  add_address
  eventually kathikon cluster wait
  passed 'the node serves after its volume and its address came late'

  for unit in "${clients[@]}"; do eventually has_restarted "$unit" 1; done
  add_token
  use_clients
  passed 'the workers and relays work after their token file came late'

  # A unit that waits for its restart is "activating", so the states below are final.
  kathikon --json workers | jq -r '.workers[].id' | xargs kathikon --yes workers stop
  for unit in kathikon-{work,app,push}@shop; do eventually prints inactive property "$unit" ActiveState; done
  passed 'workers that were stopped on purpose stay stopped'

  job=$(kathikon enqueue kept)
  mv /var/lib/kathikon/{node,moved}
  eventually prints failed property kathikond ActiveState
  [ ! -e /var/lib/kathikon/node ]
  mv /var/lib/kathikon/{moved,node}
  systemctl start kathikond
  kathikon show "$job"
  passed 'a node that has lost its data does not restart empty, and serves again with its data'
}
