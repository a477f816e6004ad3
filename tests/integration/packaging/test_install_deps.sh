#!/usr/bin/env bash
# Tests deploy/install-deps on mocked distributions. The package managers and sudo only record their arguments.
[ -n "${KTH_MOCKED:-}" ] || KTH_MOCKED=1 exec unshare --map-root-user --mount "$0"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

sources=/etc/apt/sources.list.d
unset CC
mkdir bin sources tools
# The machine's own compilers must not be in the PATH.
for program in bash basename cat cut dirname env flock grep ln ls mktemp paste rm sed; do ln -s "$(command -v $program)" tools; done
touch os-release
{ mount --bind os-release /etc/os-release && mount --bind sources $sources; } || fail 'cannot mock the system'
cat >bin/mock <<'MOCK'
#!/bin/bash
call="${0##*/} $*"
echo "$call" >>calls
case $call in
'id -u') echo 1000 ;;
'sudo env '* | 'sudo dnf '*) exec "$@" ;;
'sudo tee '*) cat ;;
dpkg-query*) grep -qxF "${!#}" installed && echo ' installed' ;;
rpm*) grep -qxF "${!#}" installed ;;
apt-cache*) echo "  Candidate: $(<offered)" ;;
apt-get*update) [ -z "$(ls sources)" ] ;;
dnf*repolist*) sed 's/$/   A repository   disabled/' offered ;;
gcc*) grep -qxE 'gcc|build-essential' installed && cat gcc_version ;;
*' install '*clang-22*) [ ! -e no_clang ] && printf '%s\n' "$@" >>installed && ln -s mock bin/clang-22 ;;
*' install '*) [ ! -e offline ] && printf '%s\n' "$@" >>installed ;;
esac
MOCK
chmod +x bin/mock
for program in id sudo dpkg-query rpm apt-cache apt-get dnf gcc; do ln -s mock bin/$program; done

# system ID ID_LIKE OFFERED...: starts a system without packages. It offers that version of libraft, or those dnf repositories.
# Its gcc package has the version $gcc, by default 16.
system() {
  printf 'ID=%s\nID_LIKE="%s"\n' "$1" "$2" >os-release
  printf '%s\n' "${@:3}" >offered
  echo "${gcc:-16.2.0}" >gcc_version
  rm -f bin/clang-22
  : >installed
}

install_deps() {
  : >calls
  PATH=$scratch/bin:$scratch/tools "$root/deploy/install-deps" "$@" >out 2>&1
}

# expect MODE WANTED UNWANTED: checks the arguments of the installation against two patterns.
expect() {
  install_deps "$1" || fail "$(cat os-release out)"
  grep -qxE -- "$2" installed || fail "$2 is missing: $(cat os-release installed)"
  ! grep -xE -- "$3" installed || fail "that is wrong for $(cat os-release)"
  ! grep "tee $sources" calls || fail 'an apt source was added'
}

system ubuntu debian 0.11.3-1 && expect --run libuv1-dev 'libraft-dev|libcmocka-dev'
system ubuntu debian 0.22.0-1 && expect --check libcmocka-dev 'libraft-dev|chromium'
system debian '' 0.22.1-1 && expect --run libraft-dev libcmocka-dev
passed 'apt installs libraft only if it has the right version'

system debian '' 0.15.0-1 && expect --run libuv1-dev libraft-dev
touch sources/other.sources
! install_deps --test || fail 'a failed update is ignored'
rm sources/other.sources || fail "the user's own source was removed"
passed 'Debian 12 needs no backports, and a failed update is an error'

builder=codeready-builder-for-rhel-9-x86_64
system fedora '' fedora updates && expect --test libcmocka-devel '--enablerepo.*|.*-dev'
system rocky 'rhel centos fedora' baseos crb crb-source && expect --run --enablerepo=crb libcmocka-devel
system rhel fedora $builder-{debug-,eus-,}rpms && expect --run --enablerepo=$builder-rpms '.*-dev'
passed 'dnf installs the packages, with CodeReady Builder where it exists'

{ install_deps --run && [ ! -s out ] && ! contains calls sudo; } || fail "a second run did something: $(cat out calls)"
touch offline
! install_deps --test || fail 'a failed installation is ignored'
expect_text out 'dnf could not install these (see above): libcmocka-devel'
passed 'only missing packages are installed, and a failure names them'

rm offline
for family in debian fedora; do
  system $family '' && expect --run 'gcc|build-essential' '.*clang.*'
  CC=clang-22 expect --run '(/usr/bin/)?clang-22' '.*tidy.*'
  gcc=15 system $family '' && CC=gcc-16 expect --run 'gcc|build-essential' '.*clang.*'
  { install_deps --list && grep -q 'clang-22$' out; } || fail "--list omits Clang: $(cat out)"
  expect --run '(/usr/bin/)?clang-22' '.*tidy.*'
  { install_deps --run && [ ! -s out ] && ! contains calls sudo; } || fail "a second run did something: $(cat out calls)"
done
system debian '' && expect --check clang-22 gcc
passed 'the build gets Clang 22 only if gcc is older than version 16, or if CC asks for it'

touch no_clang
for family in debian fedora; do
  system $family '' && expect --run 'gcc|build-essential' '.*clang.*'
  gcc=12 system $family ''
  ! install_deps --run || fail "$family: a missing compiler is ignored"
  expect_text out 'Kathikon needs GCC 16 or Clang 22'
done
passed 'a system that offers neither compiler gets an error'

system arch ''
{ install_deps --run && [ ! -s calls ]; } || fail "an unknown system: $(cat out calls)"
expect_text out 'install GCC 16 or Clang 22, and the equivalents of: build-essential'
passed 'on other systems, the build continues after a list of packages'
