#!/usr/bin/env bash
# Follows "Object storage" in docs/operations/backup.md against SeaweedFS, an S3-compatible server. The backup runs with the
# command line and the system call filter of kathikon-backup.service.
# shellcheck source=tests/operations/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
needs weed rclone
unit=$root/deploy/systemd/kathikon-backup.service
while IFS= read -r name; do unset "$name"; done < <(compgen -e RCLONE_)

blocks "$root/docs/operations/backup.md" .
sed -i 's|https://s3.example.org|http://127.0.0.1:8333|' backup.conf
set -a
# shellcheck source=/dev/null
. ./backup.conf
set +a
export KEEP=2 RCLONE_RETRIES=1 RCLONE_LOW_LEVEL_RETRIES=1

mkdir store local
jq -n '{identities: [["YOUR_KEY_ID", "Admin"], ["reader", "Read", "List"]] |
  map({name: .[0], credentials: [{accessKey: .[0], secretKey: "YOUR_SECRET_KEY"}], actions: .[1:]})}' >store/s3.json
# SeaweedFS has sockets with fixed names in /tmp, so two checks on one machine would reach each other's store.
# shellcheck disable=SC2016 # The inner shell expands $@.
background store.log unshare --mount sh -c 'mount --bind store /tmp && cd /tmp && exec "$@"' sh \
  weed server -dir . -ip 127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB 64 -volume.max 20 -volume.minFreeSpace 0 \
  -s3 -s3.config s3.json
create_bucket() {
  RCLONE_CONFIG_STORE_NO_CHECK_BUCKET=false rclone mkdir store:backups && echo notes | rclone rcat "$REMOTE/notes"
}
within 60 listens 8333 || fail "the store does not start: $(tail store.log)"
within 60 create_bucket 2>out || fail "the store does not work: $(tail out store.log)"

cluster_make original 3
cluster_start original 3
# shellcheck disable=SC2154 # cluster_make sets the variable
export KATHIKON_NODES=$nodes_original KATHIKON_TIMEOUT=$((30 * factor))s
for job in {1..200}; do
  printf '{"worker":"send","queue":"mail","args":{"text":"%s"}}\n' "$(noise $((job * 100)) "$job")"
done | kathikon enqueue --jsonl - >/dev/null || fail 'cannot enqueue the jobs'
kathikon enqueue remind --in 30d >/dev/null || fail 'cannot schedule a job'
kathikon queues pause mail >/dev/null || fail 'cannot pause the queue'
cluster=$(kathikon --json cluster backup first.kth | jq -r .cluster)
for name in kathikon-{2020,2021,2022}0101T000000Z.kth other/kathikon-20190101T000000Z.kth; do
  echo old | rclone rcat "$REMOTE/$name"
  echo "$cluster" | rclone rcat "$REMOTE/${name/kathikon-/.kathikon-}.$cluster"
done

