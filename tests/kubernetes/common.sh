# Starts a Kubernetes control plane for a check, and sets $chart to an archive of the chart. Sourcing this file restarts the check
# in private network, mount and process namespaces, so no program can reach another machine or outlive the check.
# shellcheck shell=bash
[ $$ -eq 1 ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0"
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=tests/integration/shell/common.sh
. "$here/../integration/shell/common.sh"
for program in helm kubectl etcd kube-apiserver kube-controller-manager kube-scheduler; do
  command -v "$program" >/dev/null || fail "$program is not in the PATH: run this check with make k8scheck"
done
while IFS= read -r name; do unset "$name"; done < <(compgen -e | grep -iE '^(AWS_|HELM_|KUBE|RCLONE_|XDG_)|_proxy$')
export HOME=$scratch KUBECONFIG=$scratch/kubeconfig PATH=$PATH:/usr/sbin:/sbin
cd "$scratch" || exit 1
mkdir logs

# background NAME COMMAND...: starts a program that logs to logs/NAME, and that is stopped when the check ends.
background() {
  env "$mark=1" "${@:2}" >>"$scratch/logs/$1" 2>&1 &
}

# quietly COMMAND...: runs the command with its output in the file `out`, and fails the check if the command fails.
quietly() {
  "$@" >"$scratch/out" 2>&1 || fail "$*: $(tail -n 20 "$scratch/out")"
}

# Pods attach to this bridge. Its address is the API server's, the name server's and the object store's.
gateway=10.244.0.1
quietly ip link set lo up
quietly ip link add pods type bridge
quietly ip address add "$gateway/16" dev pods
quietly ip link set pods up

quietly openssl genrsa -out accounts.key 2048
token=$(openssl rand -hex 16)
echo "$token,operator,1,system:masters" >tokens.csv
background etcd etcd --data-dir etcd
background apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir apiserver --advertise-address "$gateway" \
  --token-auth-file tokens.csv --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \
  --service-account-issuer https://kubernetes.default.svc --service-account-key-file accounts.key \
  --service-account-signing-key-file accounts.key --disable-admission-plugins TaintNodesByCondition
within 60 test -s apiserver/apiserver.key || fail "the API server does not start: $(tail -n 5 logs/apiserver)"
quietly kubectl config set-cluster test --server "https://$gateway:6443" --certificate-authority "$scratch/apiserver/apiserver.crt"
quietly kubectl config set-credentials operator --token "$token"
quietly kubectl config set-context test --cluster test --user operator
quietly kubectl config use-context test
within 120 kubectl get --raw /readyz >out 2>&1 || fail "the API server is not ready: $(tail -n 5 out logs/apiserver)"

# The other projects' definitions are not part of this repository, so these accept any fields. To validate the fields as well, set
# KTH_CRDS to a directory with the real definitions.
for resource in cert-manager.io/v1/{Certificate,Issuer} monitoring.coreos.com/v1/{ServiceMonitor,PrometheusRule} \
  keda.sh/v1alpha1/{ScaledObject,TriggerAuthentication}; do
  IFS=/ read -r group version kind <<<"$resource"
  cat <<YAML
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${kind,,}s.$group}
spec:
  group: $group
  scope: Namespaced
  names: {kind: $kind, plural: ${kind,,}s}
  versions:
    - {name: $version, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
YAML
done >definitions.yaml
quietly kubectl create -f definitions.yaml
[ -z "${KTH_CRDS:-}" ] || quietly kubectl replace -f "$KTH_CRDS"
quietly kubectl wait --for=condition=Established --timeout=$((60 * factor))s crd --all

# This is the same archive as in `make dist`, but of the working tree.
chart=$scratch/kathikon-chart-current.tgz
quietly tar -czf "$chart" --dereference -C "$root/deploy/helm" kathikon
