#!/usr/bin/env bash
# Builds the container image from a Windows-style checkout of HEAD, and takes the nodes of compose.yaml through a leader kill. It
# then builds the image from a directory of packages, and runs the manual's command for a single container.
#
#   tests/dist/image.sh [PACKAGES]    with a directory such as build/deb, nothing is compiled and both parts use that directory
#
# It needs root, buildah and a Debian mirror, but no container runtime or registry. The base image comes from debootstrap. The image
# store, the processes and the nodes' network are in private namespaces.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/integration/shell/debian.sh
. "$root/tests/integration/shell/debian.sh"
own_namespaces "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$root/tests/integration/shell/common.sh"
trap systems_end EXIT
packages=${1:+$(realpath "$1")}
cd "$scratch" || exit 1
command -v buildah >/dev/null || fail 'buildah is missing; make distcheck installs it'

export BUILDAH_ISOLATION=chroot CONTAINERS_CONF=$scratch/containers.conf CONTAINERS_STORAGE_CONF=$scratch/storage.conf
printf '[storage]\ndriver="overlay"\ngraphroot="%s/store"\nrunroot="%s/run"\n' "$scratch" "$scratch" >storage.conf
# buildah's default limits may be higher than the caller's hard limits.
printf '[containers]\ndefault_ulimits=["nofile=%s:%s", "nproc=4096:4096"]\n' "$(ulimit -Hn)" "$(ulimit -Hn)" >containers.conf

must() {
  "$@" >log 2>&1 || fail "$*: $(tail -n 30 log)"
}

# ---- The settings of compose.yaml ----

must git clone -q -c core.autocrlf=true -c core.symlinks=false "$root" clone
find clone -type f -exec chmod -x {} +
env -C clone /usr/bin/python3 - >services.json <<'PYTHON' || fail 'cannot read compose.yaml'
import json, yaml
def services(path):
    return yaml.safe_load(open(path))["services"]
print(json.dumps({name: services(own["extends"]["file"])[own["extends"]["service"]] | own
                  for name, own in services("compose.yaml").items()}))
PYTHON
setting() {
  jq -r "$1" services.json
}
mapfile -t nodes < <(setting 'keys[]')
image=$(setting '.[] | select(.build).image')

# ---- Images ----

# build_image CONTAINERFILE ARGUMENT...
build_image() {
  local suite
  suite=$(sed -n 's/^ARG DEBIAN=//p' "$1")
  if ! buildah inspect "base-$suite" >/dev/null 2>&1; then
    system_base "$suite"
    must buildah from --name "base-$suite" scratch
    must buildah add "base-$suite" "$base" /
    must buildah commit "base-$suite" "docker.io/library/debian:$suite-slim"
  fi
  must buildah build --pull-never --layers --network host -f "$@"
}

if [ -n "$packages" ]; then
  build_image "$packages/Containerfile" -t "$image" "$packages"
else
  context=clone/$(setting '.[].build.context | values')
  file=$context/$(setting '.[].build.dockerfile | values')
  build_image "$file" -t "$image" "$context"
  passed 'the image builds from a checkout without symbolic links or execute permissions'
  build_image "$file" -t compiled --target packages "$context" # from the cache
  must buildah from --pull-never --name compiled compiled
  packages=$(buildah mount compiled)/source/build/deb
fi

# ---- Containers ----

# on HOST COMMAND...: runs a command of this machine in the host's network namespace.
on() {
  nsenter --net="$scratch/$1.net" "${@:2}"
}

