#!/usr/bin/env bash
# Tests the libcurl in the static CLI of each architecture: host names, verified TLS, the system's CAs and proxies.
# shellcheck source=tests/dist/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"

for directory in certs other; do quietly "$native/bin/kathikon-make-certs" $directory ca; done
quietly "$native/bin/kathikon-make-certs" certs node 1 {app,dns,proxy,hidden}.test
quietly "$native/bin/kathikon-make-certs" certs client worker
echo "whsec_$(openssl rand -base64 32)" >secret
/usr/bin/python3 -B "$root/tests/dist/push_servers.py" 2>servers.log &
within 30 listens 443 || fail "the endpoint did not start: $(cat servers.log)"
start_node node --listen_client 127.0.0.1:7600
export KATHIKON_TIMEOUT=$((30 * factor))s
unset {https,all,no}_proxy {HTTPS,ALL,NO}_PROXY SSL_CERT_FILE

# This system keeps its CAs where SUSE does, and configures a name service module that a static program must not load.
echo '127.0.0.1 app.test proxy.test wrong.test' >hosts
echo 'nameserver 127.0.0.1' >resolv.conf
echo 'hosts: hesiod' >nsswitch.conf
install -D certs/ca.crt ssl/ca-bundle.pem
for path in hosts resolv.conf nsswitch.conf ssl; do quietly mount --bind $path /etc/$path; done

start_worker() { # HOST [FLAG...]
  : >work.log
  "${cli[@]}" work --url "https://$1/jobs" --secret-file secret --url-cert certs/worker.crt --url-key certs/worker.key "${@:2}" 2>work.log &
}

stop_worker() {
  [ "$machine" != "$native" ] || ! grep -F .so /proc/$!/maps || fail 'the worker loaded a library'
  kill $!
  wait $! || fail "the worker exited with $?: $(cat work.log)"
}

delivers() { # HOST [FLAG...]
  local id
  id=$("$kathikon" enqueue pushed) || fail 'the node rejects the job'
  start_worker "$@"
  [ "$(unless_hung "$kathikon" wait "$id")" = "\"$id\"" ] || fail "$machine delivered no job to $*: $(cat work.log)"
  stop_worker
}

rejects() { # TEXT HOST [FLAG...]
  start_worker "${@:2}"
  within 30 grep -qF "$1" work.log || fail "$machine did not reject ${*:2}: $(cat work.log)"
  stop_worker
}

for machine in "$native" "$foreign"; do
  cli=("$machine/bin/kathikon")
  [ "$machine" = "$native" ] || cli=("qemu-$machine" "${cli[@]}")
  delivers app.test --url-ca certs/ca.crt
  delivers dns.test
  passed "$machine: the worker delivers jobs over mutual TLS, to names from /etc/hosts and from DNS"

  rejects 'does not match' wrong.test
  rejects 'verification failed' app.test --url-ca other/ca.crt
  rejects 'Could not resolve' hidden.test
  passed "$machine: the worker reports a wrong name, a wrong CA and an unknown host"

  https_proxy=http://user:password@proxy.test:3128 delivers hidden.test
  https_proxy=https://user:password@proxy.test:3129 delivers hidden.test
  passed "$machine: the worker delivers jobs through HTTP and HTTPS proxies"
done
