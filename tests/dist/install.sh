#!/usr/bin/env bash
# Follows the manual from the static archive to a cluster with backups, on simulated machines that are not Debian. They have only
# the programs listed below, no time zones, and name services that the static programs lack. As on Red Hat's systems, sudo does not
# search /usr/local/bin. systemctl is a fake, so the units' system call filters are tested separately.
# shellcheck source=tests/dist/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"
fakes=$root/tests/integration/machine

mapfile -t programs < <(type -P awk basename bash cat chmod chown cksum cp cut date dirname echo env flock grep gzip head id install ln ls \
  mkdir mktemp mv nsenter openssl realpath rm sed setpriv setsid sleep sort sync systemd-sysusers systemd-tmpfiles tail tar tr uname \
  uniq wc xargs chroot)
mkdir -p base/{usr/{bin,local},etc,dev,proc,tmp,root,run/systemd/system,var/log}
cp "${programs[@]}" "$fakes"/{ssh,scp,systemctl,operator.sh} "$root/tests/dist/follow_install" base/usr/bin
sed 's|^exec |PATH=/usr/sbin:/usr/bin exec |' "$fakes/sudo" | install /dev/stdin base/usr/bin/sudo
ldd "${programs[@]}" | grep -oP '/\S+(?= \()' | sort -u | xargs cp -rL --parents -t base /usr/lib/{ssl/openssl.cnf,locale/C.utf8}
ln -s bash base/usr/bin/sh
ln -s usr/bin base/bin
ln -s bin base/usr/sbin
cp -a /dev/{null,urandom,fd,stdin} base/dev
echo 'root:x:0:0::/root:/bin/sh' >base/etc/passwd
echo 'root:x:0:' >base/etc/group
printf '%s: sss files systemd\n' passwd group >base/etc/nsswitch.conf
cp "$dist"/static/*.tar.gz base/root

cp -a base desk
cp -r "$native/share/doc/kathikon/docs" desk/root/pages
mkdir desk/machines
for host in 10.0.0.{1..3}; do cp -a base "desk/machines/$host"; done
# shellcheck disable=SC2016 # The inner shell expands the variables.
timeout $((300 * factor)) unshare --net --mount --pid --fork --kill-child sh -ec '
  for at in desk desk/machines/*; do mount -t proc proc "$at/proc"; done
  exec "$0" "$PWD/desk" follow_install' "$fakes/network" || fail "$(tail -n 5 desk/var/log/desk.log desk/machines/*/var/log/*)"

for test in syscall_filters notify; do
  KTH_BUILD=$scratch/$native/bin "$root/tests/integration/packaging/test_$test.sh" || fail "test_$test.sh fails with the static programs"
done
