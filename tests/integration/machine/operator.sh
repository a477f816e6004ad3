# Helpers for the drivers that follow the manual on the workstation. A driver's argument is the directory of the pages.
# shellcheck shell=bash
set -eE
pages=$1
exec 3>&1 >>/var/log/desk.log 2>&1
trap 'echo "FAILED after ${page:-no page}, at line $LINENO ${BASH_LINENO[*]}: $BASH_COMMAND" >&3' ERR

passed() { echo "ok  $*" >&3; }

# page NAME [HEADING]: runs the blocks of a page or of one section in this shell, so that their variables stay set.
page() {
  page=$1.md
  awk -v only="${2:-}" '/^## / { heading = substr($0, 4) }
    /^```/ { on = /^```sh run/ && (only == "" || only == heading); next } on' "$pages/$page" >blocks
  [ -s blocks ]
  # shellcheck source=/dev/null
  . ./blocks
  passed "$page${2:+: $2}"
}

fails() { if "$@"; then return 1; fi; }

has_voters() { [ "$(kathikon --json cluster status | jq '[.members[] | select(.voter)] | length')" -eq "$1" ]; }

install_packages() {
  local machine
  for machine in /machines/*; do
    scp kathikond_*.deb kathikon_*.deb "${machine##*/}:"
    ssh "${machine##*/}" sudo apt install -y ./kathikond_*.deb ./kathikon_*.deb
  done
  sudo apt install -y ./kathikond_*.deb ./kathikon_*.deb
}
