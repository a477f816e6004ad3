#!/usr/bin/env bash
# Compiles the container image from a Windows-style checkout of HEAD, and runs a job in it. `make vmcheck` runs the image under Docker,
# but builds it from packages.
#
# It needs root, buildah and a Debian mirror, but no container runtime or registry. The base image comes from debootstrap. The image
# store, the processes and the node's network are in private namespaces.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/integration/shell/debian.sh
. "$root/tests/integration/shell/debian.sh"
own_namespaces "$@"
# shellcheck source=tests/integration/shell/common.sh
. "$root/tests/integration/shell/common.sh"
trap systems_end EXIT
cd "$scratch" || exit 1
command -v buildah >/dev/null || fail 'buildah is missing; make distcheck installs it'

export BUILDAH_ISOLATION=chroot CONTAINERS_CONF=$scratch/containers.conf CONTAINERS_STORAGE_CONF=$scratch/storage.conf
printf '[storage]\ndriver="overlay"\ngraphroot="%s/store"\nrunroot="%s/run"\n' "$scratch" "$scratch" >storage.conf
# buildah's default limits may be higher than the caller's hard limits.
printf '[containers]\ndefault_ulimits=["nofile=%s:%s", "nproc=4096:4096"]\n' "$(ulimit -Hn)" "$(ulimit -Hn)" >containers.conf

must() {
  "$@" >log 2>&1 || fail "$*: $(tail -n 30 log)"
}

must git clone -q -c core.autocrlf=true -c core.symlinks=false "$root" clone
find clone -type f -exec chmod -x {} +
file=clone/deploy/container/Containerfile
suite=$(sed -n 's/^ARG DEBIAN=//p' $file)
system_base "$suite"
must buildah from --name base scratch
must buildah add base "$base" /
must buildah commit base "docker.io/library/debian:$suite-slim"
must buildah build --pull-never --layers --network host -f $file -t kathikon clone
passed 'the image builds from a checkout without symbolic links or execute permissions'

must buildah from --pull-never --name node kathikon
touch network
must unshare --net=network ip link set lo up
must nsenter --net=network buildah run --network host node -- timeout $((60 * factor)) \
  sh -ec 'kathikond --data /tmp/node & kathikon enqueue ping; kathikon work --max-jobs 1 --exec true; kill $!; wait $!' </dev/null
passed "the image's programs run a job"
