#!/usr/bin/env bash
# Tests the static relay of each architecture, which uses OpenSSL for the database and GnuTLS for the node in one process.
# shellcheck source=tests/dist/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"

quietly "$native/bin/kathikon-make-certs" certs ca
quietly "$native/bin/kathikon-make-certs" certs node 1 localhost 127.0.0.1
start_node node --tls_ca certs/ca.crt --tls_cert certs/node-1.crt --tls_key certs/node-1.key
export KATHIKON_TLS_CA=certs/ca.crt KATHIKON_TIMEOUT=$((30 * factor))s

postgres_make "listen_addresses = '127.0.0.1'" 'ssl = on'
for type in crt key; do install -m 600 -o nobody certs/node-1.$type "$pg/server.$type"; done
printf '%s\n' 'local all all trust' 'hostssl all all 127.0.0.1/32 scram-sha-256' >"$pg/pg_hba.conf"
postgres_start
postgres_database
sql "ALTER USER postgres PASSWORD 'secret'"
database='postgresql://postgres@localhost/app?sslmode=verify-full&sslrootcert=certs/ca.crt'

# This configuration names a module of this machine, which a static program must not load.
printf '%s\n' 'openssl_conf = init' '[init]' 'providers = providers' '[providers]' 'default = on' 'legacy = on' '[on]' 'activate = 1' >openssl.cnf

has_job() { "$kathikon" show "$1" &>/dev/null; }

for machine in "$native" "$foreign"; do
  cli=("$machine/bin/kathikon")
  [ "$machine" = "$native" ] || cli=("qemu-$machine" "${cli[@]}")
  id=$(sql "SELECT kathikon_enqueue('relayed')") || fail 'the outbox rejects the job'
  OPENSSL_CONF=openssl.cnf PGPASSWORD=secret "${cli[@]}" relay --from "$database" 2>relay.log &
  within 30 has_job "$id" || fail "the relay for $machine moved no job: $(cat relay.log)"
  [ "$machine" != "$native" ] || ! grep -F .so /proc/$!/maps || fail 'the relay loaded a library'
  kill $!
  wait $! || fail "the relay exited with $?: $(cat relay.log)"
  passed "$machine: the relay moves a job, with SCRAM and verified TLS"
done

printf '%s\n' '[directory]' 'ldap://127.0.0.1/dc=app?description?one?(cn=app)' >services
! PGSERVICEFILE=services unless_hung "$kathikon" relay --from 'postgresql:///app?service=directory' 2>relay.log || fail 'the relay accepted LDAP'
expect_text relay.log 'does not support PKCS #11, Kerberos or ldap://'
passed 'a setting that needs an omitted library fails with an explanation'
postgres_stop
