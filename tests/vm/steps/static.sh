# Installs the static archive, and runs its programs under the units' restrictions.
# shellcheck shell=bash

boot_install() {
  cp /mnt/kathikon-*.tar.gz .
  follow operations/install '/install'
  set_up_cluster
  start_worker /usr/local
  runs_job default
  takes_backup
  passed 'the static node, worker and backup run as services'

  kathikon enqueue --queue waiting ping >job
  follow operations/install '/install'
  systemctl restart kathikond
}

boot_again() {
  add_address
  kathikon show "$(<job)"
  runs_job default
  passed 'the services and the jobs survive a second installation and a reboot'
}
