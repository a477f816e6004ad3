# Installs the previous release's Debian packages and upgrades them to this tree's. Source this file after debian.sh. apt runs
# without a terminal, so no prompt can be answered.
# shellcheck shell=bash disable=SC2154 # common.sh sets $root, $scratch, $kathikon and $port

settings=/etc/kathikon/kathikond.conf

# install_version SYSTEM VERSION: its packages, which lie in /root/VERSION.
install_version() {
  inside "$1" sh -c "apt-get -qy --allow-downgrades --no-install-recommends install /root/$2/*.deb" </dev/null >"$scratch/log" 2>&1
}

# moves SYSTEM VERSION WHAT: installs that version, which must leave the settings as they are in $scratch/settings.
moves() {
  install_version "$1" "$2" || fail "$1: $3: $(tail -n 5 "$scratch/log")"
  cmp -s "$scratch/$1$settings" "$scratch/settings" || fail "$1: $3: the settings have changed"
  [ "$(cd "$scratch/$1/etc/kathikon" && echo *)" = kathikond.conf ] || fail "$1: $3: in /etc/kathikon is more: $(ls "$scratch/$1/etc/kathikon")"
}

# machine_make SYSTEM: gives it a systemctl that writes down what it is told, and runs the node as its unit does.
machine_make() {
  mkdir -p "$scratch/$1/run/systemd/system"
  cat >"$scratch/$1/usr/bin/systemctl" <<'SH'
#!/bin/sh
node=/root/node.pid
runs() { [ -e $node ] && kill -0 "$(cat $node)" 2>/dev/null; }
stop() {
  kill -TERM "$(cat $node)"
  while runs; do sleep 0.05; done
}
start() {
  setsid setpriv --reuid kathikon --regid kathikon --clear-groups /usr/sbin/kathikond \
    --config /etc/kathikon/kathikond.conf 2>>/root/node.log >/dev/null </dev/null &
  echo $! >$node
}
echo "$*" >>/root/told
case $* in
start*) start ;;
try-restart*) if runs; then stop && start; fi ;;
*--now*) if runs; then stop; fi ;;
esac
SH
  chmod +x "$scratch/$1/usr/bin/systemctl"
}

# serves SYSTEM WHAT: the job that was enqueued first is there.
serves() {
  within 30 "$kathikon" --timeout 2s show "$job" >/dev/null 2>&1 || fail "$1: $2: the job is gone: $(tail -n 3 "$scratch/$1/root/node.log")"
}

# check_upgrade SYSTEM VERSION: from there to this tree's packages and back, with the settings as shipped, and edited.
check_upgrade() {
  local system=$1 before=$2 version
  install_version "$system" "$before" || fail "$system: $before: $(tail -n 5 "$scratch/log")"
  cp "$scratch/$system$settings" "$scratch/settings"
  moves "$system" new "upgrade from $before"
  moves "$system" "$before" "back to $before"

  pick_port
  export KATHIKON_NODES=127.0.0.1:$port
  printf '%s\n' 'data = /var/lib/kathikon/node' "listen_client = $KATHIKON_NODES" 'listen_http =' |
    tee "$scratch/settings" >"$scratch/$system$settings"
  inside "$system" systemctl start kathikond
  job=$("$kathikon" --timeout "$((30 * factor))s" enqueue upgrade) || fail "$system: $before: the node does not serve"
  for version in new "$before" new; do
    : >"$scratch/$system/root/told"
    moves "$system" "$version" "$version on $before, edited"
    [ "$(grep -c restart "$scratch/$system/root/told")" = 1 ] || fail "$system: not one restart: $(cat "$scratch/$system/root/told")"
    serves "$system" "$version on $before"
  done
  inside "$system" apt-get -qy remove kathikond >"$scratch/log" 2>&1 || fail "$system: remove: $(tail -n 5 "$scratch/log")"
  "$kathikon" --timeout 1s stats >/dev/null 2>&1 && fail "$system: the node runs on without its package"
  moves "$system" new 'removed and installed again'
}

# check_upgrades SYSTEM PACKAGE...: one that has what the packages need, but none of them.
check_upgrades() {
  local system=$1 released
  mkdir -p "$scratch/$system/root/new"
  cp "${@:2}" "$scratch/$system/root/new"
  machine_make "$system"
  released=$("$root/tests/releases/deb" 2>"$scratch/log") || fail "make deb of the previous release: $(tail -n 5 "$scratch/log")"
  cp -r "$released" "$scratch/$system/root/previous"
  check_upgrade "$system" previous
  check_purge "$system"
}
