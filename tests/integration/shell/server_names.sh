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

# expect_rejection PATTERN COMMAND...: the command must fail with an error that matches PATTERN. A client retries a failed handshake, and
# reports the error only at its timeout. That timeout can pass before the first handshake has ended, so it doubles until the test hangs.
# A server that must be rejected writes its input to $scratch/received, where a wrongly accepted connection shows after the first call.
expect_rejection() {
  local seconds
  for ((seconds = factor; seconds <= 64 * factor; seconds *= 2)); do
    KATHIKON_TIMEOUT=${seconds}s "${@:2}" </dev/null >"$scratch/said" 2>&1 && fail "the call succeeded: $(cat "$scratch/said")"
    [ ! -s "$scratch/received" ] || fail "the client accepted the server, and sent: $(head -c 300 "$scratch/received" | cat -v)"
    grep -qi "$1" "$scratch/said" && return 0
  done
  fail "the error does not match '$1': $(cat "$scratch/said")"
}

# check_server_names CERTS COMMAND...: the command, which must trust the CA in the directory CERTS, sends its access token to a server of
# that CA only if the server's certificate names the dialed host. Otherwise, its error names both sides.
check_server_names() {
  local certs=$1 host names outcome
  local -x KATHIKON_NODES KATHIKON_URL KATHIKON_TOKEN
  KATHIKON_TOKEN=$("$kathikon" token)
  while read -r host names outcome; do
    pick_port
    start_other_service "$certs" "$names"
    KATHIKON_NODES=$host:$port KATHIKON_URL=https://$host:$port
    if [ "$outcome" = accepted ]; then
      KATHIKON_TIMEOUT=1h "${@:2}" </dev/null >"$scratch/said" 2>&1 &
      within 60 grep -aqF "$KATHIKON_TOKEN" "$scratch/received" || fail "$names is rejected for $host: $(cat "$scratch/said")"
      kill -KILL $!
      wait $! 2>/dev/null
    else
      expect_rejection "is for .*wiki.example.org.*, but must name $host or node-N.kathikon" "${@:2}"
    fi
    kill "$other_service"
    wait "$other_service" 2>/dev/null
    rm "$scratch/received"
  done <<'END'
127.0.0.1 DNS:wiki.example.org,DNS:node-1.kathikon.example.org,IP:127.0.0.2 rejected
localhost DNS:wiki.example.org,DNS:my-node-1.kathikon,IP:127.0.0.1 rejected
127.0.0.1 DNS:wiki.example.org,IP:127.0.0.1 accepted
localhost DNS:wiki.example.org,DNS:localhost accepted
END
  return 0
}
