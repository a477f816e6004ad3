# Runs the manual's single container under Docker, and then the chart's three pods, from static_pods.py, under a kubelet.
# shellcheck shell=bash

pods() { api 10255 /pods | jq -r ".items | sort_by(.metadata.name) | $1"; } # FILTER

containers() { pods "map(.status.containerStatuses[0].$1) | join(\" \")"; } # FIELD

pid_of() { pgrep -x kathikond | xargs printf '/proc/%s/environ\n' | xargs grep -lzx "POD=kathikon-$1" | cut -d / -f 3; } # ORDINAL

# The kubelet's sandbox image only has to sleep.
move_images_to_containerd() {
  printf '%s\n' 'FROM kathikon' 'ENTRYPOINT ["sleep", "infinity"]' | docker build -t pause -
  docker save kathikon pause | ctr --namespace k8s.io images import -
  systemctl stop docker.{socket,service}
  iptables --policy FORWARD ACCEPT
}

create_volumes() {
  apt install ./build/deb/kathikon_*.deb
  follow operations/kubernetes 'kathikon-make-certs certs ca' '/^kathikon-make-certs/!d'
  mkdir /srv/{tls,admin,recovery}
  cp -r /mnt/deploy/helm/kathikon/scripts /srv
  cp certs/ca.crt /srv/tls
  cp certs/node-1.crt /srv/tls/tls.crt
  cp certs/node-1.key /srv/tls/tls.key
  kathikon token >/srv/admin/token
  chmod 644 /srv/{tls,admin}/* # This is the default mode of a secret.
  ln /etc/hosts /srv/hosts
  export KATHIKON_NODES=kathikon-0.kathikon.jobs.svc:7600 KATHIKON_TLS_CA=/srv/tls/ca.crt KATHIKON_TOKEN_FILE=/srv/admin/token
}

start_kubelet() {
  ip link add machine up type dummy
  ip address add 10.0.0.1/24 dev machine
  mkdir -p /etc/cni/net.d
  cat >/etc/cni/net.d/pods.conf <<'JSON'
{"cniVersion": "1.0.0", "name": "pods", "type": "bridge", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}
JSON
  cat >/etc/containerd/config.toml <<'TOML'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {SystemdCgroup = true}
TOML
  cat >kubelet.yaml <<'YAML'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /mnt/pods
cgroupDriver: systemd
enableServer: false
address: 127.0.0.1
readOnlyPort: 10255
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
YAML
  systemctl restart containerd
  systemd-run --unit kubelet /mnt/kubelet --config "$PWD/kubelet.yaml" --node-ip 10.0.0.1
}

check_restrictions() { # PID
  local line
  for line in 'Uid:\s10001\s.*' 'CapBnd:\s0+' 'NoNewPrivs:\s1' 'Seccomp:\s2'; do grep -xE "$line" "/proc/$1/status"; done
  grep '^overlay / overlay ro,' "/proc/$1/mounts"
  prints $((512 << 20)) cat "/proc/$1/root/sys/fs/cgroup/memory.max"
}

boot_pods() {
  local job
  start_docker
  cp -r /mnt/build .
  follow operations/install 'build/deb/Containerfile'
  follow operations/install 'docker run' '/docker build/d; s/docker run/& --detach --name single/'
  eventually api 7680 /v1/jobs -d '{"worker": "ping"}'
  docker exec single kathikon work --max-jobs 1 --exec true
  passed "the image builds from a directory of packages, and the manual's single container runs a job"

  move_images_to_containerd
  create_volumes
  start_kubelet
  eventually prints 'true true true' containers started
  prints 'false false false' containers ready
  passed 'pods that cannot find each other pass the startup probe, but are not ready'

  pods 'to_entries[] | "\(.value.status.podIP) kathikon-\(.key).kathikon.jobs.svc"' >>/srv/hosts
  eventually prints 'true true true' containers ready
  job=$(kathikon enqueue ping)
  kathikon work --max-jobs 1 --exec true
  passed 'the pods become ready, and run a job with TLS and an access token'

  check_restrictions "$(pid_of 0)"
  passed 'a node runs as user 10001 without capabilities, with seccomp, a read-only root and a memory limit'

  kill -STOP "$(pid_of 0)"
  eventually prints 'false true true' containers ready
  eventually prints '1 0 0' containers restartCount
  eventually prints 'true true true' containers ready
  completes "$job"
  passed 'the liveness probe restarts a hung node, which rejoins with its data'
}
