# Helpers for the tests of the Python and JavaScript packages.
# shellcheck shell=bash source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KATHIKOND=$kathikond KTH_TIME_FACTOR=$factor KATHIKON_TIMEOUT=$((30 * factor))s "$mark=1"
version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' "$root/client/include/kathikon/kathikon.h")

# use_node NAME [OPTION...]: starts a node with its data in $scratch/NAME, and points KATHIKON_NODES at it.
use_node() {
  pick_port
  "$kathikond" --data "$scratch/$1" --listen_client "127.0.0.1:$port" "${@:2}" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$port
}

# sends_order ARGUMENT...: posts an order with curl to the web application on $port, and waits until its job is completed.
sends_order() {
  local id
  within 60 listens "$port" &&
    id=$(unless_hung curl -s "$@" | jq -r .job) &&
    unless_hung "$kathikon" --nodes "$KATHIKON_NODES" wait "$id"
}

# run_readme LANGUAGE DIRECTORY: writes the examples of a package's README into DIRECTORY, and runs the blocks marked `sh run`.
run_readme() {
  use_node node
  blocks "$root/client/$1/README.md" "$2"
  (cd "$2" && timeout $((60 * factor)) bash -m -e run.sh >said) && grep -q 'hello sent to you@example.org' "$2/said"
}

# check_tls COMMAND...: the command enqueues a job and prints the outcome. It must accept a node's certificate, which has no host
# name, and reject a server that presents a client's certificate.
check_tls() {
  local certs=$scratch/certs
  "$root/deploy/tls/make-certs" "$certs" ca && "$root/deploy/tls/make-certs" "$certs" node 1 &&
    "$root/deploy/tls/make-certs" "$certs" client app || return 1
  use_node secret --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key" --tls_clients yes --http_tls yes
  export KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/app.crt KATHIKON_TLS_KEY=$certs/app.key
  [ "$("$@")" = new ] || return 1
  unset KATHIKON_NODES
  [ "$(KATHIKON_URL=https://127.0.0.1:$((port + 80)) "$@")" = new ] || return 1
  pick_port
  openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$certs/app.crt" -key "$certs/app.key" </dev/zero >/dev/null 2>&1 &
  within 30 listens "$port" || return 1
  ! KATHIKON_URL=https://127.0.0.1:$port KATHIKON_TIMEOUT=$((2 * factor))s "$@" 2>"$scratch/refused" || return 1
  grep -q 'Unavailable: .*unsuitable certificate purpose' "$scratch/refused"
}

# run_parts FUNCTION...: runs each function in a subshell, and shows its output only if it fails.
run_parts() {
  local part
  for part; do
    ("$part") >"$scratch/said" 2>&1 || fail "$part: $(cat "$scratch/said")"
    passed "$part"
  done
}
