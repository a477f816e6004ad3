# Helpers for the steps, which run in the guest. Any command that fails ends the step.
# shellcheck shell=bash disable=SC1091 # kathikon-setup writes prod/env.
export DEBIAN_FRONTEND=noninteractive KATHIKON_TIMEOUT=2m
echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes
[ ! -e prod/env ] || . prod/env

passed() { printf '\nok  %s\n' "$*"; }

fails() { ! "$@"; }

# prints TEXT COMMAND...: succeeds if the command prints exactly that text.
prints() { [ "$("${@:2}")" = "$1" ]; }

# eventually COMMAND...: repeats the command until it succeeds. The deadline only detects a hang.
eventually() {
  local end=$((SECONDS + 300))
  until "$@"; do
    ((SECONDS < end)) || { printf '\nFAIL  timed out waiting for: %s\n' "$*" && return 1; }
    sleep 3
  done
}

# ---- The manual ----

# follow PAGE TEXT [SED_SCRIPT]: runs the page's first code block that contains the text, after the script has edited the block.
follow() {
  awk -v text="$2" '/^```/ { fenced = !fenced }
    (fenced && !/^```/) || /^    / { block = block $0 "\n"; next }
    index(block, text) { exit }
    { block = "" }
    END { printf "%s", block; exit !index(block, text) }' "/mnt/docs/$1.md" | sed "${3:-}" | tee /tmp/block
  . /tmp/block
}

# install_packages [SED_SCRIPT]: installs the packages, which the host has built, and starts a single node.
install_packages() {
  cp -r /mnt/build .
  follow operations/install 'apt install ./build' "/make deb/d; ${1:-}"
}

add_address() { ip address add 10.0.0.1/32 dev lo; }

# Sets up a cluster with TLS and users. The guest is both the workstation and the only node.
set_up_cluster() {
  add_address
  follow operations/cluster 'kathikon-setup create' 's/ 10.0.0.[23]//g; s/1 2 3/1/; s/ssh [^ ]* //'
}

# ---- Jobs and services ----

completes() { kathikon wait --for 5m "$1"; } # JOB

runs_job() { completes "$(kathikon enqueue --queue "$1" ping)"; } # QUEUE

property() { systemctl show --value --property "$2" "$1"; } # UNIT NAME

# start_worker PREFIX: starts kathikon-work@mail on the default queue of the cluster from set_up_cluster.
start_worker() {
  printf '%s\n' KATHIKON_{NODES=10.0.0.1:7600,TLS_CA=/etc/kathikon/ca.crt} "KATHIKON_TOKEN=$(kathikon user set mail claim:default)" >settings
  follow operations/install 'enable --now kathikon-work@mail' "s|/usr/share|$1/share|; s|editor|tee -a <settings|"
}

takes_backup() {
  systemctl start kathikon-backup && env -i PATH="$PATH" kathikond --verify "$(printf '%s\n' /var/lib/kathikon-backups/*.kth | tail -n 1)"
}

# ---- Containers ----

# Starts Docker, with a local replacement for the base image of every Containerfile.
start_docker() {
  local image=docker.io/library/debian
  systemctl enable --now docker
  docker import /mnt/debian.tar $image:trixie-slim
  docker tag $image:trixie-slim "$image:$(sed -n 's/^ARG DEBIAN=//p' /mnt/build/deb/Containerfile)-slim"
  docker version
}

# api PORT PATH [CURL_ARGUMENT...]: sends a request to a published port.
api() { curl -sS --fail-with-body --max-time 60 -H 'Content-Type: application/json' "http://localhost:$1$2" "${@:3}"; }
