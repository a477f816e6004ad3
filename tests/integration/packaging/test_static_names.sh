#!/usr/bin/env bash
# Tests that deploy/static/names.c keeps a static program from loading the name service modules that the machine configures.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

cat >lookups.c <<'C'
#include <grp.h>
#include <netdb.h>
#include <pwd.h>
#include <stdio.h>

int main(void)
{
    struct addrinfo *address;
    gid_t groups[2];
    int count = 2;
    printf("%d%d%d%d%d\n", getpwuid(7) != NULL, getgrnam("staff") != NULL, getgrouplist("ada", 7, groups, &count) == 2,
           getaddrinfo("one", NULL, NULL, &address) == 0, getaddrinfo(NULL, "queue", NULL, &address) == 0);
}
C
mkdir etc
echo 'ada:x:7:7::/:/bin/sh' >etc/passwd
echo 'staff:x:8:ada' >etc/group
echo '127.0.0.1 one' >etc/hosts
echo 'queue 7600/tcp' >etc/services
printf '%s: compat\n' passwd group initgroups hosts services >etc/nsswitch.conf

quietly gcc -static lookups.c -o plain
quietly gcc -static lookups.c "$root/deploy/static/names.c" -o builtin
found() { unshare --map-root-user --net --root=. "$1"; }
[ "$(found /plain)" = 00000 ] || fail "the control program ignores nsswitch.conf: $(found /plain)"
[ "$(found /builtin)" = 11111 ] || fail "some lookups still need a module: $(found /builtin)"
passed 'users, groups, hosts and services come from files, whatever nsswitch.conf says'
