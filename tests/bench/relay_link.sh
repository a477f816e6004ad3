#!/usr/bin/env bash
# Measures how fast relays drain their spools through a narrow link: the jobs' incompressible arguments as a share of the link's rate.
# `make bench-relay-link` runs this script.
#
#   tests/bench/relay_link.sh [KBIT,RELAYS,JOB_BYTES,JOBS_PER_RELAY...]
# shellcheck source=tests/integration/shell/link.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/link.sh"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
cd "$scratch" || exit 1
[ $# -gt 0 ] || set -- 256,1,1000,1000 256,12,1000,150 256,1,1048000,2 256,12,1048000,1 10000,12,1000,3000 10000,12,1048000,3

link_make 1mbit
start_node node --listen_client 0.0.0.0:7600 --insecure yes
echo '| Link, kbit/s | Relays | Bytes per job | Seconds | Share of the link |'
echo '|---:|---:|---:|---:|---:|'
total=0
for setup in "$@"; do
  IFS=, read -r kbit relays bytes count <<<"$setup"
  link_rate "${kbit}kbit"
  for ((i = 0; i < relays; i++)); do
    mkdir -p "spool$i"
    noise $((bytes * count * 3 / 4)) "$i" | fold -w "$bytes" |
      awk -v first="$total" '{ printf "{\"id\":\"%032x\",\"worker\":\"w\",\"args\":\"", first + NR; print $0 "\"}" }' |
      split -l $((bytes > 100000 ? 1 : 50)) -a 4 --additional-suffix .jobs - "spool$i/"
    total=$((total + count))
  done
  pids=() begin=${EPOCHREALTIME/./}
  for ((i = 0; i < relays; i++)); do
    "${remotely[@]}" timeout $((60 + relays * count * bytes / kbit / 40)) \
      "$kathikon" --nodes "$link_address:7600" relay --spool "spool$i" --exit-when-idle 1ms 2>>relay.log &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || fail "$setup: the backlog does not drain: $(tail -n 3 relay.log)"; done
  ms=$(((${EPOCHREALTIME/./} - begin) / 1000))
  [ "$("$kathikon" --json stats | jq .enqueued)" = "$total" ] || fail "$setup: jobs are missing: $(tail -n 3 relay.log)"
  echo "| $kbit | $relays | $bytes | $((ms / 1000)) | $((relays * count * bytes * 800 / kbit / ms))% |"
done
