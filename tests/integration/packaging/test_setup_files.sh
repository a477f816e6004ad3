#!/usr/bin/env bash
# Tests how kathikon-setup reads the files that an operator edits.
[ -n "${OWN_NETWORK:-}" ] || OWN_NETWORK=1 exec unshare --user --map-root-user --net "$0"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
quietly ip link set lo up
quietly ip address add 192.0.2.1 dev lo
cd "$scratch" || exit 1
mkdir bin etc
sed "s|^etc=/etc/kathikon |etc=$scratch/etc |" "$root/deploy/setup" >bin/kathikon-setup
contains bin/kathikon-setup "etc=$scratch/etc " || fail 'the script would install into /etc'
for program in systemctl id chown; do echo '#!/bin/sh' >bin/$program; done
chmod +x bin/*
ln -s "$root/deploy/tls/make-certs" bin/kathikon-make-certs
ln -s "$kathikon" "$kathikond" bin

setup() { bin/kathikon-setup "$@" >out 2>&1; }
works() { setup "$@" || fail "$*: $(cat out)"; }
rejects() { # MESSAGE ARGUMENT...
  ! setup "${@:2}" || fail "accepted: ${*:2}"
  expect_text out "$1"
}
is_quiet() { ! contains out warning || fail "$(cat out)"; }
archived() { tar -xOf prod/node-1.tar "$1"; }

# ---- The operator's directory ----
mv bin/kathikond .
ln -s /bin/false bin/kathikond
rejects 'kathikond is not installed or is too old' create prod 192.0.2.1
[ ! -e prod ] || fail 'the directory was created'
mv kathikond bin
works create prod 192.0.2.1
archived kathikond.conf >generated

# The script and the node must agree on the data directory, because the installation's guards look there.
while IFS='|' read -r value text; do
  printf %b "$text" >prod/settings.conf
  works renew prod
  archived backup.conf | matches -xF "KATHIKON_TOKEN_FILE=$value/pass" || fail "$text gives $(archived backup.conf)"
  archived kathikond.conf >typed
  { "$kathikond" --config typed --check-config 2>said || true; } | matches -xF "data = $value" || fail "$text gives $(cat typed said)"
done <<'CASES'
/a b|data = " /a b\t" ; a comment
/a|\xef\xbb\xbfDATA:'/a'\r\n
/à|# caf\xe9\r\n\t Data\t=/à \r\r\n; another\n \n
/a;b = c:1|data = /a;b = c:1
'/a'|data = "'/a'"
;a|data = ";a"
/a\n*$HOME|data = "/a\\n*$HOME"
CASES
passed 'the script and the node read the same values'

while IFS='|' read -r text message; do
  printf %b "$text" >prod/settings.conf
  rejects "prod/settings.conf$message" renew prod
done <<'CASES'
g\0r\0|:1: the file is UTF-16
# a comment\rgrace = 4s\r|:1: a line ends in a bare carriage return
\ndata = “/a”|:2: data starts with the typographic quote U+201C
data = /a\xe2\x80\x8b|:1: data ends with the invisible character U+200B
http_hosts = a.example ; b.example|:1: a ';' after a space starts a comment
bootstrap = "on"|: remove 'bootstrap = "on"' or write 'bootstrap = no'
members =|: remove 'members ='
CASES
own=('grace = "4s" ; at 12:30 or later' 'bootstrap = "Off"' 'tls_clients = yes')
printf '%s\r\n' '# a comment' "${own[@]}" >prod/settings.conf
works renew prod
is_quiet
printf '%s\n' "${own[@]}" | cat generated - | cmp - <(archived kathikond.conf) || fail "the archive has $(archived kathikond.conf)"
passed 'the lines of a settings file reach the archive unchanged, or are rejected with the cause'

: >prod/settings.conf
touch prod/{settings-1.conf,settings.conf~,settings-1.conf.bak,settings.crt,backup.conf}
works renew prod
is_quiet
rm prod/setting*
misnamed=(settings-node-1.conf settings_1.conf settings-01.conf settings-2.conf Settings.conf settings.conf.txt node-1.conf kathikond.conf)
for name in "${misnamed[@]}"; do echo 'grace = 4s' >"prod/$name"; done
works renew prod
for name in "${misnamed[@]}"; do expect_text out "warning: 'prod/$name' is ignored"; done
archived kathikond.conf | cmp - generated || fail 'a misnamed file has changed the archive'
cp -a prod grown
works add grown 192.0.2.2
! contains out settings-2.conf || fail "the new node's file causes a warning"
(cd prod && rm "${misnamed[@]}")
passed 'a settings file that no node gets causes a warning'

cp prod/nodes nodes
for conversion in "sed '1s/^/\xef\xbb\xbf/; s/\$/\r/; \$s/\$/\n\r/'" "tr '\n' '\r'"; do
  sed '2s/$/ jobs.example.org/' nodes | sh -c "$conversion" >prod/nodes
  works renew prod
  archived kathikond.conf | cmp - generated || fail "$conversion gives other settings"
  archived node.pem | matches -x 'Names: 192.0.2.1 jobs.example.org' || fail "$conversion gives other names"
done
sed '2s/$/:7700/' nodes >prod/nodes
rejects "prod/nodes: invalid host '192.0.2.1:7700'" renew prod
iconv -t UTF-16 nodes >prod/nodes
rejects 'prod/nodes is UTF-16' renew prod
cp nodes prod/nodes
passed 'the list of nodes may have any line endings'

for file in ca.crt admin.token; do
  cp prod/$file clean
  iconv -t UTF-16 clean >prod/$file
  rejects "prod/$file is UTF-16" renew prod
  cp clean prod/$file
done
printf '\xef\xbb\xbf"%s"\r\n' "$(<clean)" >prod/admin.token # The installations below accept this token, as the node does.
passed 'an unreadable CA or access token is rejected with the cause'

# ---- The installation ----
start_node old --segment_size 8M
quietly "$kathikon" user set anonymous cluster
quietly "$kathikon" cluster backup open.kth
stop_node old
"$kathikond" --verify open.kth | matches '^users  *anonymous has permissions$' || fail 'the summary of an open backup omits anonymous'
printf '%s\n' "data = \"$scratch/old\"" "advertise_client = '192.0.2.1:7600'" 'tls_clients = true' >prod/settings.conf
works renew prod
archived backup.conf | matches -x "KATHIKON_TOKEN_FILE=$scratch/old/pass" || fail "the backup has $(archived backup.conf)"
rejects 'has the data of an earlier node' install <prod/node-1.tar
for narrower in 'enqueue:*' none; do
  rejects 'anonymous has permissions' install --use-data <prod/node-1.tar
  [ ! -e etc/kathikond.conf ] || fail 'the open node has got the settings for the network'
  start_node old --segment_size 8M
  quietly "$kathikon" --token-file old/pass user set admin cluster --token-from - <prod/admin.token
  quietly "$kathikon" --token-file old/pass user set anonymous "$narrower"
  stop_node old
done
works install --use-data <prod/node-1.tar
cp prod/node-1.tar installed.tar
echo "data = $scratch/new" >prod/settings.conf
works renew prod
rejects "the node's data is in $scratch/old," install <prod/node-1.tar
passed 'a quoted path skips no guard'

sed -i "s/^tls_clients = true/tls_clients = ON/; s/^http_tls = yes/http_tls = off/; /^data/s/\"//g; /^tls_cert/s/= \(.*\)/: '\1'/; s/\$/\r/" etc/kathikond.conf
echo 'insecure = yes' >>etc/kathikond.conf
works install <installed.tar
[ "$(grep '^The archive has' out)" = 'The archive has http_tls = yes, but this machine has http_tls = off.' ] || fail "$(cat out)"
cp etc/kathikond.conf edited
iconv -t UTF-16 edited >etc/kathikond.conf
rejects 'kathikond.conf:1: the file is UTF-16' install --apply <installed.tar
sed "s|^tls_cert.*|tls_cert = /other.pem ; was $scratch/etc/node.pem|" edited >etc/kathikond.conf
rejects 'does not use' install --apply <installed.tar
cp edited etc/kathikond.conf
passed 'the installation compares values instead of their spelling'

for text in '\xef\xbb\xbfKEEP=30\r\nKATHIKON_NODES=other\r\n' 'KATHIKON_NODES=other\rKEEP=30\r'; do
  printf %b "$text" >etc/backup.conf
  works install --apply <installed.tar
  { tar -xOf installed.tar backup.conf && echo KEEP=30; } | cmp - etc/backup.conf || fail "$text became $(cat etc/backup.conf)"
done
echo KEEP=30 | iconv -t UTF-16 >etc/backup.conf
rejects 'backup.conf is UTF-16' install --apply <installed.tar
passed 'the backup keeps its edited settings'
