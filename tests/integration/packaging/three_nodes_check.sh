#!/usr/bin/env bash
# Runs docs/operations/cluster.md and the runbooks verbatim on fresh Debian systems: one workstation and seven nodes on a
# private network. ../machine has the driver and the fake ssh, scp, sudo and systemctl. `make debcheck` runs this script as
# root.
#
#   tests/integration/packaging/three_nodes_check.sh PACKAGES [SUITE]
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/integration/shell/debian.sh
. "$root/tests/integration/shell/debian.sh"
own_namespaces "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$root/tests/integration/shell/common.sh"
trap 'systems_end; leave' EXIT
chmod 755 "$scratch"
packages=("$(realpath "$1")"/kathikon{d,}_*.deb)
suite=${2:-trixie}
machine=$root/tests/integration/machine

# What the systems begin with: a new Debian and what the packages need of it, for there is no mirror in their network.
system_base "$suite"
system_new begin "$base"
cp "${packages[@]}" "$scratch/begin/root"
install_packages begin "${packages[@]/#*\//\/root\/}" openssl libcurl4 ca-certificates tzdata jq
inside begin apt-get -qy purge kathikond kathikon >"$scratch/log" 2>&1 || fail "purge: $(tail -n 3 "$scratch/log")"
rm "$scratch/begin/root"/*.deb
cp "$machine"/* "$scratch/begin/usr/bin" # where apt lets the scripts of packages look, too
mkdir -p "$scratch/begin/run/systemd/system" # by which packages know that systemd runs
umount --recursive "$scratch/begin" || fail 'cannot unmount the first system'

desk=$scratch/desk
system_new desk "$scratch/.begin/upper:$base"
for host in 10.0.0.{1..4} 10.1.0.{4..6}; do system_new "desk/machines/$host" "$scratch/.begin/upper:$base"; done
cp -r "$root/docs" "$desk/root/pages"
cp "${packages[@]}" "$desk/root"

# The next release: the same packages under a later version.
mkdir "$desk/root/next"
for package in "${packages[@]}"; do
  dpkg-deb -R "$package" "$scratch/next"
  sed -i 's/^Version: .*/&+next/' "$scratch/next/DEBIAN/control"
  dpkg-deb --root-owner-group -b "$scratch/next" "$desk/root/next" >/dev/null || fail "dpkg-deb -b: $package"
  rm -r "$scratch/next"
done
passed "$suite: eight new systems"

unshare --net --mount "$machine/network" "$desk" follow_runbooks ||
  fail "$(tail -n 5 "$desk/var/log/desk.log") $(tail -qn 2 "$desk"/machines/*/var/log/kathikond.log)"
passed "$suite: three nodes and all runbooks"
