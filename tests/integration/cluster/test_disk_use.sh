#!/usr/bin/env bash
# Tests on small file systems that the payload files follow the live data, and that nightly backups leave the node its space.
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=1 exec unshare --user --map-root-user --mount "$0"
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

mib=1048576
export KATHIKON_TIMEOUT=$((30 * factor))s

# start NAME: starts a single node on a new file system, and sets $disk.
start() {
  local nodes=nodes_$1
  disk=$scratch/$1
  quietly mount --mkdir -t tmpfs -o size=240m tmpfs "$disk"
  cluster_make "$1" 1 'segment_size = 8M'
  cluster_start "$1" 1
  export KATHIKON_NODES=${!nodes}
  cluster_stores_payloads "$KATHIKON_NODES"
}

stop() { # NAME
  contains "$disk/1.log" event=space_short && fail 'the node has rejected jobs'
  stop_node "$1/1"
  umount "$disk"
}

metric() { curl -s "http://127.0.0.1:$((${KATHIKON_NODES#*:} + 80))/metrics" | sed -n "s/^kathikon_$1 //p"; }
allocated() { du -cB1 "$disk"/1/payloads-* | tail -n 1 | cut -f 1; }
files_take_at_most() { [ "$(allocated)" -le "$1" ] && [ "$(metric payload_allocated_bytes)" = "$(allocated)" ]; }

# leave_free MIB: fills the rest of the disk with another file.
leave_free() {
  rm -f "$disk/filler"
  quietly fallocate -l $(($(df -B1 --output=avail "$disk" | tail -n 1) - $1 * mib)) "$disk/filler"
}

# scatter COUNT BYTES GAP: leaves COUNT delayed jobs with BYTES of args, between removed jobs with GAP bytes.
scatter() {
  noise $(($1 * ($2 + $3) * 3 / 4)) 1 | fold -w $(($2 + $3)) | awk -v size="$2" '{
    print "{\"queue\":\"later\",\"worker\":\"w\",\"schedule_in_ms\":86400000,\"args\":\"" substr($0, 1, size) "\"}"
    print "{\"queue\":\"now\",\"worker\":\"w\",\"args\":\"" substr($0, size + 1) "\"}" }' >"$scratch/jobs"
  quietly "$kathikon" enqueue --jsonl "$scratch/jobs"
  quietly "$kathikon" --yes queues purge now --state available
  quietly "$kathikon" cluster snapshot
  within 30 files_take_at_most $(($1 * ($2 + 4300))) || fail "$(metric payload_bytes) bytes of args take $(allocated) bytes"
  passed "$(metric payload_bytes) bytes of scattered args of $2 bytes take $(allocated) bytes"
}

# ---- Payload files ----
start small
scatter 4000 600 6000
contains "$disk/1.log" event=payloads_fragmented && fail 'the node warns although the disk has plenty of space'
leave_free 14
within 30 contains "$disk/1.log" event=payloads_fragmented || fail 'the node does not warn about the partly used blocks'
quietly "$kathikon" enqueue w
stop small
passed 'the node warns before partly used blocks fill its disk'

start large
scatter 400 10000 40000 # The log ends in the middle of a segment, because a new segment would change the free space.

# ---- Backups, which take 4 MiB each and must leave 40 MiB ----
quietly "$kathikon" --json cluster backup "$scratch/backup"
cluster=$(jq -r .cluster "$scratch/said")
kept=$disk/backups

# earlier YEAR[.damaged|.other]...: replaces the backups in $kept.
earlier() {
  local one name
  rm -rf "$kept" "$disk/filler" && mkdir "$kept"
  for one in "$@"; do
    name=kathikon-${one%.*}0101T000000Z.kth
    case $one in
    *.damaged) name+=.damaged ;;
    *.other) touch "$kept/.$name.0123456789abcdef" ;;
    *) touch "$kept/.$name.$cluster" ;;
    esac
    cp "$scratch/backup" "$kept/$name"
  done
}

# night CODE YEAR...: runs the nightly backup, and expects its exit code and the remaining backups.
night() {
  local code=0 left
  PATH="$build:$PATH" deploy/backup "$kept" 7 >"$scratch/out" 2>&1 || code=$?
  left=$(cd "$kept" && printf '%s\n' * | sed -E 's/^kathikon-(200.).*/\1/; s/^kathikon-.*kth$/new/' | xargs)
  [ "$code $left" = "$*" ] || fail "expected '$*', but got '$code $left': $(cat "$scratch/out")"
}

earlier 200{1..7}
leave_free 48
night 0 200{2..7} new
contains "$scratch/out" warning && fail "a backup was deleted early: $(cat "$scratch/out")"
earlier 200{1..7}
leave_free 44
night 0 200{2..7} new
passed 'seven backups stay where seven fit'

earlier 2001.other 2002 2003 2004.damaged 2005
leave_free 40
night 0 2001 2003 2005 new
expect_text "$scratch/out" 'warning: deleted kathikon-20020101T000000Z.kth early'
passed 'damaged and old backups make space for the new one'

earlier 2001 2002 2003.damaged
leave_free 41
night 0 2002 2003 new
passed 'the newest verified backup stays, and so does a newer damaged one'

earlier 2001 2002
leave_free 39
night 1 2001 2002
expect_text "$scratch/out" 'no backup was taken'
passed 'a backup that cannot fit fails, and deletes nothing'