declare -A address
hosts=()
for host in switch "${nodes[@]}" worker single; do
  touch "$host.net"
  must unshare --net="$host.net" ip link set lo up
  address[$host]=10.89.0.$((${#hosts[@]} + 1))
  hosts+=("--add-host=$host:${address[$host]}")
  if [ "$host" = switch ]; then
    must on switch ip link add eth0 type bridge
  else
    must on switch ip link add "$host" up master eth0 type veth peer name eth0 netns "$scratch/$host.net"
  fi
  must on "$host" ip address add "${address[$host]}/24" dev eth0
  must on "$host" ip link set eth0 up
done

# create HOST IMAGE VOLUME_PATH: creates a container. As in Docker, a new volume starts as a copy of the image's directory.
create() {
  mkdir "$1.volume"
  must buildah from --pull-never --name "$1" "${hosts[@]}" --volume "$scratch/$1.volume:$3" "$2"
  must cp -aT "$(buildah mount "$1")$3" "$1.volume"
}

# run HOST COMMAND...: runs a command in the container, as the image's user.
run() {
  on "$1" buildah run --network host "$1" -- "${@:2}" </dev/null
}

# start HOST ARGUMENT...: runs the image's entry point in the background, and waits until the node listens.
start() {
  : >"$1.log"
  run "$1" "$(buildah inspect "$1" | jq -r '.OCIv1.config.Entrypoint[]')" "${@:2}" >>"$1.log" 2>&1 &
  within 60 contains "$1.log" event=ready || fail "$1 does not start: $(cat "$1.log")"
}

# api HOST PATH CURL_ARGUMENT...: sends a request as it arrives through a published port.
api() {
  on switch curl -sS --fail-with-body --noproxy '*' --max-time $((30 * factor)) --connect-to "::${address[$1]}:" \
    -H 'Content-Type: application/json' "http://localhost:7680$2" "${@:3}"
}

expect_healthy() {
  local check
  mapfile -t check < <(setting ".$1.healthcheck.test[1:][]")
  within 60 run "$1" "${check[@]}" >log 2>&1 || fail "$1 is not healthy: $(cat log "$1.log")"
}

expect_completed() {
  must api "$1" "/v1/jobs/$job"
  jq -e '.state == "completed"' log >/dev/null || fail "the job is not completed on $1: $(cat log)"
}

# ---- Three nodes ----

for node in "${nodes[@]}"; do
  create "$node" "$(setting ".$node.image")" "$(setting ".$node.volumes[0] / \":\" | .[1]")"
  mapfile -t environment < <(setting ".$node.environment | to_entries[] | \"--env=\(.key)=\(.value)\"")
  must buildah config "${environment[@]}" "$node"
  start "$node"
done
for node in "${nodes[@]}"; do
  expect_healthy "$node"
  owner=$(stat -c %u:%g "$node.volume/node/identity")
  [ "$owner" = 100:101 ] || fail "the data of $node belongs to $owner, so the volumes of earlier images would be unreadable"
done
passed 'the nodes of compose.yaml are healthy, and run as user 100'

must api "${nodes[0]}" /v1/jobs -d '{"worker": "image.check"}'
job=$(jq -r .id log)
create worker "$image" /var/lib/kathikon
run worker timeout $((120 * factor)) kathikon --nodes "$(setting 'map(.environment.KATHIKON_ADVERTISE_CLIENT) | join(",")')" \
  work --max-jobs 1 --exec 'cd /var/lib/kathikon && touch started && until [ -e finish ]; do sleep 0.1; done' >worker.log 2>&1 &
worker=$!
within 60 test -e worker.volume/started || fail "the job does not start: $(cat worker.log)"

must api "${nodes[0]}" /v1/cluster
leader=$(setting "to_entries[] | select(.value.environment.KATHIKON_NODE_ID == \"$(jq '.groups[0].leader' log)\").key")
[ -n "$leader" ] || fail "there is no leader: $(cat log)"
must kill -KILL "$(on "$leader" ss -Htlnp 'sport = :7600' | sed 's/.*pid=\([0-9]*\).*/\1/')"
touch worker.volume/finish
wait "$worker" || fail "the worker failed: $(cat worker.log)"
for node in "${nodes[@]}"; do
  [ "$node" = "$leader" ] || expect_completed "$node"
done
start "$leader"
expect_healthy "$leader"
expect_completed "$leader"
passed "a running job completes after the leader, $leader, is killed, and that node restarts from its volume"

# ---- One node ----

build_image "$packages/Containerfile" -t packaged "$packages"
read -ra arguments < <(sed -n '/^ *docker run .* kathikon \\$/{n;p}' clone/docs/operations/install.md)
create single packaged /var/lib/kathikon
start single "${arguments[@]}"
must api single /v1/jobs -d '{"worker": "image.check"}'
job=$(jq -r .id log)
must run single timeout $((60 * factor)) kathikon work --max-jobs 1 --exec true
expect_completed single
passed "the image builds from a directory of packages, and the manual's single container runs a job"
