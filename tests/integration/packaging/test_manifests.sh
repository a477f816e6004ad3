#!/usr/bin/env bash
# Tests that the container and Kubernetes manifests are valid YAML and use only settings and values that kathikond accepts.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

manifests=(deploy/container/compose.yaml deploy/kubernetes/kathikon.yaml)
for file in "${manifests[@]}"; do
  /usr/bin/python3 -c 'import sys, yaml; list(yaml.safe_load_all(open(sys.argv[1])))' "$file" 2>"$scratch/err" || fail "$file: $(tail -n 1 "$scratch/err")"
done
passed 'the manifests are YAML'

# Each KATHIKON_X is a setting of kathikond.conf(5).
while IFS= read -r name; do
  key=${name#KATHIKON_}
  grep -qx ".It Ic ${key,,}" node/man/kathikond.conf.5 || fail "$name is no setting of kathikond"
done < <(cat "${manifests[@]}" deploy/container/Containerfile | grep -oE 'KATHIKON_[A-Z_]+' | sort -u)
passed 'they name settings that there are'

# The image is of the release that its packages were made on.
while read -r system release base; do
  printf 'ID=%s\nVERSION_CODENAME=%s\n' "$system" "$release" >"$scratch/os-release"
  deploy/container/fit "$scratch/os-release" | matches -x "ARG DEBIAN=$base" || fail "packages from $release do not get a $base image"
done <<<$'debian bookworm bookworm\ndebian trixie trixie\nubuntu noble trixie'
passed 'the image fits its packages'

if [ -e .git ]; then
  wrong=$(
    git ls-files | grep -iE '[<>:"\\|?*]|[. ](/|$)|(^|/)(con|prn|aux|nul|com[0-9]|lpt[0-9])([./]|$)|.{160}'
    git ls-tree -rt --name-only HEAD | sort -f | uniq -di
    git ls-files --eol | grep -v 'eol=lf\|attr/-text'
    git ls-files -s -- . ':!deploy/helm' | grep ^120000
  )
  [ -z "$wrong" ] || fail "a checkout on Windows or macOS would lose or change these files: $wrong"
  passed 'the names, line endings and links of the sources survive a checkout on Windows or macOS'
fi

# The environment of each node, as a manifest gives it, is taken by --check-config.
cat >"$scratch/environments.py" <<'PYTHON'
import sys, yaml
compose = yaml.safe_load(open(sys.argv[1]).read().replace('${KATHIKON_HOLD_LEVEL:-}', '""'))
for name, service in sorted(compose['services'].items()):
    print(' '.join("'%s=%s'" % pair for pair in sorted(service['environment'].items())))
documents = {d['kind']: d for d in yaml.safe_load_all(open(sys.argv[2]))}
assert sorted(documents) == ['NetworkPolicy', 'PodDisruptionBudget', 'Service', 'StatefulSet'], sorted(documents)
nodes = documents['StatefulSet']
spec = nodes['spec']
container = spec['template']['spec']['containers'][0]
labels = spec['template']['metadata']['labels']
assert spec['selector']['matchLabels'] == labels == documents['Service']['spec']['selector']
assert labels == documents['PodDisruptionBudget']['spec']['selector']['matchLabels']
assert spec['serviceName'] == documents['Service']['metadata']['name']
assert documents['Service']['spec']['clusterIP'] == 'None' and documents['Service']['spec']['publishNotReadyAddresses']
ports = {p['name']: p['containerPort'] for p in container['ports']}
assert ports == {p['name']: p['port'] for p in documents['Service']['spec']['ports']}
for probe, path in {'startup': '/healthz', 'liveness': '/healthz', 'readiness': '/readyz'}.items():
    assert container[probe + 'Probe']['httpGet'] == {'path': path, 'port': 'http'}, probe
environment = {e['name']: e['value'] for e in container['env']}
for name, setting in {'client': 'CLIENT', 'peer': 'PEER', 'http': 'HTTP'}.items():
    assert environment['KATHIKON_LISTEN_' + setting] == '0.0.0.0:%d' % ports[name]
members = dict(m.split('=') for m in environment['KATHIKON_MEMBERS'].split())
assert len(members) == spec['replicas']
for i in range(spec['replicas']):
    host = '%s-%d.%s' % (nodes['metadata']['name'], i, spec['serviceName'])
    assert members[str(i + 1)] == '%s:%d' % (host, ports['peer']), members
    more = {'KATHIKON_NODE_ID': i + 1, 'KATHIKON_ADVERTISE_CLIENT': '%s:%d' % (host, ports['client'])}
    print(' '.join("'%s=%s'" % pair for pair in sorted(list(environment.items()) + list(more.items()))))
print(container['args'][0], file=open(sys.argv[3], 'w'))
PYTHON
/usr/bin/python3 "$scratch/environments.py" "${manifests[@]}" "$scratch/command" >"$scratch/environments" 2>"$scratch/err" || fail "$(tail -n 2 "$scratch/err")"
[ "$(wc -l <"$scratch/environments")" -eq 6 ] || fail 'there are not three nodes in each manifest'
while IFS= read -r line; do
  eval "environment=($line)"
  # shellcheck disable=SC2154 # the eval sets it
  env "${environment[@]}" "$kathikond" --check-config >"$scratch/out" 2>&1 || fail "$line: $(cat "$scratch/out")"
done <"$scratch/environments"
passed 'their settings are taken'

# What a pod runs, as the first founder and as one that came later.
sed -i "s|exec /usr/sbin/kathikond|exec '$kathikond' --check-config|" "$scratch/command"
eval "environment=($(tail -n 1 "$scratch/environments"))"
settings_of() { # HOSTNAME
  env "${environment[@]}" "HOSTNAME=$1" sh "$scratch/command" 2>&1
}
settings_of kathikon-0 >"$scratch/out" || fail "the first pod: $(cat "$scratch/out")"
grep -q '^node_id = 1' "$scratch/out" || fail "the first pod is $(grep node_id "$scratch/out")"
settings_of kathikon-3 >"$scratch/out" || fail "the fourth pod: $(cat "$scratch/out")"
grep -q '^join = yes' "$scratch/out" || fail 'the fourth pod does not join'
expect_text "$scratch/out" 'auto_rejoin = yes'
passed 'pods beyond the founders join'

# The job that takes backups reaches every node: by its addresses, and through the network policy.
cat >"$scratch/backup.py" <<'PYTHON'
import sys, yaml
cluster, backup = ({d['kind']: d for d in yaml.safe_load_all(open(path))} for path in sys.argv[1:])
nodes = cluster['StatefulSet']
pod = backup['CronJob']['spec']['jobTemplate']['spec']['template']
container = pod['spec']['containers'][0]
assert backup['CronJob']['spec']['jobTemplate']['spec']['activeDeadlineSeconds'] < 86400
assert container['image'] == nodes['spec']['template']['spec']['containers'][0]['image']
assert container['command'][:2] == ['kathikon-backup', container['volumeMounts'][0]['mountPath']]
assert pod['spec']['volumes'][0]['persistentVolumeClaim']['claimName'] == backup['PersistentVolumeClaim']['metadata']['name']
assert pod['spec']['securityContext'] == nodes['spec']['template']['spec']['securityContext']
hosts = ['%s-%d.%s:7600' % (nodes['metadata']['name'], i, nodes['spec']['serviceName']) for i in range(nodes['spec']['replicas'])]
assert container['env'] == [{'name': 'KATHIKON_NODES', 'value': ','.join(hosts)}], container['env']
allowed = cluster['NetworkPolicy']['spec']['ingress'][0]
assert allowed['from'][0]['podSelector']['matchLabels'].items() <= pod['metadata']['labels'].items()
assert {'port': 7600} in allowed['ports']
PYTHON
/usr/bin/python3 "$scratch/backup.py" deploy/kubernetes/kathikon.yaml deploy/kubernetes/backup.yaml 2>"$scratch/err" ||
  fail "backup.yaml: $(tail -n 2 "$scratch/err")"
passed 'the job for backups reaches every node'
grep -qx TimeoutStartSec=6h deploy/systemd/kathikon-backup.service || fail 'the backup unit has no deadline, so a run could hang forever'

# `make k8scheck` tests the Helm chart. These checks need no Helm, and catch changes elsewhere that would break the chart.
chart=deploy/helm/kathikon
version=$("$kathikond" --version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+[~a-z0-9]*' | head -n 1)
for key in version appVersion; do
  grep -qxF "$key: ${version/\~/-}" "$chart/Chart.yaml" || fail "$key in $chart/Chart.yaml is not ${version/\~/-}"
done
grep -qF "This is version $version. " README.md || fail "the version in README.md is not $version"
while IFS= read -r key; do
  grep -qx ".It Ic $key" node/man/kathikond.conf.5 || fail "the chart uses $key, which is not a setting of kathikond"
done < <(jq -r '.properties.settings.properties | keys[]' "$chart/values.schema.json"
  { cat "$chart/scripts/node.sh" && sed -n '/define "kathikon.nodeEnv"/,/^$/p' "$chart/templates/_pods.tpl"; } |
    grep -oP 'KATHIKON_\K[A-Z_]+' | tr '[:upper:]' '[:lower:]')
env PATH="$build:$PATH" POD=kathikon-4 POD_IP=fd00::5 SERVICE_DOMAIN=kathikon.jobs.svc KATHIKON_INSECURE=yes \
  sh "$chart/scripts/node.sh" --data "$scratch/node" --check-config >"$scratch/out" 2>&1 || fail "the chart's fifth pod: $(cat "$scratch/out")"
for setting in 'node_id = 5' 'join = yes' 'listen_peer = [::]:7700'; do expect_text "$scratch/out" "$setting"; done
passed 'the Helm chart has the version and the settings of kathikond'
