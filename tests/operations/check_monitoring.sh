#!/usr/bin/env bash
# Runs the Grafana dashboard's queries and the alert rules in a real Prometheus that scrapes two working clusters.
# shellcheck source=tests/operations/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# shellcheck source=tests/operations/monitored.sh
. "$root/tests/operations/monitored.sh"
dashboard=$root/deploy/monitoring/grafana.json

main() { kathikon "$@"; }
second() { "$kathikon" --nodes 127.0.0.1:7500 --timeout $((30 * factor))s "$@"; }
for cli in main second; do
  for _ in 1 2 3; do $cli enqueue send --queue "$cli" >/dev/null || fail 'cannot enqueue a job'; done
  for command in true false; do $cli work --queue "$cli" --max-jobs 1 --exec "$command" 2>out || fail "$(cat out)"; done
  $cli cluster backup "$cli.kth" >out || fail "$(cat out)"
done
# A percentile needs a run between two scrapes.
within 60 returns 'count(count by (kathikon_cluster) (kathikon_task_run_seconds_count))' 2 || fail 'a cluster has no task metrics'
for cli in main second; do
  $cli enqueue send --queue "$cli" >/dev/null || fail 'cannot enqueue a job'
  $cli work --queue "$cli" --max-jobs 1 --exec true 2>out || fail "$(cat out)"
done

# has_data EXPRESSION OTHER: succeeds if the query returns numbers, and no series of the other cluster.
has_data() {
  query "$1" | jq -e --arg other "$2" 'length > 0 and all(.value[1] | test("^-?[0-9]")) and all(.[].metric[]; test($other) | not)' >/dev/null
}
# check_panels CLUSTER OTHER EXCEPT: checks the queries of all panels whose titles do not match EXCEPT.
check_panels() {
  local expression count=0
  while IFS= read -r expression; do
    within 60 has_data "$expression" "$2" || fail "$expression returns $(query "$expression")"
    count=$((count + 1))
  done < <(jq -r --arg cluster "$1" --arg except "$3" '.panels[] | select(.title | test($except) | not) | .targets[]?.expr |
    gsub("[$]cluster"; $cluster) | gsub("[$]queue"; ".*") | gsub("[$]__rate_interval"; "1h")' "$dashboard")
  [ "$count" -gt 20 ] || fail "the dashboard has only $count queries"
  passed "$count queries return data for the cluster '$1'"
}
check_panels jobs/kathikon '^second$|:7580$' '^$'
# The unlabeled cluster has neither TLS nor followers.
check_panels '' '^main$|/|:2....$' 'Certificate expiry|Replication lag'

# variable NAME: prints the values that Grafana offers for a variable of the form label_values(SELECTOR, LABEL).
variable() {
  [[ $(jq -r --arg name "$1" '.templating.list[] | select(.name == $name).query' "$dashboard") =~ ^label_values\((.*),\ (.*)\)$ ]] &&
    curl -sfG "http://127.0.0.1:9090/api/v1/label/${BASH_REMATCH[2]}/values" \
      --data-urlencode "match[]=${BASH_REMATCH[1]//\$cluster/jobs/kathikon}" | jq -r '.data | join(" ")'
}
[ "$(variable cluster), $(variable queue)" = 'jobs/kathikon, main' ] || fail "the variables: $(variable cluster), $(variable queue)"
jq -r '.panels[].targets[]?.expr' "$dashboard" | grep -P '\b(kathikon|process)_(?!cluster=)\w+\b(?!\{kathikon_cluster="[$]cluster")' &&
  fail 'these queries have a metric that ignores the selected cluster'
passed 'the variables list the clusters and the queues, and every metric is limited to the selected cluster'

no_leader='ALERTS{alertname="KathikonNoLeader"}'
within 60 returns "$no_leader" '' || fail "a working cluster has an alert: $(query "$no_leader")"
stop_main
within 60 returns "count($no_leader) and on () ALERTS{alertname='KathikonNoLeader', alertstate='firing', kathikon_cluster='jobs/kathikon'}" 1 ||
  fail "the alerts for the stopped cluster are $(query "$no_leader")"
curl -sf http://127.0.0.1:9090/api/v1/rules | jq -e '.data.groups[0].rules | all(.health == "ok")' >/dev/null ||
  fail "Prometheus cannot evaluate a rule: $(tail prometheus.log)"
passed 'Prometheus evaluates all rules, and reports the outage of one cluster while the other has a leader'
