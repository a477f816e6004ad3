# server_names.sh - Checks that a client verifies the name in a server's certificate. Source common.sh first.
# shellcheck shell=bash disable=SC2154 # common.sh sets the variables

# start_other_service CERTS NAMES: starts a silent TLS server on $port, with a certificate for NAMES from the CA in the directory CERTS.
# The server writes its input to $scratch/received, and $other_service is its process id.
start_other_service() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=wiki -CA "$1/ca.crt" -CAkey "$1/ca.key" \
    -addext "subjectAltName=$2" -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth \
    -keyout "$1/wiki.key" -out "$1/wiki.crt" 2>"$scratch/said" || fail "no certificate: $(cat "$scratch/said")"
  rm -f "$scratch/silence" && mkfifo "$scratch/silence"
  env "$mark=1" openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$1/wiki.crt" -key "$1/wiki.key" \
    0<>"$scratch/silence" >"$scratch/received" 2>/dev/null &
  other_service=$!
  within 30 listens "$port" || fail 'the server does not start'
}

# check_server_names CERTS COMMAND...: the command, which must trust the CA in the directory CERTS, sends its access token to a server of
# that CA only if the server's certificate names the dialed host. Otherwise, its error names both sides.
check_server_names() {
  local certs=$1 host names outcome token seconds
  token=$("$kathikon" token)
  while read -r host names outcome; do
    pick_port
    start_other_service "$certs" "$names"
    # The client retries until its timeout. On a busy machine, a short one can pass before the first handshake has ended.
    for seconds in $((1 + factor)) $((5 * factor)) $((15 * factor)); do
      KATHIKON_NODES=$host:$port KATHIKON_URL=https://$host:$port KATHIKON_TOKEN=$token KATHIKON_TIMEOUT=${seconds}s "${@:2}" \
        </dev/null >"$scratch/said" 2>&1
      if grep -aqF "$token" "$scratch/received" || grep -q 'but must name' "$scratch/said"; then break; fi
    done
    if [ "$outcome" = accepted ]; then
      within 30 grep -aqF "$token" "$scratch/received" || fail "$names is rejected for $host: $(cat "$scratch/said")"
    else
      grep -aqF "$token" "$scratch/received" && fail "$names got the access token for $host"
      grep -q "is for .*wiki.example.org.*, but must name $host or node-N.kathikon" "$scratch/said" || fail "$(cat "$scratch/said")"
    fi
    kill "$other_service"
    wait "$other_service" 2>/dev/null
  done <<'END'
127.0.0.1 DNS:wiki.example.org,DNS:node-1.kathikon.example.org,IP:127.0.0.2 rejected
localhost DNS:wiki.example.org,DNS:my-node-1.kathikon,IP:127.0.0.1 rejected
127.0.0.1 DNS:wiki.example.org,IP:127.0.0.1 accepted
localhost DNS:wiki.example.org,DNS:localhost accepted
END
  return 0
}
