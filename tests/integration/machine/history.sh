# Builds a cluster in its second year, and checks what no page may change. The history uses no page, so it is the same for every
# version of the manual.
# shellcheck shell=bash
# shellcheck disable=SC2029 # The workstation expands the arguments of ssh.

conf=/etc/kathikon/kathikond.conf
host=([1]=10.0.0.1 [2]=10.0.0.2 [3]=10.0.0.3 [4]=10.0.0.4 [5]=10.0.0.5) # By node id.
voters=(2 3 4) standbys=(5)
client=10.0.0.10 # The application's machine, which gets a new access token only from `deploy`.
own_settings=('tls_clients = yes' 'audit_log = /var/lib/kathikon/audit.json' 'segment_size = 8M')
edited_setting='state_max = 256M'

on() { command ssh "${host[$1]}" "${@:2}"; } # ID COMMAND...
install_node() { on "$1" kathikon-setup install <"prod/node-$1.tar"; }
crash() { for crashed; do on "$crashed" systemctl kill -s KILL kathikond; done; }
is_running() { command ssh "$1" '[ -e /run/kathikond.pid ] && kill -0 "$(cat /run/kathikond.pid)"'; } # HOST
deploy() { command scp app.token prod/{ca.crt,desk.crt,desk.key} $client:; }
keep_revoked() { cp "$1" "$(mktemp revoked/XXXXXX)"; } # FILE
token_id() { kathikon --token-file "$1" --json whoami | jq -er .token.id; } # FILE

enqueue() {
  command ssh $client KATHIKON_TLS_{CA=ca.crt,CERT=desk.crt,KEY=desk.key} \
    kathikon --nodes "$KATHIKON_NODES" --timeout "$KATHIKON_TIMEOUT" --token-file app.token enqueue w --queue orders >>ledger
}

point_name() { # NAME ADDRESS
  local machine
  echo "$2 $1" >>/etc/hosts
  sed -i "\$!{/ $1\$/d}" /etc/hosts
  for machine in /machines/10.*; do cp /etc/hosts "$machine/etc"; done
  ln -sfn "$2" "/machines/$1"
}

read_env() {
  # shellcheck source=/dev/null
  . prod/env
}

rotate() { # USER FILE
  local old
  old=$(token_id "$2")
  keep_revoked "$2"
  kathikon user token "$1" --token-to "$2"
  deploy
  kathikon user revoke "$1" "$old"
}

# Gives the workstation and all machines this build instead of the previous release, restarts the nodes in turn, and raises the level.
upgrade_from_release() {
  local machine node
  for machine in '' /machines/10.*; do ln -sfn /usr/local/bin/current "$machine/opt/kathikon"; done
  for node in "${voters[@]}" "${standbys[@]}"; do
    kathikon cluster wait
    on "$node" systemctl restart kathikond
    on "$node" systemctl start kathikon-backup # Some other nodes still run the previous release.
  done
  kathikon cluster wait
  kathikon --yes cluster upgrade
}

# Node 1 is gone, node 2 has a new disk, node 3 has moved, node 4 was added, and node 5 is a standby. Every configuration was edited
# on its machine, so the members setting is outdated.
build_history() {
  local node
  mkdir revoked
  kathikon-setup create prod "${host[@]:1:3}"
  printf '%s\n' "${own_settings[@]}" >prod/settings.conf
  kathikon-setup create prod "${host[@]:1:3}"
  kathikon-make-certs prod client desk
  export KATHIKON_TLS_CERT=$PWD/prod/desk.crt KATHIKON_TLS_KEY=$PWD/prod/desk.key
  for node in 1 2 3; do install_node $node; done
  read_env
  kathikon cluster wait
  kathikon user token admin --token-to colleague.token
  kathikon user set app 'enqueue,claim:*' --token-to app.token
  deploy
  enqueue
  on 2 systemctl start kathikon-backup

  crash 3
  host[3]=10.0.0.7
  kathikon-setup add --replace 3 prod "${host[3]}"
  install_node 3
  kathikon cluster replace 3 "${host[3]}:7700"
  kathikon-setup add prod "${host[4]}"
  kathikon-setup add --standby prod "${host[5]}"
  for node in 4 5; do install_node $node; done
  kathikon cluster add 4 "${host[4]}:7700"
  kathikon cluster add --standby 5 "${host[5]}:7700"
  kathikon --yes cluster remove 1
  on 1 systemctl disable --now kathikond
  sed -i '/^1 /d' prod/nodes
  kathikon-setup add prod "${host[4]}" # Removes node 1 from prod/env.
  read_env
  for node in 2 3 4 5; do on $node "echo '$edited_setting' >>$conf"; done
  kathikon cluster wait
  on 2 'systemctl stop kathikond && rm -r /var/lib/kathikon/node && systemctl start kathikond'
  kathikon cluster wait

  rotate admin prod/admin.token
  rotate app app.token
  kathikon queues set orders --max-attempts 7
}

check_tokens() {
  local file
  for file in prod/admin.token ./*.token; do
    kathikon --token-file "$file" --json whoami | grep '"token":{'
    [ "$(stat -c %a "$file")" = 600 ]
  done
  for file in revoked/*; do
    fails kathikon --token-file "$file" whoami 2>rejection
    grep 'revoked' rejection
  done
}

# The members' nodes must start at boot, and no other machine may run a node.
check_machines() { # ID...
  local node machine members=' '
  for node; do
    on "$node" systemctl is-enabled kathikond
    members+="$(realpath "/machines/${host[node]}") "
  done
  for machine in /machines/10.*; do [[ $members == *" $machine "* ]] || fails is_running "${machine##*/}"; done
}

# Every job in the file `ledger` must be waiting, and no other job may be.
check_cluster() {
  local node setting nodes=("${voters[@]}" "${standbys[@]}")
  kathikon cluster wait
  enqueue
  kathikon cluster dump | jq -r 'select(.state == "available").id' | sort | diff - <(sort ledger)
  kathikon --json queues show orders | grep '"max_attempts":7'
  check_tokens
  check_machines "${nodes[@]}"
  kathikon --json cluster status | jq -r '.members[] | "\(.id) \(.voter) \(.standby)"' | sort |
    diff - <({ printf '%s true false\n' "${voters[@]}" && printf '%s false true\n' "${standbys[@]}"; } | sort)
  for node in "${nodes[@]}"; do
    for setting in "${own_settings[@]}" "$edited_setting"; do grep -x "$setting" "/machines/${host[node]}$conf"; done
  done
  for node in "${nodes[@]}"; do on "$node" systemctl start kathikon-backup; done
}
