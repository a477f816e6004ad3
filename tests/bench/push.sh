#!/usr/bin/env bash
# Compares `kathikon work --url` with `--exec curl`, against an nginx that answers 204. Fails if the push worker exceeds its
# budget of instructions. `make bench-push` runs this script.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
cd "$scratch" || exit 1
budget=250000

start_node node
pick_port
cat >nginx.conf <<EOF
daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; $(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi)
  server { listen 127.0.0.1:$port; add_header Kathikon-Handled true; return 204; }
}
EOF
PATH=$PATH:/usr/sbin nginx -p "$scratch" -c nginx.conf -e stderr &
within 20 listens "$port" || fail 'nginx did not start'
echo "whsec_$(noise 32 1)" >secret
push=(--url "http://127.0.0.1:$port" --secret-file secret)
curl="curl -sf --noproxy 127.0.0.1 --data-binary @- http://127.0.0.1:$port"
counted=(valgrind --tool=cachegrind --cache-sim=no --cachegrind-out-file=counts)

# run JOBS WORKER...: has the worker run that many jobs, and sets rate to the jobs per second.
run() {
  seq -f '{"worker":"mail.send","args":{"to":"user%g@example.org"}}' "$1" >jobs.jsonl
  quietly "$kathikon" enqueue --jsonl jobs.jsonl
  local begun_us=${EPOCHREALTIME/./}
  quietly "${@:2}" --concurrency 16 --max-jobs "$1"
  rate=$(($1 * 1000000 / (${EPOCHREALTIME/./} - begun_us)))
  ! contains said failed || fail "$(tail said)"
}
instructions() {
  sed -n 's/^summary: //p' counts
}

# The difference between two runs excludes the startup.
run 100 "${counted[@]}" "$kathikon" work "${push[@]}"
startup=$(instructions)
run 2100 "${counted[@]}" "$kathikon" work "${push[@]}"
per_job=$((($(instructions) - startup) / 2000))
run 20000 "$kathikon" work "${push[@]}"
echo "--url: $rate jobs per second, $per_job instructions per job"

run 1 "$kathikon" work --exec "${counted[*]} $curl"
run 500 "$kathikon" work --exec "$curl"
echo "--exec curl: $rate jobs per second, $(instructions) instructions per job in curl alone"
[ "$per_job" -le "$budget" ] || fail "the budget is $budget instructions per job"
