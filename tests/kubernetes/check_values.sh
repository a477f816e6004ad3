#!/usr/bin/env bash
# Has a real API server accept the chart with several sets of values, and the plain manifests. Checks that wrong values are rejected.
# shellcheck source=tests/kubernetes/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# The API server warns about a workload whose pods would violate this standard, and kubectl treats the warning as an error.
quietly kubectl create namespace jobs
quietly kubectl label namespace jobs pod-security.kubernetes.io/warn=restricted
quietly kubectl config set-context --current --namespace jobs
accepts() { # FILE
  quietly kubectl apply --dry-run=server --validate=strict --warnings-as-errors -f "$1"
}

for values in "$here"/values/*.yaml; do
  name=$(basename "$values" .yaml)
  quietly helm lint --strict "$chart" --values "$values"
  helm template "$name" "$chart" --values "$values" >"$name.yaml" || fail "cannot render $values"
  accepts "$name.yaml"
  quietly helm install "$name" "$chart" --values "$values"
  passed "the API server accepts the values '$name'"
done
quietly helm install "kathikon-$(printf %036d 0)" "$chart" --values "$here/values/everything.yaml"
passed 'the longest release name works, next to the other releases'

quietly helm package "$root/deploy/helm/kathikon" --version 99.0.0 --app-version 99.0.0
token_of() { kubectl get secret "$1" --output 'go-template={{.data.token | base64decode}}'; }
before=$(token_of defaults-kathikon-admin)
[[ $before =~ ^kth_[0-9a-f]{64}$ && $before != "$(token_of plain-kathikon-admin)" ]] || fail "the generated token is '$before'"
for values in "$here"/values/*.yaml; do quietly helm upgrade "$(basename "$values" .yaml)" kathikon-99.0.0.tgz --values "$values"; done
[ "$(token_of defaults-kathikon-admin)" = "$before" ] || fail "an upgrade changed the administrator's token"
helm template defaults "$chart" --show-only templates/tokens.yaml | kubectl apply -f - >out 2>&1 && fail 'a new rendering replaced the token'
expect_text out immutable
passed 'an upgrade changes no immutable field and no token'

for change in defaults=false plain=true; do
  helm upgrade "${change%=*}" "$chart" --set "tls.enabled=${change#*=}" >out 2>&1 && fail "an upgrade changed tls.enabled: $change"
  expect_text out 'tls.enabled cannot change'
done
passed 'an upgrade cannot enable or disable TLS'

kubectl get prometheusrule everything-kathikon --output json | jq -S .spec >rules
/usr/bin/python3 -c 'import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)' <"$root/deploy/monitoring/alerts.yaml" |
  jq -S . | diff - rules || fail 'the PrometheusRule differs from alerts.yaml'
kubectl get configmap everything-kathikon-dashboard --output json | jq -S '.data[] | fromjson' |
  diff - <(jq -S . "$root/deploy/monitoring/grafana.json") || fail 'the dashboard differs from grafana.json'
passed 'the alert rules and the dashboard are those of deploy/monitoring'

for setting in 'STATE_MAX, value: "3G"' 'MEMORY_MAX, value: "1024M"' 'CONNECTIONS_MAX, value: "1000000"' 'IO_URING, value: "false"' \
  'AUTO_REJOIN, value: "true"'; do
  expect_text everything.yaml "KATHIKON_$setting"
done
expect_text defaults.yaml 'KATHIKON_STATE_MAX, value: "1024M"'
passed 'the settings reach the nodes, and state_max follows the memory limit'

helm template held "$chart" --set settings.hold_level=10 >held.yaml || fail 'cannot render a hold'
expect_text held.yaml 'KATHIKON_HOLD_LEVEL, value: "10"'
helm template held "$chart" --set settings.hold_level=9 >/dev/null 2>&1 && fail 'the chart accepts a hold below the floor'
helm template held "$chart" --set settings.hold_level=null >released.yaml || fail 'cannot render a released hold'
! contains released.yaml KATHIKON_HOLD_LEVEL || fail 'null does not release the hold'
passed 'a hold reaches the nodes as a variable'

mesh_settings() { # HELM_OPTION...: prints the distinct injection settings of the nodes' and the jobs' pods.
  helm template mesh "$chart" --set backup.remote=store:backups "$@" | kubectl create --dry-run=client --output json -f - |
    jq -r '(.spec.jobTemplate // .).spec.template.metadata // empty |
      "\(.labels["sidecar.istio.io/inject"]) \(.annotations["linkerd.io/inject"])"' | sort -u
}
[ "$(mesh_settings)" = 'false disabled' ] || fail "the pods' mesh settings are $(mesh_settings)"
[ "$(mesh_settings --set tls.enabled=false)" = 'null null' ] || fail 'a pod without TLS leaves the mesh'
[ "$(mesh_settings --set-string 'podLabels.sidecar\.istio\.io/inject=true,podAnnotations.linkerd\.io/inject=enabled')" = 'true enabled' ] ||
  fail 'the values do not override the mesh settings'
passed 'the pods opt out of service meshes if they have TLS'

ports_of() { kubectl get service "$1-kathikon" --output json | jq -r '[.spec.ports[] | "\(.name):\(.port):\(.appProtocol)"] | join(" ")'; }
[ "$(ports_of defaults)" = 'client:7600:null peer:7700:null http:7680:https' ] || fail "the ports with TLS are $(ports_of defaults)"
[ "$(ports_of plain)" = 'client:7600:null peer:7700:null http:7680:null' ] || fail "the ports without TLS are $(ports_of plain)"
passed 'a service mesh does not read TLS as HTTP'

while IFS='|' read -r values message; do
  helm install wrong "$chart" --set "$values" >out 2>&1 && fail "Helm accepted $values"
  expect_text out "$message"
done <<'CASES'
replica=5|replica
replicas=4|replicas
tls.existingSecrets=mine|existingSecrets
settings.election_timout=2000|election_timout
settings.members=1=a:1|members
memory=2G|memory
memory=256Mi|a node needs at least 512Mi
settings.state_max=1025M|at most 1024M fits in 2Gi
settings.memory_max=1G|at most 512M fits in 2Gi
users.mailer.permissions={publish:mail}|permissions
users.admin.permissions={none}|admin
backup.remote=bucket/path|remote
networkPolicy.clients[0].podselector.matchLabels.a=b|podselector
tls.existingSecret=mine,tls.issuerRef.name=other|set only one
CASES
helm install "kathikon-$(printf %037d 0)" "$chart" >out 2>&1 && fail 'Helm accepted a name that is too long'
expect_text out 'choose another release name'
passed 'typos and values that conflict are rejected'

quietly kubectl label namespace jobs pod-security.kubernetes.io/warn-
for file in "$root"/deploy/kubernetes/*.yaml; do accepts "$file"; done
passed 'the API server accepts the manifests in deploy/kubernetes'
