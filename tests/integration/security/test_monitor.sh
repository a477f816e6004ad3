#!/usr/bin/env bash
# Tests the monitor permission: with the Helm chart's setup script, after a restart, and against jobs whose contents, group keys and errors
# must stay hidden.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

works() { # COMMAND...
  "$@" >out 2>err || fail "$*: $(cat out err)"
}
fails() { # TEXT COMMAND...
  "${@:2}" >out 2>&1 && fail "${*:2} succeeds: $(cat out)"
  expect_text out "$1"
}
expect_rights() { # USER PERMISSIONS
  works "$kathikon" --json users
  [ "$(jq -r --arg name "$1" '.. | select(.name? == $name).rights | join(" ")' out)" = "$2" ] || fail "$1 lacks '$2': $(cat out)"
}
http() { # USER PATH [CURL_ARGUMENT...]
  curl -sS --fail-with-body -H "Authorization: Bearer $(cat "$1")" "$url/$2" "${@:3}"
}
sqs_as() { # USER ACTION
  curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:sqs --user "$("$kathikon" --token-file "$1" token --access-key):$(cat "$1")" \
    -d "Action=$2&QueueUrl=$url/000000000000/pay" "$url/"
}
chart_grants() { # PERMISSION
  PATH=${kathikon%/*}:$PATH SERVICE_DOMAIN=test works sh setup.sh kathikon 0 'prometheus metrics'
  expect_rights prometheus "$1"
  works http prometheus metrics
}

sed "s|/etc/kathikon/users|.|; s|/etc/kathikon|.|" "$root/deploy/helm/kathikon/scripts/setup.sh" >setup.sh
"$kathikon" token >prometheus
start_node node --audit_log "$scratch/audit"
export KATHIKON_TIMEOUT=$((30 * factor))s
url=http://${node_http[node]}

works "$kathikon" user set anonymous cluster
chart_grants 'monitor:*'
within 30 grep -q 'user_set.*prometheus.*"ok"' audit || fail "the change is not audited: $(cat audit)"
[ "$(grep -c 'user_set.*prometheus' audit)" = 1 ] || fail "one change has several audit events: $(cat audit)"
works "$kathikon" user set prometheus 'inspect:*'
chart_grants 'inspect:*'
works "$kathikon" user set prometheus 'monitor:*'
chart_grants 'monitor:*'
passed 'the chart grants monitor to a new user, and keeps an existing permission'

works "$kathikon" user set team 'monitor:*' monitor,manage:shop && mv out team
works "$kathikon" user set admin cluster && mv out admin
works http admin v1/cluster/snapshot --json '{}'
stop_node node
start_node node
expect_rights team 'monitor:* monitor,manage:shop'
for path in users users/team whoami; do
  works http team "v1/$path"
  expect_text out '"monitor,manage:shop"'
done
passed 'a snapshot keeps the permission, and the CLI and the HTTP API list it'

for queue in pay shop; do
  job=$(jq -n --arg q $queue '{worker: "w", queue: $q, args: "secret-\($q)", group: "secret-\($q)", group_ordered: true}')
  for _ in 1 2; do works http admin v1/jobs --json "$job"; done
  works http admin v1/jobs/claim --json "{\"queues\": [\"$queue\"]}"
  works http admin v1/jobs/fail --json "$(jq --arg q $queue '{jobs: [.jobs[] | {id, token, reason: "secret-\($q)", retry_in_ms: 3600000}]}' out)"
done
has_errors() { http admin v1/history | jq -e '[.queues[], .workers[] | .error | values] | length == 3' >/dev/null; }
within 30 has_errors || fail 'the history has no errors'
for path in metrics v1/{'queues?whole=true',queues/pay,sessions,sessions/queues,tasks,cluster,cluster/usage,history,'history?queue=pay',causes}; do
  works http prometheus "$path"
  grep -e secret- -e '"job"' out && fail "$path reveals a job"
done
expect_text out 'A group is ordered'
for command in stats queues 'queues show pay' workers tasks 'cluster status' whoami; do
  # shellcheck disable=SC2086 # A command can have several words.
  works "$kathikon" --token-file prometheus $command
  grep secret- out && fail "$command reveals a job"
done
works sqs_as prometheus 'GetQueueAttributes&AttributeName.1=All'
expect_text out ApproximateNumberOfMessages
for action in ReceiveMessage 'SendMessage&MessageBody=x' PurgeQueue DeleteQueue; do fails AccessDenied sqs_as prometheus "$action"; done
passed 'monitor shows no contents, group keys or errors'

for path in history causes 'jobs?state=available' jobs/search 'jobs/errors?state=retryable'; do
  works http team "v1/$path"
  [ "$(grep -o 'secret-[a-z]*' out | sort -u)" = secret-shop ] || fail "$path: $(cat out)"
done
works http team v1/history
jq -e '.workers[0] | .failed == 2 and .error == null' out >/dev/null || fail "a task's error can come from any queue: $(cat out)"
fails 'requires the inspect permission' "$kathikon" --token-file team cluster dump
works "$kathikon" user set team none
works http admin v1/users/prometheus -X PUT --json '{"rights": []}'
passed 'a user who monitors all queues reads only the jobs that it may inspect'
