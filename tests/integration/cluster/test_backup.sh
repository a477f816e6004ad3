#!/usr/bin/env bash
# Tests backups: taking one from a follower under load without causing an election, verifying it offline, and restoring it into
# three new nodes that reject the old cluster's leases.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

cluster_make old 3
# Beside many other tests a leader may get no processor for a while, which is not the backup's fault.
sed -i "s/^election_timeout .*/election_timeout = $((1000 * factor))/" "$scratch"/old/*.conf
cluster_start old 3
# shellcheck disable=SC2154 # cluster_make sets them
export KATHIKON_NODES=$nodes_old
cluster_stores_payloads "$nodes_old"

# ---- A backup under load ----
head -c 20000 /dev/urandom | base64 -w0 | jq -c '{queue: "bulk", worker: "w", args: .}' -R >"$scratch/job"
for _ in {1..400}; do cat "$scratch/job"; done >"$scratch/jobs"
"$kathikon" --timeout $((30 * factor))s enqueue --jsonl "$scratch/jobs" >/dev/null || fail 'enqueue'
"$kathikon" enqueue held --queue held >"$scratch/held" || fail 'enqueue'
env "$mark=1" "$kathikon" work --queue held --exec 'sleep 1000' >/dev/null 2>&1 &
worker=$!
is_held() {
  [ "$("$kathikon" --json show "$(cat "$scratch/held")" | jq -r .state)" = executing ]
}
within 10 is_held || fail 'the job is not claimed'
elections=$(cat "$scratch"/old/*.log | grep -c 'event=leader_ready')
leader=$(cluster_leader "$nodes_old")
follower=$((leader % 3 + 1))
from=$(cut -d , -f "$follower" <<<"$nodes_old")
env "$mark=1" "$kathikon" enqueue --jsonl "$scratch/jobs" >/dev/null 2>&1 &
load=$!
"$kathikon" cluster backup "$scratch/backup" --from "$from" --json >"$scratch/out" || fail 'backup'
cluster=$(jq -r .cluster "$scratch/out")
within 10 contains "$scratch/old/$follower.log" "cluster=$cluster" || fail "the backup names another cluster: $cluster"
wait "$load" || fail 'a job was refused while the backup was taken'
within 10 grep -q 'event=snapshot ' "$scratch/old/$follower.log" || fail 'it was not taken from the follower that was named'
[ "$(cat "$scratch"/old/*.log | grep -c 'event=leader_ready')" = "$elections" ] || fail 'an election while a backup was taken'
[ "$(stat -c %a "$scratch/backup")" = 600 ] || fail 'others may read the backup'
passed 'a backup of a follower, under load, without an election'

# ---- It can be told from a damaged one ----
"$kathikond" --verify "$scratch/backup" >"$scratch/out" || fail 'verify'
expect_text "$scratch/out" intact
# A backup starts with a few kilobytes of job records, which are followed by the large args.
damage() { # FILE OFFSET
  cp "$scratch/backup" "$1"
  printf 'not as it was' | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
damage "$scratch/damaged" 1000000
"$kathikond" --verify "$scratch/damaged" >"$scratch/out" 2>&1 && fail 'a backup with damaged args is called intact'
expect_text "$scratch/out" 'damaged, including'
damage "$scratch/damaged" 5000
head -c -100000 "$scratch/backup" >"$scratch/cut"
for broken in damaged cut; do
  "$kathikond" --verify "$scratch/$broken" >"$scratch/out" 2>&1 && fail "a $broken backup is called sound"
  expect_text "$scratch/out" 'use another backup'
done
printf 'RCLONE\0\0%5000s' '' >"$scratch/encrypted"
"$kathikond" --verify "$scratch/encrypted" >"$scratch/out" 2>&1 && fail 'an encrypted backup is called intact'
expect_text "$scratch/out" 'still encrypted'
passed 'a damaged backup is known as one'

# ---- By themselves: the newest are kept, and a failure is seen ----
mkdir "$scratch/kept"
add_backups() { # CLUSTER YEAR...
  for year in "${@:2}"; do touch "$scratch/kept/"{"kathikon-${year}0101T000000Z.kth",".kathikon-${year}0101T000000Z.kth.$1"}; done
}
# expect_kept PATTERN YEAR...: the files that match the pattern have these years. The new backup's year is `new`.
expect_kept() {
  left=$(find "$scratch/kept" -name "$1" -printf '%f\n' | LC_ALL=C sort | sed -E 's/.*-(....)0101T000000Z.*/\1/; s/.*Z\.kth.*/new/' | xargs)
  [ "$left" = "${*:2}" ] || fail "expected the years ${*:2} for $1, but found $left"
}
add_backups "$cluster" 2020 2021 2022
touch "$scratch"/kept/kathikon-{20220102T000000Z.kth.part,notes}
keep() { # NODES TIMEOUT
  env PATH="$build:$PATH" KATHIKON_NODES="$1" KATHIKON_TIMEOUT="$2" deploy/backup "$scratch/kept" 2 >"$scratch/out" 2>&1
}
deploy/backup "$scratch/kept" 30d 2>"$scratch/out" && fail 'a time is taken for a number of backups'
expect_text "$scratch/out" "the number of backups to keep, such as 30, not '30d'"
pick_port
touch "$scratch"/kept/kathikon-{2023,2024,2025}0101T000000Z.kth.damaged
keep "127.0.0.1:$port" 300ms && fail 'no backup was taken, and nothing is wrong'
expect_kept '*.damaged' 2024 2025
[ ! -e "$scratch/kept/kathikon-20220102T000000Z.kth.part" ] || fail 'a partial file stays until a backup succeeds'
rm "$scratch"/kept/*.damaged
[ "$(find "$scratch/kept" -name '*.kth' | wc -l)" = 3 ] || fail 'a backup went though no new one came'
keep "$nodes_old" $((30 * factor))s || fail "deploy/backup: $(cat "$scratch/out")"
left=$(cd "$scratch/kept" && echo *)
[[ $left =~ ^kathikon-20220101T000000Z.kth\ kathikon-20[0-9]{6}T[0-9]{6}Z.kth\ kathikon-notes$ ]] || fail "there are: $left"
expect_kept ".*.$cluster" 2022 new
grep -qE '^kathikon-.*Z.kth: [0-9]+ bytes, up to entry [0-9]+$' "$scratch/out" || fail "deploy/backup printed: $(cat "$scratch/out")"
contains "$scratch/out" keeping && fail "deploy/backup reports backups of other clusters: $(cat "$scratch/out")"
passed 'the newest backups are kept'
rm "$scratch"/kept/*.kth
add_backups "$cluster" 2997 2998 2999
keep "$nodes_old" $((30 * factor))s || fail "deploy/backup: $(cat "$scratch/out")"
expect_kept '*.kth' new 2998 2999
expect_kept ".*.$cluster" new 2998 2999
passed 'the new backup does not replace backups with later names, and labels without a backup are deleted'
rm "$scratch"/kept/*.kth
touch "$scratch/kept/kathikon-20170101T000000Z.kth" # Release 0.3.0 wrote no labels.
add_backups 0123456789abcdef 2018 2019 2022
add_backups "$cluster" 2020 2021
keep "$nodes_old" $((30 * factor))s || fail "deploy/backup: $(cat "$scratch/out")"
expect_kept '*.kth' 2017 2018 2019 2021 2022 new
expect_kept '.*.0123456789abcdef' 2018 2019 2022
expect_text "$scratch/out" "keeping 4 backup(s) of other or unknown clusters in addition to 2 of cluster $cluster"
passed 'backups of other or unknown clusters are kept and reported'
rm "$scratch"/kept/*.kth # The next backup would have the same name within one second.
mkdir "$scratch/killed"
printf '#!/bin/sh\nkill -KILL $$\n' >"$scratch/killed/kathikond" && chmod +x "$scratch/killed/kathikond"
build=$scratch/killed:$build keep "$nodes_old" $((30 * factor))s && fail 'a backup succeeds without its verification'
expect_text "$scratch/out" 'probably for lack of memory'
expect_kept '*.damaged' new
quietly strace -y -e trace=write -E ASAN_OPTIONS=detect_leaks=0 "$kathikond" --verify "$scratch/backup"
grep -q 'oom_score_adj>, "1000", 4) *= 4' "$scratch/said" || fail "the verification keeps its OOM score: $(cat "$scratch/said")"
passed 'the OOM killer prefers the verification, whose death fails the backup'
deploy/backup "$scratch/kept" 2 bucket/path 2>"$scratch/out" && fail 'a local path is accepted as a remote'
expect_text "$scratch/out" "such as store:bucket/kathikon, not 'bucket/path'"
deploy/backup "$scratch/kept" 2 'store:bucket # offsite' 2>"$scratch/out" && fail 'a comment is accepted as part of a remote'
expect_text "$scratch/out" 'a comment cannot follow REMOTE'

# ---- A new cluster begins with it; the old one goes on ----
cluster_make fresh 3
for node in 1 2 3; do
  "$kathikond" --config "$scratch/fresh/$node.conf" --restore "$scratch/backup" >"$scratch/out" || fail "restore on $node"
  expect_text "$scratch/out" "members   $(sed -n 's/^members *= *//p' "$scratch/fresh/1.conf" | xargs)"
