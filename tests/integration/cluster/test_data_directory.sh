#!/usr/bin/env bash
# Tests the manual's way to move a data directory, a copy that cannot be synced, and a volume that is mounted after the node's start.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export KATHIKON_TIMEOUT=$((30 * factor))s

mapfile -t passes < <(sed -n 's|^    sudo \(rsync .*\) /var/lib/kathikon\(.*\) /mnt/new|\1 old\2 new|p' "$root/docs/operations/install.md")
[ ${#passes[@]} -eq 2 ] || fail "the manual has ${#passes[@]} passes of rsync"
mkdir -p old new/other
touch new/other/file
start_node old/node --segment_size 8M --audit_log old/audit.json
"$kathikon" enqueue first >/dev/null || fail 'the first enqueue failed'
# The running node can rename a file, which rsync reports as an error.
within 20 sh -c "${passes[0]}" || fail 'the first pass failed'
job=$("$kathikon" enqueue last) || fail 'the last enqueue failed'
stop_node old/node
touch -r old/node/identity {old,new}/node/wal-* # The times are equal if the first pass starts in the second of the last write.
touch new/node/outdated
sh -c "${passes[1]}" || fail 'the last pass failed'
expect_text new/audit.json "$job"
[ ! -e new/node/outdated ] || fail 'the move kept a file that the node had deleted'
[ -e new/other/file ] || fail 'the move deleted an unrelated file on the new volume'
start_node new/node --segment_size 8M
"$kathikon" show "$job" >/dev/null || fail 'the move lost the last job'
stop_node new/node
passed 'a move with rsync keeps the last job and its line in the audit log'

# LeakSanitizer does not work under strace.
failing_sync=(env "$mark=1" ASAN_OPTIONS=detect_leaks=0 strace -f -qq -o /dev/null -P "$scratch/new/node/identity"
  -e inject=fsync:error=EIO)
touch new/node/reserve.tmp
"${failing_sync[@]}" timeout $((30 * factor)) "$kathikond" --data new/node --listen_client 127.0.0.1:0 2>err
[ $? -eq 73 ] || fail "the node starts from a file that cannot be synced: $(cat err)"
expect_text err "cannot sync 'identity'"
[ ! -e new/node/reserve.tmp ] || fail 'the node keeps the reserved space, which a sync may need on a full disk'
"${failing_sync[@]}" "$kathikond" --verify new/node >err 2>&1 || fail "--verify needs a sync: $(cat err)"
passed 'a node does not start from a file that cannot be synced'

if ! unshare --map-root-user --mount true; then
  echo 'SKIPPED: the cases with mounts need a user namespace'
  exit 0
fi
unshare --map-root-user --mount sh -c 'mount --bind -o ro new new && exec "$@"' sh "$kathikond" --verify new/node >err 2>&1 ||
  fail "--verify fails on a read-only copy: $(cat err)"
passed 'a read-only copy can be verified'

env "$mark=1" unshare --map-root-user --mount "$kathikond" --data late --listen_client 127.0.0.1:0 --segment_size 8M 2>late.log &
node=$!
within 20 grep -qs event=ready late.log || fail "the node does not start: $(cat late.log)"
nsenter --target "$node" --user --mount --preserve-credentials mount --bind "$scratch/new/node" "$scratch/late" || fail 'the mount failed'
within 20 grep -q event=data_lost late.log || fail "the node keeps running: $(cat late.log)"
expect_text late.log 'check the mount and restart the node'
passed 'the advice after a late mount is to restart the node'
