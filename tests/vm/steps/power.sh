# Cuts the power of a single node under load, and counts the acknowledged jobs afterwards.
# shellcheck shell=bash

boot_load() {
  local round
  install_packages
  printf '{"worker": "ping"}\n%.0s' {1..100} >jobs.jsonl
  # From here on, only a sync writes to the disk, and only the node syncs.
  sysctl vm.dirty_writeback_centisecs=0
  sync
  echo data >unsynced
  for round in {1..10000}; do
    kathikon enqueue --jsonl jobs.jsonl # The host records the printed ids.
    ((round != 30)) || echo CUT
  done
}

boot_count() {
  [ ! -s unsynced ]
  passed 'the power cut lost a file that was not synced'

  grep -axE '[0-9a-f]{32}' /dev/vdc | sort -u >acknowledged
  kathikon cluster dump | jq -r '.id | values' | sort >stored
  (($(wc -l <acknowledged) >= 3000))
  prints '' comm -23 acknowledged stored
  kathikon work --exec true --max-jobs 1
  passed "the node starts by itself, and has all $(wc -l <acknowledged) acknowledged jobs"
}
