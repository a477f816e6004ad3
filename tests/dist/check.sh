#!/usr/bin/env bash
# Installs and uses the artifacts of a release, outside the checkout. `make distcheck` runs this script as root.
#
#   tests/dist/check.sh DIST
set -euo pipefail
dist=$(realpath "$1")
cd "$(dirname "$0")/../.."
for test in tests/integration/packaging/test_{dist,server_packages}.sh tests/dist/{registries,contents,cluster,install,relay,push}.sh; do
  echo "== $test"
  "$test" "$dist"
done
echo '== tests/dist/image.sh'
tests/dist/image.sh
