# Creates fresh Debian systems for tests. Source this file before common.sh. Each system is an in-memory overlay on a
# debootstrap base, and disappears when the test's last process exits. Downloads are cached in $kept. Requires root and a Debian
# mirror.
# shellcheck shell=bash disable=SC2154,SC2016 # common.sh sets $root and $scratch; inner shells expand the quoted variables
kept=${KTH_SYSTEMS:-/var/cache/kathikon}

# own_namespaces ARGUMENT...: continues the test in private namespaces, which clean up its mounts and processes on exit. The
# test's files, including $scratch, are on an in-memory file system mounted there.
own_namespaces() {
  if [ -z "${KTH_NAMESPACES:-}" ]; then
    [ "$(id -u)" -eq 0 ] || { echo "$0 wants root: it makes systems and mounts them"; exit 1; }
    KTH_NAMESPACES=1 exec unshare --mount --propagation private --pid --fork --kill-child --mount-proc "$0" "$@"
  fi
  mkdir -p "$kept/now" && mount -t tmpfs -o mode=1777 kathikon "$kept/now" || exit 1
  export TMPDIR=$kept/now
}

# For the trap of EXIT, instead of leave(): all goes by itself.
systems_end() {
  local code=$?
  exit "$((failed ? failed : code))"
}

# system_base SUITE [PACKAGE,...]: what debootstrap makes, once, with those packages in it. Sets base.
system_base() {
  local mirror lock
  base=$kept/$1/system${2:+-${2//,/-}}
  mkdir -p "$kept/$1/packages"
  exec {lock}<"$kept/$1"
  flock "$lock" # another test may be making it
  if [ ! -d "$base" ]; then
    mirror=$("$root/tests/support/debian-mirror")
    debootstrap --variant=minbase ${2:+"--include=$2"} "$1" "$scratch/$1.new" ${mirror:+"$mirror"} >"$scratch/log" 2>&1 ||
      fail "debootstrap $1: $(tail -n 3 "$scratch/log")"
    # No service is started in it, and its apt reaches the mirror as this one does.
    printf '#!/bin/sh\nexit 101\n' >"$scratch/$1.new/usr/sbin/policy-rc.d"
    chmod +x "$scratch/$1.new/usr/sbin/policy-rc.d"
    apt-config dump | grep -E '^Acquire::([a-z]+::Proxy|Check)' >"$scratch/$1.new/etc/apt/apt.conf.d/90host"
    printf 'force-unsafe-io\n' >"$scratch/$1.new/etc/dpkg/dpkg.cfg.d/test"
    rm -rf --one-file-system -- "$base.new"
    { cp -a "$scratch/$1.new" "$base.new" && mv "$base.new" "$base"; } || fail "no room in $kept"
    rm -r "$scratch/$1.new"
  fi
  exec {lock}<&-
}

# system_new NAME BASE: a system at $scratch/NAME that begins as BASE is; several, with ':' between, are layers.
system_new() {
  mkdir -p "$scratch/$1" "$scratch/.$1/upper" "$scratch/.$1/work"
  mount -t overlay overlay -o "volatile,lowerdir=$2,upperdir=$scratch/.$1/upper,workdir=$scratch/.$1/work" "$scratch/$1" ||
    fail "no overlay at $scratch/$1"
  mount -t proc proc "$scratch/$1/proc"
  mount -t sysfs -o ro sysfs "$scratch/$1/sys"
  mkdir -p "$scratch/$1/dev/pts" "$scratch/$1/dev/shm"
  mount -t devpts -o newinstance,ptmxmode=0666,mode=0620,gid=5 devpts "$scratch/$1/dev/pts"
  mount -t tmpfs -o mode=1777 shm "$scratch/$1/dev/shm"
  cp /etc/resolv.conf /etc/hosts "$scratch/$1/etc/"
  # Debian's installer and images enable the security repository, but debootstrap does not.
  local security suite
  suite=$(sed -n 's/^VERSION_CODENAME=//p' "$scratch/$1/etc/os-release")
  security=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian-Security' | sed -n 1p)
  echo "deb ${security:-http://deb.debian.org/debian-security} $suite-security main" \
    >"$scratch/$1/etc/apt/sources.list.d/security.list"
}

# packages_take NAME SUITE: gives the system the packages that earlier systems downloaded. They are copied, because apt locks
# its cache directory.
packages_take() {
  flock "$kept/$2" cp -r "$kept/$2/packages/." "$scratch/$1/var/cache/apt/archives"
}

# packages_keep NAME SUITE: keeps what the system downloaded, and forgets what the mirror has no more.
packages_keep() {
  inside "$1" apt-get -q autoclean >/dev/null
  flock "$kept/$2" bash -ec 'cd "$1"; rm -rf new; mkdir new; cp "$2"/*.deb new; rm -r packages; mv new packages' \
    packages_keep "$kept/$2" "$scratch/$1/var/cache/apt/archives"
}

# inside NAME COMMAND...: runs the command in the system as root, with root's PATH. The system is the root of the mount
# namespace, because after chroot(2) the kernel denies the user namespaces (unshare(2)) that tests and browsers need.
inside() {
  unshare --mount --propagation private bash -c 'cd "$1" && mkdir -p .host && pivot_root . .host && cd / && umount -l .host && shift && exec "$@"' \
    inside "$scratch/$1" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive LC_ALL=C "${@:2}"
}

# install_packages NAME PACKAGE...: with what they depend on, and nothing else.
install_packages() {
  local name=$1
  shift
  { inside "$name" apt-get -q update && inside "$name" apt-get -qy --no-install-recommends install "$@"; } >"$scratch/log" 2>&1 ||
    fail "apt-get install $*: $(tail -n 5 "$scratch/log")"
}
