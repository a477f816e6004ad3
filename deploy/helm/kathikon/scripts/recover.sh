#!/bin/sh
# Performs an operator's recovery request before the node starts, so that no runbook needs a shell on a stopped node.
#
# The request is the optional ConfigMap NAME-recovery, which is not part of the Helm release. A rollback or a GitOps sync
# therefore cannot repeat it. Its key `id` is any unique string, and each volume performs a request only once. The key
# `pods` lists the names of the pods, separated by spaces. The key `action` is one of these:
#
#   inspect                 prints the cluster's id and how recent the node's data is, in sentences and as a line of JSON
#   force-new-cluster ID    makes the node a new single-node cluster
#   rejoin                  moves the node's data aside, so that the other nodes rebuild it
#   restore FILE            replaces the node's data with the backup FILE from BACKUP_REMOTE
#
# A request without `pods` is for setup.sh.
set -eu
request=/etc/kathikon/recovery
volume=${KATHIKON_DATA%/*}

die() {
  echo "recovery: $*" >&2
  exit 1
}

node() {
  sh "${0%/*}/node.sh" "$@"
}

# Builds the new data directory next to the old one, so that a failed download or a corrupt backup changes nothing.
restore() { # FILE
  [ -n "$BACKUP_REMOTE" ] || die "cannot restore '$1', because the chart's value backup.remote is not set"
  # This is the path that kathikon-backup uses. On SFTP, store:FILE is in the home directory, but store:/FILE is in the root.
  case $BACKUP_REMOTE in
  *: | */) backup=$BACKUP_REMOTE$1 ;;
  *) backup=$BACKUP_REMOTE/$1 ;;
  esac
  mkdir "$volume/restoring"
  rclone copyto "$backup" "$volume/restoring/backup.kth" || die "cannot download $backup"
  [ -f "$volume/restoring/backup.kth" ] || die "the backup $backup does not exist; request another file"
  if [ "${POD##*-}" -lt 3 ]; then
    node --data "$volume/restoring/node" --restore "$volume/restoring/backup.kth"
  else
    # This pod starts empty and is added later. It keeps its data if the first three pods cannot restore the backup.
    node --verify "$volume/restoring/backup.kth"
  fi
  [ ! -e "$KATHIKON_DATA" ] || mv -T "$KATHIKON_DATA" "$KATHIKON_DATA.before-$(date -u +%Y%m%dT%H%M%S.%NZ)"
  [ ! -e "$volume/restoring/node" ] || mv -T "$volume/restoring/node" "$KATHIKON_DATA"
  rm -r "$volume/restoring"
}

# The files of a failed restore can fill the volume, so they must go even if the operator has cancelled the request.
rm -rf "$volume/restoring"
[ -e "$request/pods" ] || exit 0
tr ' ' '\n' <"$request/pods" | grep -qxF "$POD" || exit 0
[ -s "$request/id" ] || die "the request has no key 'id'; create the ConfigMap again with a unique id, or delete it"
action='' argument=''
read -r action argument <"$request/action" || true # The value has no final newline.
performed="$(cat "$request/id") $action $argument"
if grep -qsxF -e "$performed" "$volume/recoveries"; then
  echo "recovery: skipping the request '$performed', because this volume has already performed it"
  exit 0
fi

# If kathikond rejects a forced recovery or a rejoin, it prints the reason and the node starts with its data. The request
# still counts as performed, because it must not take effect at some later restart. The script `recover` reads both messages.
case "$action ${argument:+ARGUMENT}" in
'inspect ') node --json --force-new-cluster ask 2>&1 || true ;; # A report exits with 64.
'force-new-cluster ARGUMENT') node --force-new-cluster "$argument" || echo 'recovery: the forced recovery was rejected' ;;
'rejoin ') node --rejoin || echo 'recovery: the rejoin was rejected' ;;
'restore ARGUMENT') restore "$argument" ;;
*) die "invalid action '$action${argument:+ $argument}': expected inspect, force-new-cluster ID, rejoin or restore FILE" ;;
esac
printf '%s\n' "$performed" >>"$volume/recoveries"
sync -f "$volume"
