#!/usr/bin/env bash
# Runs each registry's offline check on the packages of a release. The check of Hex is omitted, because neither Debian 12 nor
# conda-forge has that tool. test_dist.sh checks the gem and the Go module.
#
#   tests/dist/registries.sh DIST
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
# shellcheck source=tests/integration/packaging/contents.sh
. "$root/tests/integration/packaging/contents.sh"
dist=$(realpath "$1")
tools=$("$root/tests/support/environment" conda twine kubernetes-helm) || fail 'cannot install twine and Helm'
find_npm_12
export HOME=$scratch

mapfile -t wheels < <(find "$dist" -name '*.whl')
quietly "$tools/bin/twine" check --strict "${wheels[@]}"
passed "twine accepts ${wheels[*]##*/}"

mapfile -t archives < <(find "$dist" -name '*.tgz' ! -path '*/helm/*')
for archive in "${archives[@]}"; do PATH=$npm_12:$PATH expect_publishable "$archive"; done
passed "npm 12 accepts ${archives[*]##*/}"

quietly "$tools/bin/helm" lint --strict "$dist"/helm/*.tgz
passed 'Helm accepts the chart'

quietly lintian --fail-on error "$dist"/*.deb
passed 'Lintian finds no error in the Debian packages'
