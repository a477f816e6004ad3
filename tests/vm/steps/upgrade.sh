# Upgrades a running node and worker from the Debian packages of the previous release.
# shellcheck shell=bash

status() { kathikon --json cluster status | jq -r "$1"; }

boot_upgrade() {
  local job worker
  apt install /mnt/released/kathikon{,d}_*.deb
  set_up_cluster
  start_worker /usr
  runs_job default
  job=$(kathikon enqueue --queue waiting ping)
  worker=$(property kathikon-work@mail MainPID)
  cp -r /etc/kathikon before
  passed "release $(status '.members[0].release') runs a job"

  cp /mnt/build/deb/*.deb .
  follow runbooks/upgrade KATHIKON_HOLD_LEVEL 's/1 2 3/1/; s/ssh [^ ]* /sh -c /'
  follow runbooks/upgrade before-upgrade.kth
  follow runbooks/upgrade 'apt install -y ./kathikond_' '/rm -f/d; /scp/d; s/1 2 3/1/; s/ssh [^ ]* //'
  prints "$(dpkg-deb --field kathikond_*.deb Version)" status '.members[0].release'
  prints no property kathikon-work@mail NeedDaemonReload
  diff -r before /etc/kathikon
  property kathikond Environment | grep KATHIKON_HOLD_LEVEL
  follow runbooks/upgrade 'rm -f /etc/systemd' 's/1 2 3/1/; s/ssh [^ ]* /sh -c /'
  follow runbooks/upgrade 'cluster upgrade'
  prints true status '.level == .level_possible'
  kathikon show "$job"
  runs_job default
  prints "$worker" property kathikon-work@mail MainPID
  passed 'the upgrade restarts the node, and keeps its settings, its jobs and the running worker'

  apt remove kathikond
  fails pgrep -x kathikond
  fails systemctl is-active kathikon-backup.timer
  [ -e /var/lib/kathikon/node/identity ]
  passed 'removing the package stops the node and its backups, and keeps the data'
}