done
"$kathikond" --config "$scratch/fresh/1.conf" --restore "$scratch/backup" >"$scratch/out" 2>&1 && fail 'restored over data'
expect_text "$scratch/out" 'not empty'
cluster_start fresh 3
# shellcheck disable=SC2154
jobs=$("$kathikon" --nodes "$nodes_fresh" --json queues show bulk | jq .counts.available)
if [ "$jobs" -lt 400 ] || [ "$jobs" -gt 800 ]; then fail "$jobs jobs instead of the 400 and some"; fi
job=$("$kathikon" --nodes "$nodes_fresh" --json show "$(cat "$scratch/held")")
[ "$(jq -r .state <<<"$job")" = available ] || fail "the job of the old cluster's worker: $job"
is_held || fail 'the old cluster has lost its lease'
kill "$worker"
ids=$(for nodes in "$nodes_old" "$nodes_fresh"; do grep -ho 'cluster=[0-9a-f]*' "$scratch"/{old,fresh}/1.log; done | sort -u | wc -l)
[ "$ids" = 2 ] || fail 'the new cluster has the id of the old one'
passed 'a new cluster of three begins with the backup, while the old one goes on'

# ---- Verifying whole data directories ----
stop_node fresh/1
"$kathikond" --verify "$scratch/fresh/1" >"$scratch/out" || fail 'verify a folder'
grep -vE '^(node|term|snapshot|log|state|intact)' "$scratch/out" && fail 'the report has an unexpected line'
expect_text "$scratch/out" intact
"$kathikond" --verify "$scratch/fresh/2" >"$scratch/out" 2>&1 && fail 'a folder in use was read'
expect_text "$scratch/out" 'in use'
snapshot=$(ls "$scratch"/fresh/1/snapshot-*)
old=$(dd if="$snapshot" bs=1 skip=5000 count=1 status=none | od -An -tu1)
# shellcheck disable=SC2059 # the byte with one bit turned
printf "\\x$(printf %x $((old ^ 1)))" | dd of="$snapshot" bs=1 seek=5000 conv=notrunc status=none
code=0
"$kathikond" --verify "$scratch/fresh/1" >"$scratch/out" 2>&1 || code=$?
[ "$code" = 73 ] || fail "exit code $code for a damaged folder"
expect_text "$scratch/out" 'snapshot-'
passed 'a data folder is read offline, and what is wrong is named'

