# A cluster like the Helm chart's, with three nodes, TLS and users, and a Prometheus that scrapes it. Source this file after
# common.sh. The CLI then acts as the administrator. A second cluster, one node on port 7500, is scraped without a cluster label.
# shellcheck shell=bash
needs prometheus
make_certs=$root/deploy/tls/make-certs
"$make_certs" certs ca >/dev/null || fail 'cannot create the CA'
(umask 077 && kathikon token >admin.token)
cluster_make main 3 "tls_ca = $scratch/certs/ca.crt" 'http_tls = yes' "first_admin = $scratch/admin.token"
for node in 1 2 3; do
  "$make_certs" certs node "$node" 127.0.0.1 >/dev/null 2>&1 || fail 'cannot create a certificate'
  printf '%s\n' "tls_cert = $scratch/certs/node-$node.crt" "tls_key = $scratch/certs/node-$node.key" >>"main/$node.conf"
done
# shellcheck disable=SC2154 # cluster_make sets the variable
main_http=$(jq -cn --arg nodes "$nodes_main" '$nodes | [scan(":(\\d+)")[0] | "127.0.0.1:\(tonumber + 80)"]')

# The variables are not exported, because the nodes would read them as settings.
kathikon() {
  KATHIKON_NODES=$nodes_main KATHIKON_TLS_CA=$scratch/certs/ca.crt KATHIKON_TOKEN_FILE=$scratch/admin.token \
    KATHIKON_TIMEOUT=$((30 * factor))s "$kathikon" "$@"
}

start_main() {
  for node in 1 2 3; do start_node "main/$node"; done
  kathikon cluster wait >/dev/null || fail "the cluster does not serve: $(tail -qn 3 main/*.log)"
}

stop_main() {
  for node in 1 2 3; do stop_node "main/$node"; done
}

# query EXPRESSION: prints the result of an instant query as JSON.
query() {
  curl -sf --max-time $((30 * factor)) http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | jq -c .data.result
}

# returns EXPRESSION VALUES: succeeds if the query returns exactly these values, separated by spaces.
returns() {
  local result
  result=$(query "$1") && [ "$(jq -r 'map(.value[1]) | join(" ")' <<<"$result")" = "$2" ]
}

start_main
kathikon user set prometheus 'monitor:*' >prometheus.token 2>out || fail "$(cat out)"
start_node other --listen_client 127.0.0.1:7500
unset KATHIKON_NODES
cat >prometheus.yml <<YAML
global: {scrape_interval: 1s, evaluation_interval: 2s}
rule_files: [$root/deploy/monitoring/alerts.yaml]
scrape_configs:
  - job_name: secured
    scheme: https
    tls_config: {ca_file: certs/ca.crt}
    authorization: {credentials_file: prometheus.token}
    static_configs: [{targets: $main_http, labels: {job: kathikon, kathikon_cluster: jobs/kathikon}}]
  - job_name: kathikon
    static_configs: [{targets: ["127.0.0.1:7580"]}]
YAML
background prometheus.log prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address 127.0.0.1:9090
within 60 returns 'sum(up{job="kathikon"})' 4 || fail "Prometheus does not scrape the nodes: $(query up) $(tail -n 3 prometheus.log)"
