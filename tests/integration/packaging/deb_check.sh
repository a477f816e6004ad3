#!/usr/bin/env bash
# Installs the packages from `make deb` on fresh Debian 12 and 13 systems. It builds and runs programs there, and starts, uses
# and purges the node. `make debcheck` runs it as root. It is not part of `make check`, because it takes minutes and needs a
# Debian mirror.
#
#   tests/integration/packaging/deb_check.sh PACKAGES [SUITE...]
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/integration/shell/debian.sh
. "$root/tests/integration/shell/debian.sh"
own_namespaces "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$root/tests/integration/shell/common.sh"
# shellcheck source=tests/integration/shell/upgrade.sh
. "$root/tests/integration/shell/upgrade.sh"
trap 'systems_end; leave' EXIT
packages=("$(realpath "$1")"/*.deb)
ln -s "$(realpath "$1")" "$scratch/deb"
shift
cd "$root" || exit 1
chmod 755 "$scratch" # the systems are below it
libdir=/usr/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)
cmake=$(tests/support/environment conda cmake=4.4) || fail "cannot install CMake 4.4, which is newer than Debian's"

# as USER SUITE COMMAND...: with the PATH that Debian gives to people.
as() {
  local user=$1 suite=$2
  shift 2
  chroot --userspec="$user" "$scratch/$suite" /usr/bin/env -i PATH=/usr/local/bin:/usr/bin:/bin "$@"
}

check_pages() { # SUITE
  local pages=$scratch/$1/usr/share/doc/kathikon place target
  while read -r _ place target; do
    [ -e "${place%/*}/$target" ] || fail "$1: $place: dead link to $target"
  done < <(find "$pages" -name '*.md' -exec awk -f tests/lint/markdown.awk {} +)
  for target in docs/runbooks/restore.md deploy/monitoring/alerts.yaml; do
    [ -s "$pages/$target" ] || fail "$1: there is no $target"
  done
  as nobody "$1" kathikon-setup create /tmp/prod queue1 >/dev/null || fail "$1: kathikon-setup or kathikon-make-certs does not run"
}

# node_works SYSTEM USER [NAME=VALUE...] COMMAND...: a node that starts so does a job, and ends when it is asked to.
node_works() {
  local port id node
  : >"$scratch/node.log" # The wait below could otherwise find the previous node's port.
  # Not by a function, whose shell would stand between us and the node.
  chroot --userspec="$2" "$scratch/$1" /usr/bin/env -i PATH=/usr/bin:/bin "${@:3}" --listen_client 127.0.0.1:0 --listen_http '' 2>"$scratch/node.log" &
  node=$!
  within 60 contains "$scratch/node.log" event=ready || fail "$1: the node does not start: $(cat "$scratch/node.log")"
  port=$(sed -n 's/.* event=ready .* port=\([0-9]*\).*/\1/p' "$scratch/node.log")
  id=$(as nobody "$1" kathikon --nodes "127.0.0.1:$port" enqueue deb.check --args '"hello"') || fail "$1: enqueue"
  as nobody "$1" kathikon --nodes "127.0.0.1:$port" work --exec cat --max-jobs 1 >/dev/null 2>&1 || fail "$1: work"
  as nobody "$1" kathikon --nodes "127.0.0.1:$port" show "$id" | grep -q 'state *completed' || fail "$1: the job is not completed"
  kill -TERM "$node"
  wait "$node" || fail "$1: kathikond ended with $?: $(tail -n 3 "$scratch/node.log")"
}

check_node() { # SUITE
  [ "$(inside "$1" stat -c '%U %a' /var/lib/kathikon)" = 'kathikon 700' ] || fail "$1: the data folder is not that of the user kathikon"
  as nobody "$1" kathikond --config /etc/kathikon/kathikond.conf --data /tmp/node --check-config >/dev/null || fail "$1: the configuration is refused"
  node_works "$1" kathikon:kathikon kathikond --config /etc/kathikon/kathikond.conf
}

dpkg-deb -f "$scratch"/deb/kathikond_*.deb Static-Built-Using | grep -q '^raft (= 0\.22\.1' || fail 'kathikond does not say which libraft is in it'

# The source archive of `make dist`, built as README says.
check_source() { # SUITE
  mkdir "$scratch/$1/source"
  tar -xzf "$scratch"/dist/kathikon-[0-9]*.tar.gz --strip-components=1 -C "$scratch/$1/source"
  inside "$1" sh -c "cd /source && deploy/install-deps --run && make -j$(nproc)" </dev/null >"$scratch/log" 2>&1 || fail "$1: make in the source archive: $(tail -n 5 "$scratch/log")"
  node_works "$1" nobody /source/build/release/kathikond --data /tmp/node
  rm -r "$scratch/$1/source"
}

check_purge() { # SUITE
  local left
  inside "$1" apt-get -qy purge kathikond kathikon libkathikon1 libkathikon-dev >"$scratch/log" 2>&1 ||
    fail "$1: purge: $(tail -n 5 "$scratch/log")"
  left=$(find "$scratch/$1"/etc "$scratch/$1"/usr "$scratch/$1"/var -name '*kathikon*' ! -path '*/apt/*' ! -path '*/dpkg/*' ! -path '*/log/*')
  [ -z "$left" ] || fail "$1: left after purge: $left"
  inside "$1" getent passwd kathikon >/dev/null || fail "$1: the purge has freed the user id that owns the backups"
}

for run in 1 2; do
  deploy/dist/build "$scratch" "$(dpkg-deb -f "${packages[0]}" Version)" "$build" >"$scratch/log" 2>&1 || fail "$(cat "$scratch/log")"
  cp "$scratch/dist/SHA256SUMS" "$scratch/sums$run"
done
cmp "$scratch"/sums[12] || fail 'make dist makes other files of the same commit'
made_on=$(sed -n 's/^ARG DEBIAN=//p' "$scratch/dist/container/Containerfile")

[ $# -gt 0 ] || set -- bookworm trixie
for suite in "$@"; do
  system_base "$suite"
  system_new "$suite" "$base"
  cp "${packages[@]}" "$scratch/$suite/root"
  install_packages "$suite" "${packages[@]/#*\//\/root\/}" openssl # which make-certs calls
  passed "$suite: the packages are installed with what they depend on"
  check_pages "$suite"
  check_node "$suite"
  passed "$suite: the node runs as its user, and does a job; anybody finds programs and pages"

  install_packages "$suite" g++ make pkg-config
  cp -a "$cmake" "$scratch/$suite/cmake"
  ln -s /cmake/bin/cmake "$scratch/$suite/usr/bin"
  mkdir -p "$scratch/$suite/source/client"
  cp -r deploy "$scratch/$suite/source/"
  cp -r client/examples "$scratch/$suite/source/client/"
  inside "$suite" /source/deploy/install-check '' /usr "$libdir" >"$scratch/out" 2>&1 || fail "$suite: $(tail -n 5 "$scratch/out")"
  rm -r "$scratch/$suite/source"
  passed "$suite: programs are built with libkathikon-dev, and run"
  if [ "$suite" = "$made_on" ]; then
    install_packages "$suite" lintian
    inside "$suite" sh -c 'lintian --fail-on error /root/*.deb' >"$scratch/log" 2>&1 || fail "lintian: $(cat "$scratch/log")"
    passed "$suite: lintian finds no errors"
    check_source "$suite"
    passed "$suite: the source archive is built, and its node does a job"
  fi
  check_purge "$suite"
  passed "$suite: only the account is left after a purge"
  check_upgrades "$suite" "${packages[@]}"
  passed "$suite: releases before are upgraded and come back, without a question, and keep their settings and jobs"
done