# ---- A disk that hangs: the node answers, but its snapshot makes no progress ----
# A snapshot starts by removing the temporary file of an earlier one.
cat >"$scratch/hang.c" <<'END'
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int unlinkat(int folder, const char *name, int flags)
{
    while (strstr(name, "snapshot") != NULL && access(HANG, F_OK) == 0) usleep(10000);
    return (int)syscall(SYS_unlinkat, folder, name, flags);
}
END
cc -D_GNU_SOURCE -DHANG="\"$scratch/hang\"" -shared -fPIC "$scratch/hang.c" -o "$scratch/hang.so" || fail 'cannot build hang.so'
cluster_make slow 1
LD_PRELOAD=$scratch/hang.so ASAN_OPTIONS=verify_asan_link_order=0 start_node slow/1
# shellcheck disable=SC2154
export KATHIKON_NODES=$nodes_slow
within 30 cluster_serves "$KATHIKON_NODES" || fail 'the node does not serve'
touch "$scratch/hang"
cp "$scratch/backup" "$scratch/earlier"
timeout_ms=$((500 * factor))
curl -s -m $((30 * factor)) -o "$scratch/problem" "http://127.0.0.1:$((${KATHIKON_NODES#*:} + 80))/v1/cluster/backup?timeout_ms=$timeout_ms" &
http=$!
code=0
timeout $((30 * factor)) "$kathikon" --yes --timeout "${timeout_ms}ms" cluster backup "$scratch/backup" >"$scratch/out" 2>&1 || code=$?
[ "$code" = 4 ] || fail "exit code $code for a stalled backup: $(cat "$scratch/out")"
expect_text "$scratch/out" 'no progress'
cmp -s "$scratch/backup" "$scratch/earlier" || fail 'a stalled backup replaced the earlier file'
[ ! -e "$scratch/backup.part" ] || fail 'a stalled backup left a partial file'
wait "$http" || fail 'GET /v1/cluster/backup ignores timeout_ms'
expect_text "$scratch/problem" 'no progress'
# With one listed node, the command connects only after it has created the partial file.
has_connected() {
  [ -e "$scratch/backup.part" ] && [ -n "$(find "/proc/$1/fd" -lname 'socket:*' ! -name '[012]')" ]
}
for signal in TERM INT HUP; do
  # A background job of a script ignores SIGINT unless it is reset.
  env --default-signal "$kathikon" --yes --timeout 1h cluster backup "$scratch/backup" &
  stopped=$!
  within 30 has_connected "$stopped" || fail 'the backup does not start'
  kill -"$signal" "$stopped"
  code=0
  wait "$stopped" 2>/dev/null || code=$?
  [ "$(kill -l "$code")" = "$signal" ] || fail "exit code $code after SIG$signal"
  [ ! -e "$scratch/backup.part" ] || fail "SIG$signal left a partial file"
  cmp -s "$scratch/backup" "$scratch/earlier" || fail "SIG$signal changed the earlier file"
