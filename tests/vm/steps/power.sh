# Cuts the power of a single node under load, and counts the acknowledged jobs afterwards.
# shellcheck shell=bash

boot_load() {
  local id count=0
  install_packages
  printf '{"worker": "ping"}\n%.0s' {1..100} >jobs.jsonl
  # From here on, only a sync writes to the disk, and only the node syncs.
  sysctl vm.dirty_writeback_centisecs=0
  sync
  echo data >unsynced
  # The host records the printed ids. With several producers, requests are in flight when the power fails.
  for _ in 1 2 3; do
    for _ in {1..10000}; do kathikon enqueue --jsonl jobs.jsonl; done &
  done | while read -r id; do
    echo "$id"
    ((++count != 3000)) || echo CUT
  done
}

boot_count() {
  [ ! -s unsynced ]
  passed 'the power cut lost a file that was not synced'

  grep -axE '[0-9a-f]{32}' /dev/vdc | sort -u >acknowledged
  kathikon cluster dump | jq -r '.id | values' | sort >stored
  (($(wc -l <acknowledged) >= 3000))
  comm -23 acknowledged stored | tee lost
  [ ! -s lost ]
  kathikon work --exec true --max-jobs 1
  passed "the node starts by itself, and has all $(wc -l <acknowledged) acknowledged jobs"
}
