#!/usr/bin/env bash
# Runs the commands of the Kubernetes page and of the runbooks for pods verbatim, and checks after each runbook that the cluster has
# exactly the expected jobs. The API server, the scheduler and the controllers are real. machines/ replaces the kubelets.
#
# With KTH_RELEASE, which check_from_release.sh sets, the previous release installs the cluster. With KTH_LAST_CHECK, the run ends after
# the first check whose description contains that text.
# shellcheck source=tests/kubernetes/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
guide=$root/docs/operations/kubernetes.md runbooks=$root/docs/runbooks/kubernetes.md

# ---- The machines, the object store and the operator's workstation ----

mkdir image store operator
cp "$(command -v rclone)" image || fail 'rclone is not in the PATH: run this check with make k8scheck'
# Replaces the files instead of overwriting them, so running pods keep their programs.
fill_image() { # KATHIKOND KATHIKON BACKUP MAKE_CERTS
  local name
  for name in kathikond kathikon kathikon-backup kathikon-make-certs; do
    quietly cp --remove-destination "$1" "$scratch/image/$name"
    shift
  done
}
programs=("$kathikond" "$kathikon" "$root/deploy/backup" "$root/deploy/tls/make-certs")
fill_image "${programs[@]}"
quietly mount --mkdir -t tmpfs tmpfs /run/netns
echo "nameserver $gateway"$'\nsearch jobs.svc.cluster.local cluster.local' >resolv.conf
quietly mount --bind resolv.conf /etc/resolv.conf

# The simulated machines send no heartbeats, so the controller that would evict their pods is disabled.
background controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --controllers '*,-nodelifecycle' \
  --secure-port 0 --pvclaimbinder-sync-period 2s
background scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
background proxy kubectl proxy
within 30 listens 8001 || fail "kubectl proxy does not start: $(cat logs/proxy)"
background machines /usr/bin/python3 -B "$here/machines/main.py" "$gateway"

echo '{"identities": [{"name": "all", "credentials": [{"accessKey": "key", "secretKey": "secret"}], "actions": ["Admin"]}]}' >store/s3.json
quietly image/kathikon-make-certs store/certs ca
quietly image/kathikon-make-certs store/certs node 1 "$gateway"
# SeaweedFS has sockets with fixed names in /tmp, so two checks on one machine would reach each other's store.
# shellcheck disable=SC2016 # The inner shell expands $@.
background store unshare --mount sh -c 'mount --bind store /tmp && cd /tmp && exec "$@"' sh \
  weed server -dir . -ip "$gateway" -master.telemetry=false -master.volumeSizeLimitMB 64 -volume.max 20 -volume.minFreeSpace 0 \
  -s3 -s3.config s3.json -s3.port.https 8443 -s3.cert.file certs/node-1.crt -s3.key.file certs/node-1.key

REAL_KUBECTL=$(command -v kubectl)
ln -s "$here/machines/kubectl" operator/kubectl
export REAL_KUBECTL POD_DIRECTORY=$scratch/pods PATH=$scratch/operator:$scratch/image:$PATH RCLONE_CONFIG=/dev/null
export RCLONE_CA_CERT=$scratch/store/certs/ca.crt
cd operator || exit 1
cp "$chart" .
printf 'RCLONE_CONFIG_STORE_%s\n' TYPE=s3 PROVIDER=Other "ENDPOINT=https://$gateway:8443" ACCESS_KEY_ID=key SECRET_ACCESS_KEY=secret >rclone.env
while IFS= read -r variable; do export "${variable?}"; done <rclone.env
blocks "$guide" .

# ---- Helpers ----

