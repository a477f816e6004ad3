#!/bin/sh
# Makes the cluster's members and users match the chart's values. A job runs this script after each installation and upgrade.
#
#   setup.sh NAME REPLICAS ['USER PERMISSION...']...      NAME is the name of the StatefulSet
#
# Membership changes here instead of in a preStop hook, because a pod cannot tell a scale-down from a restart.
#
# Only a new user gets the access token from its secret, because a cluster does not remember the tokens that were revoked before
# feature level 10. After a restore, the recovery request `register-tokens` registers the tokens of the existing users too.
set -euf
name=$1 replicas=$2
shift 2

address() { # NODE
  echo "$name-$(($1 - 1)).$SERVICE_DOMAIN:7700"
}

is_member() { # NODE
  case $status in
  *"\"$(address "$1")\""*) return 0 ;;
  *) return 1 ;;
  esac
}

needs_token() { # NAME
  case $users in
  *"\"name\":\"$1\""*) grep -qsx register-tokens /etc/kathikon/recovery/action ;;
  *) return 0 ;;
  esac
}

# Prints the permission that replaces `metrics`, the placeholder of the ServiceMonitor's user. A user that already has `inspect`
# keeps it, because other programs may share its access token.
metrics_permission() {
  case $users in
  *'"name":"prometheus","rights":["inspect:*"'*) echo 'inspect:*' ;;
  *) echo 'monitor:*' ;;
  esac
}

set_user() { # NAME PERMISSION...
  token=/etc/kathikon/users/$1
  if needs_token "$1"; then
    if output=$(kathikon user set "$@" --token-from "$token" 2>&1); then
      printf '%s\n' "$output"
      return
    fi
    printf '%s\n' "$output" >&2
    case $output in
    *'the access token was revoked'*) ;;
    *) return 1 ;;
    esac
  fi
  kathikon user set "$@" --no-token
  kathikon --token-file "$token" whoami >/dev/null ||
    echo "setup: the access token in the secret of the user '$1' does not work; to replace it, see docs/operations/kubernetes.md" >&2
}

# This query waits until the cluster has a leader, and checks the administrator's token.
users=$(kathikon --json users)
status=$(kathikon --json cluster status)

for node in 5 4; do
  if [ "$node" -gt "$replicas" ] && is_member "$node"; then kathikon --yes cluster remove "$node"; fi
done
for user; do
  if [ "$user" = 'prometheus metrics' ]; then user="prometheus $(metrics_permission)"; fi
  # shellcheck disable=SC2086 # The words are the user's name and permissions.
  set_user $user
done
for node in $(seq "$replicas"); do
  is_member "$node" || kathikon cluster add "$node" "$(address "$node")"
done