done
# As process 1 of a container, it gets no default action from the kernel.
unshare --user --map-root-user --pid --fork --kill-child "$kathikon" --yes --timeout 1h cluster backup "$scratch/backup" &
container=$!
within 30 test -e "$scratch/backup.part" || fail 'the backup does not start in a container'
stopped=$(pgrep -P "$container")
within 30 has_connected "$stopped" || fail 'the backup does not connect in a container'
kill "$stopped"
within 30 test ! -e "/proc/$stopped" || fail 'process 1 continues after SIGTERM'
wait "$container" && fail 'the interrupted backup reports success'
rm "$scratch/hang"
"$kathikon" --yes cluster backup "$scratch/backup" >"$scratch/out" 2>&1 || fail "the disk works again: $(cat "$scratch/out")"
passed 'a backup without progress ends at its timeout or at a signal, and leaves no partial file'

stalled_output() { # MESSAGE
  unless_hung "$kathikon" --timeout "${factor}s" cluster backup "$scratch/blocked" 2>"$scratch/out"
  [ $? -eq 4 ] || fail "a backup to a stalled pipe: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$1"
}
mkfifo "$scratch/blocked"
stalled_output 'no program opened this pipe'
exec {reader}<>"$scratch/blocked"
dd if=/dev/zero of="$scratch/blocked" bs=4096 oflag=nonblock 2>/dev/null # fills the pipe
stalled_output 'the program reading the output has stalled'
exec {reader}<&-
passed 'a backup ends at its timeout if its output stalls'

"$kathikon" cluster backup - >"$scratch/mixed" 2>&1 && fail 'messages were written into a backup'
expect_text "$scratch/mixed" 'stderr goes to the same stream as the backup'
"$kathikon" cluster backup - >/dev/null 2>&1 || fail 'a backup to /dev/null'
passed 'a backup is rejected if stderr leads into it'