commands_of() { # PAGE HEADING
  awk -v heading="$2" '/^```/ { inside = $0 == "```sh run" && section == heading; fenced = !fenced; next }
    !fenced && sub(/^#+ /, "") { section = $0 } inside' "$1"
}

checked() { # DESCRIPTION
  passed "$1"
  [[ -z ${KTH_LAST_CHECK:-} || $1 != *"$KTH_LAST_CHECK"* ]] || exit 0
}

# follow PAGE HEADING: runs the commands under the heading.
follow() {
  commands_of "$1" "$2" >section.sh
  [ -s section.sh ] || fail "$1 has no commands under '$2'"
  timeout $((300 * factor)) bash -e -o pipefail section.sh >"$scratch/out" 2>&1 ||
    fail "$2: $(tail -n 20 "$scratch/out"; kubectl get pods; tail -n 5 "$scratch/logs/machines")"
  echo "$2" >>followed
}

secret() { # NAME KEY
  kubectl get secret "$1" --output "go-template={{index .data \"$2\" | base64decode}}"
}

# Connects the workstation's CLI as the user from values.yaml, with the administrator's token in admin.token.
export KATHIKON_TLS_CA=$PWD/ca.crt KATHIKON_TOKEN_FILE=$PWD/mailer.token KATHIKON_TIMEOUT=$((60 * factor))s
export KATHIKON_NODES=kathikon-0.kathikon.jobs.svc:7600,kathikon-1.kathikon.jobs.svc:7600,kathikon-2.kathikon.jobs.svc:7600
connect() {
  (umask 077 && secret kathikon-tls ca.crt >"$KATHIKON_TLS_CA" && secret kathikon-user-mailer token >mailer.token &&
    secret kathikon-admin token >admin.token) || fail 'cannot read the secrets'
}

# Enqueues a job whose arguments are large enough to be stored on disk, and adds its id to the file `expected`.
enqueue() {
  kathikon enqueue send --queue mail --args "\"$(noise 2000 "$RANDOM")\"" >>expected
}

# Prints the ids of the jobs from enqueue() whose arguments can be read.
dump_ids() {
  kathikon --token-file admin.token cluster dump 2>"$scratch/out" | jq -r 'select(.worker == "send" and (.args | length) > 2000) | .id' | sort
}

# expect_cluster COUNT: the cluster has this many voters and no other members, and holds exactly the expected jobs.
expect_cluster() {
  quietly kathikon --token-file admin.token cluster wait --for $((60 * factor))s
  quietly kathikon --token-file admin.token --json cluster status
  jq -e --argjson count "$1" '[.members[] | select(.voter) | .id] == [range(1; $count + 1)] and (.members | length) == $count' \
    <(jq '.members |= sort_by(.id)' "$scratch/out") >/dev/null || fail "expected $1 voters: $(cat "$scratch/out")"
  enqueue || fail 'cannot enqueue a job'
  dump_ids | diff <(sort expected) - || fail "the cluster does not have the expected jobs: $(cat "$scratch/out")"
  quietly kubectl wait --for=condition=Ready --timeout=$((60 * factor))s pod --selector app.kubernetes.io/component=node
}

expect_no_anonymous_access() {
  KATHIKON_TOKEN_FILE='' kathikon enqueue send --queue mail >"$scratch/out" 2>&1 && fail 'a client without a token enqueued a job'
  expect_text "$scratch/out" 'token'
}

# under_load PAGE HEADING: follows the section while a client enqueues jobs. No enqueue may fail.
under_load() {
  touch producing
  (while [ -e producing ]; do enqueue && sleep 0.3 || exit 1; done) 2>producer.log &
  local producer=$!
  follow "$@"
  rm producing
  wait "$producer" || fail "an enqueue failed during '$2': $(cat producer.log)"
}

pod_ids() {
  kubectl get pods kathikon-{0,1,2} --output 'jsonpath={.items[*].metadata.uid}'
}

volume_of() { # POD
  echo "$scratch/volumes/$(kubectl get pvc "data-$1" --output 'jsonpath={.spec.volumeName}')"
}

machine_of() { # POD
  kubectl get pod "$1" --output 'jsonpath={.spec.nodeName}' 2>/dev/null
}

is_scheduled() { # POD...
  local pod
  for pod; do [ -n "$(machine_of "$pod")" ] || return 1; done
}

is_unready() { # POD
  [ "$(kubectl get pod "$1" --output 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')" = False ]
}

lose_volume() { # POD
  quietly mv "$(volume_of "$1")" "$(mktemp -du "$scratch/lost-XXXXXX")"
  within 30 is_unready "$1" || fail "$1 is ready without its volume"
}

has_logged() { # POD CONTAINER TEXT
  kubectl logs "$1" -c "$2" 2>/dev/null | matches -F "$3"
}

request() { # ID ACTION PODS: restarts the pods with a request that stays in place.
  quietly kubectl create configmap kathikon-recovery --from-literal=id="$1" --from-literal=action="$2" --from-literal=pods="$3"
  quietly kubectl delete pod "$3"
}

evict() { # POD
  echo "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}" |
    kubectl create --raw "/api/v1/namespaces/jobs/pods/$1/eviction?dryRun=All" -f - >"$scratch/out" 2>&1
}

is_protected() { # POD
  ! evict "$1" && contains "$scratch/out" 'disruption budget'
}

has_no_nodes() {
  kubectl get pods --selector app.kubernetes.io/component=node --output name >"$scratch/out" && [ ! -s "$scratch/out" ]
}

# Helm 4's `uninstall --wait` sometimes fails at once if an object is still terminating, so this function does the waiting.
uninstall() { # RELEASE
  quietly helm uninstall "$1"
  within 120 has_no_nodes || fail "these pods outlive their release: $(cat "$scratch/out")"
}

# ---- The Kubernetes page ----

held_level=10 # With KTH_RELEASE, the cluster stays at the level of that release instead.
if [ -n "${KTH_RELEASE:-}" ]; then
  # shellcheck source=tests/integration/shell/release.sh
  . "$root/tests/integration/shell/release.sh"
  release_find
  mkdir "$scratch/released"
  release_extract "$scratch/released" deploy
  quietly tar -czf kathikon-chart-current.tgz --dereference -C "$scratch/released/deploy/helm" kathikon
  fill_image "$KTH_RELEASE"/{sbin/kathikond,bin/kathikon} "$scratch"/released/deploy/{backup,tls/make-certs}
  follow "$guide" Install
  connect
  expect_cluster 3
  held_level=$(kathikon --token-file admin.token --json stats | jq -e .level) || fail 'cannot read the feature level'
  fill_image "${programs[@]}"
  cp "$chart" .
fi
sed -i "s/^settings:/&\n  hold_level: $held_level/" values.yaml
if [ -n "${KTH_RELEASE:-}" ]; then under_load "$runbooks" Upgrade; else follow "$guide" Install; fi
follow "$runbooks" 'Recovery requests'
connect
expect_cluster 3
expect_no_anonymous_access
zones=$(for machine in $(kubectl get pods kathikon-{0,1,2} --output 'jsonpath={.items[*].spec.nodeName}'); do
  kubectl get node "$machine" --output 'jsonpath={.metadata.labels.topology\.kubernetes\.io/zone}{"\n"}'
done | sort -u | wc -l)
[ "$zones" -eq 3 ] || fail "the nodes are in $zones zones"
checked 'the installation gives three voters in three zones, with TLS and without anonymous access'

follow "$guide" 'Connect clients'
quietly curl --fail --silent --show-error --cacert ca.crt --header "Authorization: Bearer $(<admin.token)" https://kathikon-http.jobs.svc:7680/v1/queues/mail
checked 'a client pod enqueues a job, and the HTTP service serves the API'

pods=$(pod_ids)
follow "$guide" Monitoring
endpoint=$(kubectl get servicemonitor kathikon --output json | jq '.spec.endpoints[0]')
field() { jq -r "$1" <<<"$endpoint"; }
quietly curl --fail --silent --show-error --cacert <(secret "$(field .tlsConfig.ca.secret.name)" "$(field .tlsConfig.ca.secret.key)") \
  --header "Authorization: Bearer $(secret "$(field .authorization.credentials.name)" "$(field .authorization.credentials.key)")" \
  --connect-to ::kathikon-1.kathikon: "$(field .scheme)://$(field .tlsConfig.serverName):7680/metrics"
expect_text "$scratch/out" 'kathikon_jobs{queue="mail"'
quietly kubectl label service --all --overwrite --field-manager=argocd app.kubernetes.io/instance=application
selector=$(kubectl get servicemonitor kathikon --output json | jq -r '.spec.selector.matchLabels | to_entries | map("\(.key)=\(.value)") | join(",")')
[ "$(kubectl get services --selector "$selector" --output name)" = service/kathikon ] || fail "$selector does not select only the headless service"
quietly kubectl label service --all --overwrite app.kubernetes.io/instance=kathikon
checked "the ServiceMonitor can scrape a node, and finds its service even if Argo CD has changed the instance label"

follow "$guide" 'Rotate or revoke an access token'
mv mailer.token revoked.token
(umask 077 && secret mailer-2 token >mailer.token) || fail 'cannot read the new secret'
quietly kathikon --token-file admin.token user revoke mailer "$(kathikon --token-file revoked.token --json whoami | jq -r .token.id)"
quietly helm upgrade kathikon kathikon-chart-*.tgz --values values.yaml --wait --wait-for-jobs
quietly helm rollback kathikon --wait --wait-for-jobs
kathikon --token-file revoked.token whoami >"$scratch/out" 2>&1 && fail 'a revoked token is valid again'
expect_text "$scratch/out" 'no user has access token'
has_logged "$(kubectl get jobs --output name)" setup "user 'mailer' does not work" || fail 'the setup job does not report the revoked token'
sed -i 's/^  mailer:/&\n    existingSecret: mailer-2/' values.yaml
checked 'a revoked token stays revoked after an upgrade and a rollback'

quietly kubectl delete secret kathikon-tls
for pod in kathikon-{0,1,2}; do within 60 has_logged "$pod" kathikond event=certificates_read || fail "$pod ignores a new certificate"; done
expect_cluster 3
checked 'the nodes load a renewed certificate'

# ---- Runbooks for a working cluster ----

under_load "$runbooks" 'Scale up'
expect_cluster 5
quietly kubectl exec kathikon-0 -- kathikon cluster transfer 5
under_load "$runbooks" 'Scale down'
expect_cluster 3
[ "$(pod_ids)" = "$pods" ] || fail 'scaling, a new user or a new certificate restarted a pod'
checked "scaling up, and scaling down with the leader's pod, restart no other pod and fail no enqueue"

within 60 rclone mkdir store:backups 2>"$scratch/out" || fail "the object store does not work: $(tail "$scratch/out" "$scratch/logs/store")"
under_load "$guide" Backups
quietly kubectl create secret generic store-ca --from-file="$RCLONE_CA_CERT"
echo '  caSecret: store-ca' >>values.yaml
quietly helm package "$root/deploy/helm/kathikon" --version 99.0.0 --app-version 99.0.0
mv kathikon-99.0.0.tgz kathikon-chart-current.tgz
under_load "$runbooks" Upgrade
[ "$(kubectl get pods kathikon-{0,1,2} --output json | jq '[.items[].spec.containers[0].image | select(endswith(":99.0.0"))] | length')" -eq 3 ] ||
  fail 'a pod still has the old image'
expect_cluster 3
checked 'two rolling upgrades fail no enqueue'

# The previous release can already have the newest level.
if [ "$held_level" != "$(kathikon --token-file admin.token --json stats | jq .level_known)" ]; then
  kathikon --token-file admin.token --yes cluster upgrade >"$scratch/out" 2>&1 && fail 'the level rose despite the hold'
  expect_text "$scratch/out" hold_level
fi
under_load "$runbooks" 'Raise the feature level'
kathikon --token-file admin.token --json stats | jq -e '.level == .level_known' >/dev/null || fail 'the level did not rise'
checked 'the hold survives upgrades, and the level rises once the hold is removed'

quietly helm upgrade kathikon kathikon-chart-*.tgz --values values.yaml --set settings.election_timeout=1
within 60 has_logged kathikon-2 kathikond KATHIKON_ELECTION_TIMEOUT || fail 'kathikon-2 does not report the invalid setting'
enqueue || fail 'an invalid setting stopped the cluster'
quietly helm rollback kathikon --wait --wait-for-jobs
expect_cluster 3
checked 'an invalid setting stops one pod, and a rollback repairs it'

under_load "$runbooks" 'Grow the volumes'
within 60 evict kathikon-0 || fail "a healthy cluster allows no eviction: $(cat "$scratch/out")"
lose_volume kathikon-2
within 60 is_protected kathikon-0 || fail "a second node can be evicted: $(cat "$scratch/out")"
under_load "$runbooks" 'Replace a lost volume'
expect_cluster 3
sizes=$(kubectl get pvc --output 'jsonpath={.items[*].spec.resources.requests.storage}')
[ "$sizes" = '20Gi 20Gi 20Gi' ] || fail "the volumes have grown to 20Gi, but the claims request $sizes"
checked 'the disruption budget protects the majority, and a lost volume is replaced with one of the new size'

quietly kubectl delete pvc data-kathikon-2 --wait=false
quietly kubectl delete pod kathikon-2
quietly kubectl exec kathikon-0 -- kathikon --timeout 10m cluster replace 3 kathikon-2.kathikon.jobs.svc:7700
expect_cluster 3
checked 'cluster replace works even though the pod rebuilds itself'

echo garbage >"$(volume_of kathikon-1)/node/identity"
quietly kubectl delete pod kathikon-1
within 60 has_logged kathikon-1 kathikond identity || fail 'kathikon-1 does not report its corrupt data'
follow "$runbooks" 'Rebuild a node'
expect_cluster 3
checked 'a node that cannot start is rebuilt'

# ---- Requests that must change nothing ----

quietly ./recover inspect kathikon-2
cluster=$(jq -rR 'fromjson? | .cluster' "$scratch/out")
request 1 "force-new-cluster $cluster" kathikon-2
within 60 has_logged kathikon-2 recovery 'the forced recovery was rejected' || fail 'a forced recovery of a working cluster was not rejected'
expect_cluster 3
quietly kubectl delete pod kathikon-2
within 60 has_logged kathikon-2 recovery 'skipping the request' || fail 'a request was performed twice'
quietly kubectl delete configmap kathikon-recovery
echo garbage | quietly rclone rcat store:backups/kathikon/corrupt.kth
for case in 'restore missing.kth|missing.kth' 'restore corrupt.kth|cannot restore' 'rejion|invalid action'; do
  request 2 "${case%|*}" kathikon-2
  within 60 has_logged kathikon-2 recovery "${case#*|}" || fail "${case%|*}: $(kubectl logs kathikon-2 -c recovery)"
  quietly kubectl delete configmap kathikon-recovery
  expect_cluster 3
done
checked 'a needless, repeated or invalid request leaves the data in place'

# ---- Disasters ----

quietly kubectl exec kathikon-0 -- kathikon cluster transfer 1 # The leader has every acknowledged job.
lose_volume kathikon-1
lose_volume kathikon-2
follow "$runbooks" 'Lost majority'
expect_cluster 3
checked 'a forced recovery keeps all jobs of the surviving node'

quietly kathikon --token-file admin.token user set anonymous cluster
follow "$guide" 'Take a backup now'
cp expected backed-up
echo notes | quietly rclone rcat store:backups/kathikon/staging/notes # The runbook must not take this directory for a backup.
enqueue || fail 'cannot enqueue a job'
# The machines do not enforce network policies, so this variant of the runbook saves the policy that protects the restored cluster.
sed 's/^kubectl exec kathikon-0 -- kathikon users$/&; kubectl get networkpolicy kathikon --output json >policy.json/' "$runbooks" >policy.md
follow policy.md 'Restore a backup'
admits_all='any(.spec.ingress[]; .from == null)'
[ "$(jq "$admits_all" policy.json)" = false ] || fail 'all clients can connect during the restore'
[ "$(kubectl get networkpolicy kathikon --output json | jq "$admits_all")" = true ] || fail 'the clients stay shut out'
cp backed-up expected
expect_cluster 3
expect_no_anonymous_access
[ "$(kubectl get cronjob kathikon-backup --output 'jsonpath={.spec.suspend}')" = false ] || fail 'the backups stay suspended'
[ -s "$(echo "$(volume_of kathikon-0)"/node.before-*/identity)" ] || fail 'the restore did not keep the previous data'
checked 'a restore returns the cluster to the backup, but does not let anonymous clients back in'

# This variant of the runbook keeps the old kathikon-2 running until a restored node has met it.
sed 's/^\(.\/recover "restore .*"\) kathikon-0 kathikon-1 kathikon-2/\1 kathikon-0 kathikon-1\
until kubectl logs kathikon-0 | grep event=folder_empty; do sleep 1; done\
\1 kathikon-2/' "$runbooks" >slow-shutdown.md
follow slow-shutdown.md 'Restore a backup'
expect_text "$scratch/out" event=folder_empty
cp backed-up expected
expect_cluster 3
checked 'a restore succeeds even if an old node is slow to shut down'

uninstall kathikon
quietly kubectl delete secret kathikon-tls kathikon-ca
# A kubelet that applies fsGroup gives the group access to every file, and an ext4 volume has a directory that belongs to root.
for pod in kathikon-{0,1,2}; do
  quietly chmod -R g+rwX "$(volume_of "$pod")"
  quietly mkdir -m 700 "$(volume_of "$pod")/lost+found"
done
follow "$guide" 'Use your own certificate'
quietly helm install kathikon kathikon-chart-*.tgz --values values.yaml --wait --wait-for-jobs
cp certs/ca.crt ca.crt
expect_cluster 3
checked 'a new installation with an existing certificate has the same jobs and tokens'

uninstall kathikon
quietly kubectl delete pvc --all
quietly kubectl delete secret kathikon-admin kathikon-user-mailer
sed -i 's/^replicas:.*/replicas: 5/; /existingSecret: mailer-2/d' values.yaml
quietly helm install kathikon kathikon-chart-*.tgz --values values.yaml --wait --wait-for-jobs
connect
sed 's/^.\/recover "restore .* kathikon-2/& kathikon-3 kathikon-4/' "$runbooks" >five-nodes.md
follow five-nodes.md 'Restore a backup'
cp backed-up expected
expect_cluster 5
checked 'a backup is restored into a new installation that has five nodes and new tokens'

lose_volume kathikon-2
lose_volume kathikon-4
sed -E 's/^  kubectl delete (pvc|pod) (data-)?kathikon-2/& \2kathikon-4/' "$runbooks" >two-lost.md
under_load two-lost.md 'Replace a lost volume'
expect_cluster 5
checked 'an initial member and an added member rebuild themselves at the same time'

quietly kubectl exec kathikon-0 -- kathikon cluster transfer 4 # The leader has every acknowledged job.
fourth=$(machine_of kathikon-3) fifth=$(machine_of kathikon-4)
# All pods stop first, because an empty node does not bootstrap a cluster once an old node has reached it.
quietly kubectl scale statefulset kathikon --replicas 0
within 120 has_no_nodes || fail "these pods do not stop: $(cat "$scratch/out")"
quietly kubectl delete pvc data-kathikon-{0,1,2}
# The empty pods could take any free machine. Here, kathikon-0 takes that of kathikon-3, and none takes that of kathikon-4.
quietly kubectl cordon --selector "kubernetes.io/hostname!=$fourth"
quietly kubectl scale statefulset kathikon --replicas 1
within 120 is_scheduled kathikon-0 || fail 'kathikon-0 is not scheduled'
quietly kubectl uncordon --selector "kubernetes.io/hostname!=$fifth"
quietly kubectl scale statefulset kathikon --replicas 5
within 120 is_scheduled kathikon-{1,2} || fail 'kathikon-1 and kathikon-2 are not scheduled'
within 120 has_logged kathikon-0 kathikond event=start || fail 'kathikon-0 does not start with an empty volume'
quietly kubectl exec kathikon-0 -- kathikon --timeout $((60 * factor))s queues
quietly kubectl uncordon "$fifth"
within 120 is_scheduled kathikon-4 || fail 'kathikon-4 is not scheduled'
quietly kubectl describe pod kathikon-3
expect_text "$scratch/out" 'anti-affinity rules'
follow "$runbooks" 'Free the machine of a pending pod'
within 120 is_scheduled kathikon-3 || fail 'kathikon-3 does not get its machine back'
checked 'a pod gets its machine back from a pod with a new volume'

sed 's/kathikon-0/kathikon-3/; s/^for node in 2 3/for node in 1 2 3 5/
  /do kubectl delete pvc/d; s/\[2, 3\]/[1, 2, 3, 5]/' "$runbooks" >three-empty.md
follow three-empty.md 'Lost majority'
expect_cluster 5
checked 'the jobs are recovered from the fourth pod after the first three have formed an empty cluster'

uninstall kathikon
quietly helm install plain-kathikon kathikon-chart-*.tgz --set tls.enabled=false --wait --wait-for-jobs
quietly kubectl exec plain-kathikon-1 -- kathikon cluster wait
checked 'a cluster works without TLS'

uninstall plain-kathikon
name=kathikon-$(printf %036d 0) namespace=jobs-$(printf %058d 0)
quietly kubectl create namespace "$namespace"
quietly kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
quietly kubectl config set-context --current --namespace "$namespace"
quietly helm install "$name" kathikon-chart-*.tgz --set replicas=5 --wait --wait-for-jobs \
  --set podSecurityContext.runAsUser=1000680000,podSecurityContext.runAsGroup=0,podSecurityContext.fsGroup=1000680000
quietly kubectl exec "$name-4" -- kathikon cluster wait
checked "a cluster works with the longest names, OpenShift's user ids and the restricted Pod Security level"

[ ! -s "$scratch/logs/machines" ] || fail "the machines report: $(cat "$scratch/logs/machines")"
awk '/^#+ / { sub(/^#+ /, ""); section = $0 } /^```sh run/ { print section }' "$guide" "$runbooks" | grep -vxFf followed &&
  fail 'this check does not run the commands of these sections'
checked 'all commands of both pages have run, and no pod was killed by a probe or a deadline'