# back_up [VARIABLE=VALUE...]: runs the unit's command. Its local directory starts empty, as an emptyDir volume does.
back_up() {
  local command
  command=$(sed -n "s|^ExecStart=/usr/local/bin/kathikon-backup /var/lib/kathikon-backups|$root/deploy/backup local|p" "$unit")
  rm -f local/* local/.kathikon-*
  env "$@" /usr/bin/python3 "$root/tests/integration/packaging/syscall_filter.py" "$unit" /bin/sh -c "$command" >out 2>&1
}
stored() {
  rclone lsf -R --files-only "$REMOTE" --exclude '.*' | sort | xargs
}
# fails_with TEXT VARIABLE=VALUE...: the backup fails with this message, and the store still has the same objects.
fails_with() {
  local before
  before=$(stored)
  back_up "${@:2}" && fail "the backup succeeded with ${*:2}"
  expect_text out "$1"
  [ "$(stored)" = "$before" ] || fail "a failed backup changed the store from $before to $(stored)"
}
# replace PROGRAM DIRECTORY COMMANDS: creates a wrapper that runs the program, and then the commands.
replace() {
  mkdir "$2"
  printf '#!/bin/sh\nreal=%s\n"%sreal" "%s@" || exit\n%s\n' "$(command -v "$1")" '$' '$' "$3" >"$2/$1"
  chmod +x "$2/$1"
}

fails_with 'cannot upload' RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY=wrong
fails_with 'cannot upload' RCLONE_CONFIG_STORE_ACCESS_KEY_ID=reader
fails_with 'cannot upload' RCLONE_CONFIG_STORE_ENDPOINT=http://127.0.0.1:8334
kathikond_alone() { env -i "$kathikond" "$@"; }
kathikond_alone --verify local/*.kth >/dev/null || fail 'a failed upload left no local backup'
passed 'a failed upload fails the run, deletes nothing from the store, and leaves the local backup'

# shellcheck disable=SC2016 # the wrappers expand the variables
{
  replace kathikon damages_download 'for file; do :; done; printf damaged | dd of="$file" bs=1 seek=5000 conv=notrunc'
  replace rclone damages_upload '[ "$1" != copyto ] || head -c 5000 "$2" | "$real" rcat "$3"'
}
fails_with 'damaged' PATH="$scratch/damages_download:$PATH"
fails_with 'differs from the verified backup' PATH="$scratch/damages_upload:$PATH"
passed 'a backup that is damaged before or after the upload does not replace an older backup'

back_up || fail "the backup failed: $(cat out)"
new=$(basename local/*.kth)
[ "$(stored)" = "kathikon-20220101T000000Z.kth $new notes other/kathikon-20190101T000000Z.kth" ] || fail "stored: $(stored)"
passed 'the store keeps the newest backups, and all other objects'

# A restored cluster has a new id, so the dumps are compared without the id.
dump() { kathikon --nodes "$1" cluster dump | jq -c 'del(.cluster)'; }
dump "$nodes_original" >original.jsonl || fail 'cannot dump the original cluster'
for node in 1 2 3; do stop_node "original/$node"; done
rm -r original
cluster_make empty 1
cluster_start empty 1
for _ in 1 2 3; do
  sleep 1 # The names of backups have a resolution of one second.
  # shellcheck disable=SC2154 # cluster_make sets the variable
  back_up KATHIKON_NODES="$nodes_empty" || fail "the backup of the empty cluster failed: $(cat out)"
done
[[ $(stored) == "kathikon-20220101T000000Z.kth $new kathikon-"*" notes "* && $(stored | wc -w) = 6 ]] || fail "stored: $(stored)"
expect_text out "$REMOTE/: keeping 2 backup(s) of other or unknown clusters"
passed 'a cluster that comes back empty rotates only its own backups'

rm -r local
sed -i "s/^cluster=.*/cluster=$cluster/" run.sh
bash -e run.sh >out || fail "the manual's commands did not download the backup"
[ "$(grep -c '^\.kathikon-' out)" = 4 ] || fail "the manual's commands do not list one label for each backup: $(cat out)"
cluster_make restored 3
for node in 1 2 3; do
  kathikond_alone --config "restored/$node.conf" --restore backup.kth >out 2>&1 || fail "the restore failed: $(cat out)"
done
unset KATHIKON_NODES KATHIKON_TIMEOUT
cluster_start restored 3
# shellcheck disable=SC2154 # cluster_make sets the variable
dump "$nodes_restored" >restored.jsonl || fail 'cannot dump the restored cluster'
[ "$(grep -c '"worker":' original.jsonl)" = 201 ] || fail 'the dump does not contain the 201 jobs'
cmp original.jsonl restored.jsonl || fail 'the restored cluster differs from the original'
passed 'a cluster that is restored from the store has the same jobs and queues as the original'

# The Helm chart's restore script runs here as the fifth pod, which only verifies the backup. For a local remote, as for SFTP,
# here:FILE and here:/FILE are different files.
mkdir request volume
cp -r "$root/deploy/helm/kathikon/scripts" .
sed -i 's|^request=.*|request=request|' scripts/recover.sh
echo 'restore backup.kth' >request/action
echo kathikon-4 >request/pods
for place in here: "here:$scratch" "here:$scratch/"; do
  echo "$place" >request/id
  RCLONE_CONFIG_HERE_TYPE=local BACKUP_REMOTE=$place POD=kathikon-4 POD_IP=127.0.0.1 SERVICE_DOMAIN=kathikon KATHIKON_INSECURE=yes \
    KATHIKON_DATA=$scratch/volume/node sh scripts/recover.sh >out 2>&1 || fail "a pod cannot restore from $place: $(cat out)"
  expect_text out intact
done
passed "the chart's restore script finds a backup whose remote has no path, or a path with a final slash"

rm backup.kth
rclone deletefile "$REMOTE/$new" || fail "cannot delete $new"
bash -e run.sh >out 2>&1 && fail "the manual's commands report success for a label whose backup is missing"
passed "the manual's commands fail if the backup is missing"

generate=$(grep -o 'openssl rand .* rclone obscure -' "$root/docs/operations/backup.md") || fail 'the manual generates no password'
sed "s/YOUR_PASSWORD/$(sh -c "$generate")/" encrypted.conf >>backup.conf
set -a
# shellcheck source=/dev/null
. ./backup.conf
set +a
marker=$(openssl rand -hex 16)
kathikon --nodes "$nodes_restored" enqueue pay --args "\"$marker\"" >/dev/null || fail 'cannot enqueue the marker'
mkdir local
for _ in 1 2 3; do
  sleep 1
  back_up KATHIKON_NODES="$nodes_restored" || fail "the encrypted backup failed: $(cat out)"
done
[ "$(stored | wc -w)" = 2 ] || fail "stored: $(stored)"
grep -q "$marker" local/*.kth || fail 'the marker is not readable in an unencrypted backup'
rclone copy "$RCLONE_CONFIG_ENCRYPTED_REMOTE" objects || fail 'cannot download the encrypted objects'
[ "$(find objects -type f | wc -l)" = 4 ] || fail "expected two backups and their labels: $(ls -A objects)"
grep -r "$marker" objects && fail "the store can read a job's arguments"
passed 'a crypt remote encrypts the uploads, and keeps the newest backups'

dump "$nodes_restored" >original.jsonl || fail 'cannot dump the cluster'
mkdir machine
cp backup.conf machine
sed "s/^cluster=.*/cluster=$(cat local/.kathikon-*)/" run.sh >machine/run.sh
for node in 1 2 3; do stop_node "restored/$node"; done
rm -r restored local objects
# download [VARIABLE=VALUE]: follows the manual on a new machine, which has only a copy of backup.conf.
download() {
  env -i -C machine PATH="$PATH" HOME="$scratch/machine" bash -ec "set -a; . ./backup.conf; ${1:-:}; . ./run.sh" >out 2>&1
}
download "RCLONE_CONFIG_ENCRYPTED_PASSWORD=$(sh -c "$generate")" && fail 'a wrong password downloads the backup'
expect_text out 'no backup found'
download || fail "cannot download the encrypted backup: $(cat out)"
[ "$(stat -c %a machine/backup.kth)" = 600 ] || fail 'other users can read the decrypted backup'
cluster_make machine 1
kathikond_alone --config machine/1.conf --restore machine/backup.kth >out 2>&1 || fail "the restore failed: $(cat out)"
cluster_start machine 1
dump "${nodes_machine:?}" | cmp - original.jsonl || fail 'the decrypted cluster differs from the original'
passed 'a new machine restores an encrypted backup, but only with the password'
