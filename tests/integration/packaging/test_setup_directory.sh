#!/usr/bin/env bash
# Tests the commands of kathikon-setup that write the operator's directory: create, add and renew.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
mkdir "$scratch"/{bin,desk,dying}
cd "$scratch/desk" || exit 1
cp "$root/deploy/setup" ../bin/kathikon-setup
ln -s "$root/deploy/tls/make-certs" ../bin/kathikon-make-certs
ln -s "$kathikond" ../bin
# The hosts of this test do not exist, so this CLI connects to none. Its cluster responds if the file "running" exists.
cat >../bin/kathikon <<SH
#!/bin/sh
[ "\$1" != token ] || exec "$kathikon" "\$@"
test -e "$scratch/running"
SH
chmod +x ../bin/kathikon

setup() { ../bin/kathikon-setup "$@" >../out 2>&1; }
works() { setup "$@" || fail "$*: $(cat ../out)"; }
files() { find . -type f -exec cksum {} + -o -print | sort; }
certificate() { tar -xOf "$1" node.pem | openssl x509 "${@:2}"; }

# rejects MESSAGE ARGUMENT...: the command fails with the message, and changes no file.
rejects() {
  local before
  before=$(files)
  ! setup "${@:2}" || fail "accepted: ${*:2}"
  expect_text ../out "$1"
  [ "$(files)" = "$before" ] || fail "changed files: ${*:2}"
}

label=$(printf 'a%.0s' {1..63})
# shellcheck disable=SC2016 # One host contains shell syntax.
for host in '' 'a b' 'a;b' '$(true)' "a'b" a=b a,b 'a#' $'a\nb' '*' a/b user@a a- a..b .a a. é a:7600 "a$label" \
  "$label.$label.$label.${label:21}" 1.2.3 1.2.3.256 010.0.0.1 0x7f 7 0.0.0.0 127.0.0.1 224.0.0.1 LOCALHOST node-2.kathikon \
  :: ::1 1::2::3 1:2:3:4:5:6:7 1:2:3:4::5:6:7:8 12345::1 fe80::1 fd00::1%eth0 '[fd00::1]:7600' '[fd00::1'; do
  rejects 'invalid host' create prod queue1 "$host"
done
rejects 'unknown option' create prod -queue1
rejects 'listed twice' create prod queue1 QUEUE1
rejects 'listed twice' create prod fd00::1 '[FD00:0:0:0:0:0:0:01]'
rejects 'at most 16' create prod queue{1..17}
rejects 'at least one host' create prod
rejects 'not an empty directory' create ../bin queue1
rejects 'does not exist' renew prod
DAYS=0 rejects 'DAYS must be' create prod queue1
passed 'bad arguments create nothing'

