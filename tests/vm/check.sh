#!/usr/bin/env bash
# Runs the deployments in an emulated machine without a network card. `make vmcheck` runs this script as root.
#
#   tests/vm/check.sh BUILD STEP...      STEP names a file in steps/; the logs go to BUILD/vm
#
# Each step starts on a new disk, and has one function for each boot, which `agent` runs in the guest. With KTH_VM_DEBUG=1, a guest
# keeps running after a failure, and offers a root shell.
set -euo pipefail
build=$(realpath "$1") steps=("${@:2}")
cd "$(dirname "$0")/../.."
logs=$build/vm qemu=''
boot_seconds_max=3600
options='root=/dev/vda rw console=ttyS0 quiet panic=-1 systemd.debug_shell=ttyS2 systemd.default_timeout_start_sec=600'
# These options only save time. Without address randomization, QEMU translates each program's code just once.
options+=' norandmaps mitigations=off init_on_alloc=0 cryptomgr.notests systemd.mask=getty.target systemd.condition_needs_update=no'

die() {
  echo "vmcheck: $*" >&2
  exit 1
}

# Killing QEMU drops the guest's page cache. The host's cache survives, so a missing flush of the device goes unnoticed.
cut_power() {
  [ -z "$qemu" ] || { kill -KILL "$qemu" && wait "$qemu"; } 2>/dev/null || true
  qemu=''
}

add_kubernetes() { # DIRECTORY
  local programs=${base%/*}/kubernetes
  if [ ! -x "$programs/bin/kubelet" ]; then
    command -v micromamba >/dev/null || die 'micromamba, which installs the kubelet, is not in the PATH: see https://mamba.readthedocs.io'
    micromamba create --yes --quiet --prefix "$programs" --override-channels --channel conda-forge kubernetes-helm kubernetes-node=1.34
  fi
  cp "$programs/bin/kubelet" "$1"
  "$programs/bin/helm" template kathikon deploy/helm/kathikon --namespace jobs \
    --set image.tag=latest,memory=512Mi,cpu=100m,tls.existingSecret=tls,admin.existingSecret=admin | tests/vm/static_pods.py "$1/pods"
}

# Creates the guest's system disk, and the disk with the step's files that the guest mounts at /mnt.
create_disks() { # STEP
  local files=$scratch/files released
  mkdir -p "$files/build"
  cp -r tests/vm docs deploy compose.yaml client/python "$files"
  cp -r "$build/deb" "$files/build"
  case $1 in
  upgrade)
    released=$(tests/releases/deb)
    cp -r "$released" "$files/released"
    ;;
  static) cp "$build"/static/dist/kathikon-*-linux-x86_64.tar.gz "$files" ;;
  kubelet) add_kubernetes "$files" ;&
  compose) cp "$base/debian.tar" "$files" ;;
  esac
  chmod -R a+rX "$files"
  mke2fs -qF -t ext4 -d "$files" "$scratch/mnt" 1G >/dev/null
  rm -r "$files"
  qemu-img create -q -f qcow2 -F raw -b "$base/disk" "$scratch/system"
  echo >"$scratch/previous"
}

# Runs the guest until it reboots or asks for a power cut. Succeeds if every check passed.
boot() { # STEP FUNCTION
  local log=$logs/$1.$2 end=$((SECONDS + boot_seconds_max))
  : >"$log"
  # With -icount, the guest's clock follows its instructions, so a busy host causes no timeouts in the guest.
  qemu-system-x86_64 -accel tcg -icount shift=1 -m 4G -nodefaults -nic none -display none -no-reboot -device virtio-rng-pci \
    -kernel "$base/kernel" -initrd "$base/initrd" -append "$options vmcheck=$1.$2" -drive "file=$scratch/system,if=virtio" \
    -drive "file=$scratch/mnt,format=raw,if=virtio,readonly=on" -drive "file=$scratch/previous,format=raw,if=virtio,readonly=on" \
    -serial "file:$log.console" -serial "file:$log" -serial "unix:$scratch/shell,server=on,wait=off" &
  qemu=$!
  while kill -0 "$qemu" 2>/dev/null && ((SECONDS < end)) && ! grep -aqxE 'CUT|FAILED' "$log"; do sleep 0.5; done
  ((SECONDS < end)) || printf '\nFAIL  the guest did not finish in %d seconds\n' $boot_seconds_max >>"$log"
  grep -aE '^(ok|FAIL)  ' "$log"
  if [ -n "${KTH_VM_DEBUG:-}" ] && grep -aq ^FAIL "$log"; then
    echo "The guest runs until you power it off. Connect with: socat -,rawer UNIX:$scratch/shell"
    wait "$qemu"
  fi
  cut_power
  cp "$log" "$scratch/previous"
  grep -aqxE 'CUT|REBOOT' "$log" && ! grep -aq ^FAIL "$log"
}

[ "$(id -u)" -eq 0 ] || die "run this check as root, because it installs the guest's system"
[ "$(uname -m)" = x86_64 ] || die "the guest needs packages for x86_64, but this machine builds them for $(uname -m)"
for step in "${steps[@]}"; do [ -e "tests/vm/steps/$step.sh" ] || die "there is no step '$step' in tests/vm/steps"; done
base=$(tests/vm/base)
scratch=$(mktemp -d -p /var/tmp)
trap 'cut_power; rm -rf "$scratch"' EXIT
mkdir -p "$logs"

failed=()
for step in "${steps[@]}"; do
  echo "== $step"
  create_disks "$step"
  mapfile -t functions < <(grep -oP '^boot_\w+(?=\(\))' "tests/vm/steps/$step.sh")
  for function in "${functions[@]}"; do
    boot "$step" "$function" || { failed+=("$logs/$step.$function") && break; }
  done
done
[ ${#failed[@]} -eq 0 ] || die "failed; see ${failed[*]}"
echo "vmcheck: passed in $SECONDS seconds"