quietly mount --mkdir -t tmpfs -o size=14m tmpfs "$scratch/volume"
kept=$scratch/volume/backups
earlier 2001 2002 2003
night 0 2002 2003 new
rm -r "$kept"
quietly "$kathikon" cluster backup "$scratch/volume/manual"
contains "$scratch/said" warning && fail 'a manual backup to a separate volume warns'
umount "$scratch/volume"
stop large
passed 'a separate volume needs no reserve'

# This node's log stays within one segment, so only the backups change the free space.
start keyed
kept=$disk/backups
scatter 400 10000 2
quietly "$kathikon" enqueue w --queue keyed --unique invoice --unique-until 30d
quietly "$kathikon" work --queue keyed --exec true --max-jobs 1
quietly "$kathikon" --json --yes cluster backup "$scratch/backup"
cluster=$(jq -r .cluster "$scratch/said")
earlier 200{1..4}
leave_free 48
night 0 2003 2004 new
contains "$scratch/out" 'timed unique keys' && fail "the keys have enough space: $(cat "$scratch/out")"
earlier 2001
leave_free 47
night 0 2001 new
expect_text "$scratch/out" 'may give up needed results and reject timed unique keys'
stop keyed
passed 'old backups give way to timed keys, and a backup that still threatens them warns'

start empty
kept=$disk/backups
earlier 2001
leave_free 30
night 1 2001
[[ $(metric backup_time_seconds) =~ ^[0.]+$ ]] || fail 'a skipped backup silences the alert'
passed 'the node does not count a skipped backup'

quietly "$kathikon" cluster backup "$disk/manual"
expect_text "$scratch/said" 'warning: the backup leaves only'
stop empty
passed "a manual backup that takes the node's reserve succeeds with a warning"

# ---- A restart on a full disk ----
start restarted
quietly "$kathikon" user set anonymous none --token-file "$disk/1/pass"
stop_node restarted/1 KILL
cat /dev/zero >"$disk/filler" 2>/dev/null
# The log must be on another disk, or it would lose the warning.
cp "$disk/1.conf" "$scratch/again.conf"
start_node again
expect_text "$scratch/again.log" event=no_pass
backs_up() { "$kathikon" --token-file "$disk/1/pass" cluster backup - >/dev/null 2>"$scratch/out"; }
backs_up && fail 'the token of the earlier process still works'
rm "$disk/filler"
within 30 backs_up || fail "no backup after the space was freed: $(cat "$scratch/out")"
[ "$(stat -c %a "$disk/1/pass")" = 600 ] || fail 'other users can read the local admin token'
stop_node again
umount "$disk"
passed 'a node that has restarted on a full disk saves its local admin token once there is space'

# ---- Warnings ----
warns() { "$kathikon" "${@:2}" >"$scratch/out" 2>&1 && contains "$scratch/out" "$1"; } # TEXT COMMAND...
start full
for _ in {1..20}; do head -c 900000 /dev/urandom | "$kathikon" enqueue w --args-file - >/dev/null || fail 'cannot enqueue'; done
quietly "$kathikon" cluster snapshot
warns warning stats && fail "a nearly empty disk causes a warning: $(cat "$scratch/out")"

# The node may still free log segments, so every attempt fills the disk again.
warns_if_full() {
  fallocate -l $(($(df -B1 --output=avail "$disk" | tail -n 1) - mib)) "$(mktemp -p "$disk")" 2>/dev/null
  warns "$@"
}
within 30 warns_if_full 'of the disk limit is needed' stats || fail "stats omits the disk limit: $(cat "$scratch/out")"
within 30 warns_if_full 'node 1 rejects new jobs' stats || fail 'stats omits the full disk'
within 30 warns_if_full 'node 1 rejects new jobs' cluster status || fail 'cluster status omits the full disk'
stop_node full/1 KILL
umount "$disk"
passed 'both commands warn about a full disk'

# ---- A voter with a full disk is ready, but cannot stand in for another voter ----
cluster_make spare 3 'segment_size = 8M'
quietly mount --mkdir -t tmpfs -o size=100m,mode=700 tmpfs "$scratch/spare/2"
cluster_start spare 3
export KATHIKON_NODES=${nodes_spare:?}
quietly "$kathikon" cluster wait --for $((60 * factor))s
quietly "$kathikon" cluster transfer 1
quietly "$kathikon" cluster can-stop 3
cat /dev/zero >"$scratch/spare/2/filler" 2>/dev/null
noise 40000 1 >"$scratch/args"
has_no_spare() {
  "$kathikon" enqueue w --args-file "$scratch/args" >/dev/null 2>&1
  "$kathikon" cluster status 2>&1 | matches 'Check node 2, which'
}
within 60 has_no_spare || fail 'the leader does not notice the full disk'
"$kathikon" --timeout $((2 * factor))s cluster can-stop 3 >"$scratch/out" 2>&1 && fail 'can-stop relies on a full disk'
expect_text "$scratch/out" 'Check node 2, which'
quietly "$kathikon" cluster can-stop 2
for node in 1 2 3; do stop_node "spare/$node" KILL; done
umount "$scratch/spare/2"
passed 'cluster can-stop does not count a voter with a full disk, which may stop itself'