works create prod Queue1 10.0.0.2 fd00::3
works add --standby prod queue4
expect_text ../out 'kathikon cluster add --standby 4 queue4:7700'
[ "$(find prod -perm /077)" = prod/ca.crt ] || fail "other users can read $(find prod -perm /077)"
! grep -F "$(sed -n 2p prod/ca.key)" prod/*.tar || fail "an archive contains the CA's key"
before=$(files)
works create prod queue1 10.0.0.2 '[fd00::3]'
works add prod queue4 --standby
[ "$(files)" = "$before" ] || fail 'a repeated command changed files'
rejects 'already has the cluster' create prod queue1 queue2 queue3
rejects 'already the initial node 1' add prod queue5 queue1
rejects 'already the standby node 4' add prod queue4
rejects 'listed twice' add prod fd00::0:3
rejects 'listed twice' add --replace 2 prod queue1
rejects 'has no node 9' add --replace 9 prod queue9
rejects 'at most 16' add prod queue{5..17}
for file in ca.crt ca.key admin.token; do
  mv prod/$file away
  rejects "$file is missing" create prod queue1 10.0.0.2 fd00::3
  mv away prod/$file
done
exec 8<prod
flock 8
rejects 'another kathikon-setup' renew prod
exec 8<&-
passed 'repeated and conflicting commands change nothing'

sed -i '/^3 /s/$/ jobs.example.org/' prod/nodes
works renew prod
certificate prod/node-3.tar -noout -ext subjectAltName >../names
expect_text ../names 'DNS:node-3.kathikon, IP Address:FD00:0:0:0:0:0:0:3, DNS:jobs.example.org'
echo '3 added queue9' >>prod/nodes
rejects 'needs a unique id' renew prod
passed 'a renewal reads the edited list of nodes'

odd="it's: a \$directory"
works create "$odd" "$label.$label.$label.${label:22}"
sh -c '. "./$1/env" && cd / && test -s "$KATHIKON_TOKEN_FILE"' sh "$odd" || fail 'env does not quote its paths'
passed 'the directory can have any name'

# This mv kills its caller instead of publishing the file $LAST. It first closes the inherited lock, because it can outlive the caller.
cat >../dying/mv <<'SH'
#!/bin/sh
case $2 in */"$LAST") exec 9<&- && kill -KILL $PPID ;; *) exec /bin/mv "$@" ;; esac
SH
chmod +x ../dying/mv
survives() { # FILE HOST ARGUMENT...
  ! { LAST=$1 PATH=$scratch/dying:$PATH setup "${@:3}" "$2"; } 2>/dev/null || fail "$3 was not interrupted at $1"
  works "${@:3}" "$2"
  certificate again/node-1.tar | openssl verify -CAfile again/ca.crt -verify_hostname "$2" >/dev/null || fail "$3 after $1"
  [ "$(find again -mindepth 1 | wc -l)" -eq 6 ] || fail "$3 after $1 left $(ls -A again)"
}
for file in nodes admin.token ca.key ca.crt node-1.tar env; do
  rm -rf again
  survives $file queue1 create again
done
survives node-1.tar queue2 add --replace 1 again
passed 'a killed command can be repeated'

# Prints the ids of the nodes in DIRECTORY that may not bootstrap.
barred() { for id in 1 2 3; do ! tar -xOf "$1/node-$id.tar" kathikond.conf | grep -qx 'bootstrap = no' || printf %s $id; done; }
works create grown q1
works add grown q2 q3
works create moved q1 q2 q3
works add --replace 2 moved q9
[ "$(barred grown) $(barred moved)" = '1 2' ] || fail "bootstrap = no is set for the nodes $(barred grown) and $(barred moved)"
passed 'a grown single node and a moved node cannot form a second cluster'

expect_barred() { # IDS ARGUMENT...
  works "${@:2}"
  [ "$(barred regions)" = "$1" ] || fail "after ${*:2}, bootstrap = no is set for the nodes '$(barred regions)'"
}
works create regions q1 q2 q3
touch ../running
expect_barred '' add regions q4
rm ../running
expect_barred '' add --standby regions q5
touch ../running
expect_barred 123 add --standby regions q5
rm ../running
expect_barred 123 renew regions
rm regions/started
expect_barred '' renew regions
passed 'a cluster with standbys that has responded cannot bootstrap again until it is reset'

printf '# A comment\r\n Grace: 4s ; another\r\nlisten_http =\nelection_timeout=500' >moved/settings.conf
printf '%s\n' 'election_timeout = 4000' 'data = /mnt/node' >moved/settings-3.conf
works add moved q4
own() { tar -xOf "moved/node-$1.tar" kathikond.conf | grep -E '^( Grace|listen_http|election_timeout)' | xargs; }
for id in 1 2 3 4; do
  if [ $id = 3 ]; then timeout=' = 4000'; else timeout='=500'; fi
  [ "$(own $id)" = "Grace: 4s ; another listen_http = election_timeout$timeout" ] || fail "node $id has $(own $id)"
done
tar -xOf moved/node-3.tar backup.conf | matches -x KATHIKON_TOKEN_FILE=/mnt/node/pass || fail 'the backup reads another directory'
while IFS='|' read -r text message; do
  printf %b "$text" >moved/settings.conf
  rejects "$message" add moved q5
done <<'CASES'
grace|expected 'key = value'
members = 1=a:1|chooses that setting
bootstrap = yes|chooses that setting
grace = 1s\nGRACE = 2s|grace is already set on line 1
grase = 1s|did you mean grace?
CASES
passed "every archive has the operator's settings"
