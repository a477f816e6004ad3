# Unpacks the static archives of the release in $1 as $scratch/x86_64 and $scratch/aarch64, and points $kathikond and $kathikon to
# this machine's programs. A test sources this file instead of common.sh, and continues in private namespaces.
# shellcheck shell=bash disable=SC2034 # The tests use the variables.
[ "$(id -u)" -eq 0 ] || { echo "$0 must run as root, because it creates namespaces and changes users"; exit 1; }
[ $$ -eq 1 ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"
ip link set lo up
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
dist=$(realpath "$1")
umask 022
chmod 755 "$scratch"
cd "$scratch" || exit 1
native=$(uname -m)
for machine in x86_64 aarch64; do
  [ $machine = "$native" ] || foreign=$machine
  mkdir $machine
  tar -xzf "$dist"/static/kathikon-*-linux-$machine.tar.gz --strip-components=1 -C $machine || fail "there is no archive for $machine"
done
kathikond=$scratch/$native/bin/kathikond kathikon=$scratch/$native/bin/kathikon

# runs_job CLI...: enqueues a job, runs it with a worker, and checks its result.
runs_job() {
  local id
  id=$("$@" enqueue answer --queue answers) && quietly unless_hung "$@" work --queue answers --exec 'echo 42' --max-jobs 1 &&
    [ "$(unless_hung "$@" wait "$id")" = 42 ]
}
