# Simulated machines, for tests that follow the manual. Each machine is a directory with this machine's /usr and the built
# programs. ../machine has the drivers and the fake ssh, sudo and systemctl. A test sources this file instead of common.sh.
# shellcheck shell=bash

# The second half runs in private namespaces, so its mounts are gone when the directories are removed.
if [ "${1:-}" = mounted ]; then
  set -e
  for at in "$2" "$2"/machines/*; do
    mount -o bind,ro /usr "$at/usr"
    mount -o bind,ro "$3" "$at/usr/local/bin"
    mount --rbind /proc "$at/proc"
    mount --rbind /dev "$at/dev"
  done
  exec "$3/network" "$2" "$4"
fi

# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
cd "$root" || exit 1

bin=$scratch/bin # /usr/local/bin of each machine
mkdir "$bin"
cp tests/integration/machine/* "$kathikond" "$kathikon" deploy/deb/kathikond.postinst "$bin"
cp deploy/tls/make-certs "$bin/kathikon-make-certs"
cp deploy/backup "$bin/kathikon-backup"
cp deploy/setup "$bin/kathikon-setup"
cat >"$bin/apt" <<'SH'
#!/bin/sh
# Stands in for apt where the programs are there already: does what the package of the node does after it was unpacked.
case "$*" in *kathikond_*) ;; *) exit 0 ;; esac
kathikond.postinst configure "$(cat /var/lib/version 2>/dev/null)"
echo 0.1.0 >/var/lib/version
SH
chmod +x "$bin"/*

# With $KTH_FROM_RELEASE, the link /opt/kathikon of each machine selects its programs, and starts at the previous release.
if [ -n "${KTH_FROM_RELEASE:-}" ]; then
  # shellcheck source=tests/integration/shell/release.sh
  . "$root/tests/integration/shell/release.sh"
  release_build
  mkdir "$bin"/{current,released}
  for name in kathikon{,d,-backup,-make-certs,-setup}; do
    mv "$bin/$name" "$bin/current"
    find "$release"/{bin,sbin} -name "$name" -exec cp {} "$bin/released" \;
    ln -s "/opt/kathikon/$name" "$bin"
  done
fi

account=999 # The nodes' user id. A user namespace may have only root.
setpriv --reuid $account true 2>/dev/null || account=0

machine() { # machine DIRECTORY: creates a simulated machine.
  local name
  mkdir -p "$1"/{usr,proc,dev,tmp,run/systemd/system,root,etc/kathikon,etc/systemd/system,etc/ssl,var/log,var/lib}
  for name in bin sbin lib lib64; do [ ! -L "/$name" ] || cp -P "/$name" "$1/$name"; done
  cp -rP /etc/alternatives /etc/ld.so.cache /etc/nsswitch.conf "$1/etc"
  cp /etc/ssl/openssl.cnf "$1/etc/ssl"
  printf '%s:x:%s:%s::/root:/bin/sh\n' root 0 0 kathikon "$account" "$account" >"$1/etc/passwd"
  printf '%s:x:%s:\n' root 0 kathikon "$account" >"$1/etc/group"
  cp deploy/systemd/*.{service,timer} "$1/etc/systemd/system"
  cp deploy/config/single.conf "$1/etc/kathikon/kathikond.conf"
  [ -z "${KTH_FROM_RELEASE:-}" ] || { mkdir "$1/opt" && ln -s /usr/local/bin/released "$1/opt/kathikon"; }
}

# follow DRIVER ADDRESS...: runs the driver on a workstation that reaches one new machine at each address. $KTH_DOCS
# selects other pages. $follow_seconds is the deadline, and with 0 the driver can read the terminal. The workstation gets a
# copy of $scratch/application, if that exists.
follow() {
  local desk=$scratch/desk host spaces=(--mount --net --pid --fork --kill-child)
  local deadline=(timeout $((${follow_seconds:-300} * factor)))
  [ "${follow_seconds:-}" != 0 ] || deadline=()
  rm -rf "$desk"
  machine "$desk"
  for host in "${@:2}"; do machine "$desk/machines/$host"; done
  cp -r "${KTH_DOCS:-docs}" "$desk/root/pages"
  [ ! -d "$scratch/application" ] || cp -r "$scratch/application" "$desk/root"
  touch "$desk/root"/{kathikond,kathikon}_0_all.deb
  [ "$(id -u)" -eq 0 ] || spaces+=(--user --map-root-user)
  "${deadline[@]}" unshare "${spaces[@]}" "$0" mounted "$desk" "$bin" "$1" ||
    fail "$(tail -n 5 "$desk/var/log/desk.log") $(tail -qn 2 "$desk"/machines/*/var/log/kathikond.log)"
}
