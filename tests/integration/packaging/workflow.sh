# Reads the GitHub Actions workflow, whose commands the checks of new machines share. Source this file after common.sh.
# shellcheck shell=bash disable=SC2154 # common.sh sets $root
workflow=$root/.github/workflows/test.yml

# Prints the workflow's commands, one per line.
workflow_commands() {
  sed -n 's/^ *- run: //p' "$workflow"
}

# Prints the packages that the workflow installs before it runs make, separated by commas.
workflow_packages() {
  workflow_commands | sed -n 's/.* --no-install-recommends //p' | tr ' ' ,
}
