#!/usr/bin/env bash
# Tests the output of `make dist`: the checksums match, the sources are complete, and all five language packages can be installed
# and exchange jobs. deb_check.sh tests the Debian packages.
#
#   test_dist.sh [DIST]      Without a release, the test builds one that lacks the static programs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/packaging/contents.sh
. "$root/tests/integration/packaging/contents.sh"
cd "$root" || exit 1
export HOME=$scratch npm_config_cache=$scratch/npm npm_config_update_notifier=false
version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' client/include/kathikon/kathikon.h)
dist=${1:-$scratch/dist}
unset MAKEFLAGS MAKEOVERRIDES

if [ $# -eq 0 ]; then
  # Placeholders replace the Debian packages, which take a minute to build and check. deb_check.sh tests the real ones.
  mkdir "$scratch/deb"
  for package in kathikon kathikond libkathikon1 libkathikon-dev; do echo "$package" >"$scratch/deb/${package}_${version}_all.deb"; done
  deploy/container/fit >"$scratch/deb/Containerfile"
  (umask 077 && quietly deploy/dist/build "$scratch" "$version" "$build") || exit 1
fi
(cd "$dist" && quietly sha256sum --strict --check SHA256SUMS) || exit 1
jq -e .panels "$dist/monitoring/grafana.json" >/dev/null || fail 'the release has no Grafana dashboard'
[ "$(find "$dist" -type f | wc -l)" -eq $(($(wc -l <"$dist/SHA256SUMS") + 1)) ] || fail "files without a sum: $(ls -R "$dist")"
for file in "$dist"/{kathikon-*.{tar.gz,whl,tgz,gem},{kathikon,container/kathikond}_*.deb,container/compose.yaml,goproxy/*/*/client/go/@v/*.zip}; do
  [ -s "$file" ] || fail "there is no $file"
done
passed 'a release is complete, and its sums hold'

# The Go module's zip file is exempt, because its checksum must be that of the whole directory in git.
for file in "$dist"/kathikon-{*.{whl,tgz,gem},{elixir,go}-*.tar.gz}; do expect_no_tests "$file"; done
passed 'the language packages contain no tests'

# tests/dist/registries.sh runs the checks whose tools CI lacks.
tar -xOf "$dist"/kathikon-*.tgz package/package.json | cmp - <(git show HEAD:client/javascript/package.json) ||
  fail "npm's archive does not have the manifest of client/javascript"
expect_publishable "$dist"/kathikon-*.tgz
mkdir "$scratch/gem"
quietly env -C "$scratch/gem" ruby -rfileutils -rrubygems/package \
  -e 'gem = Gem::Package.new(ARGV[0]); gem.extract_files("."); gem.spec.validate' "$(realpath "$dist"/*.gem)"
quietly env -C "$scratch" GOPROXY="file://$(realpath "$dist/goproxy")" GOSUMDB=off GOFLAGS=-modcacherw GOMODCACHE="$scratch/modules" \
  go mod download "kathikon.example/kathikon.git/client/go@v${version/\~/-}"
passed 'npm, RubyGems and Go accept their packages'

tar -xzOf "$dist/helm/kathikon-chart-${version/\~/-}.tgz" kathikon/monitoring/alerts.yaml >"$scratch/alerts" || fail 'the chart has no alert rules'
git show HEAD:deploy/monitoring/alerts.yaml | cmp - "$scratch/alerts" || fail "the chart's alert rules are not those of deploy/monitoring"
tar -xzOf "$dist/helm/kathikon-chart-${version/\~/-}.tgz" kathikon/LICENSE | cmp - LICENSE || fail 'the chart has no license'
tar -tzf "$dist/helm/kathikon-chart-${version/\~/-}.tgz" kathikon/README.md >/dev/null || fail 'the chart has no README'
passed 'the Helm chart contains its license and the files that it links to'

(umask 077 && quietly deploy/install-pages "$scratch/pages") || exit 1
wrong=$({
  find "$dist" "$scratch/pages" -printf '%M %p\n'
  for archive in "$dist"/*.{tar.gz,tgz} "$dist"/helm/*; do tar -tvzf "$archive"; done
} | grep -vE '^(l|[-d]rw.r-.r-. )' | head)
[ -z "$wrong" ] || fail "these files are private, or others can write them: $wrong"
passed 'the permissions of the files do not depend on the umask'

# What scanners read, by the schema's required fields; each version is that of the package which the program was linked with.
sbom=$dist/kathikon-$version.cdx.json
jq -e --arg version "$version" '.bomFormat == "CycloneDX" and .specVersion == "1.5" and .metadata.component.version == $version
  and all(.metadata.component, .components[]; .type and .name) and (.dependencies[0] | .ref == "kathikon" and
  (.dependsOn | length) > 5) and .dependencies[0].dependsOn == [.components[]."bom-ref"]' "$sbom" >/dev/null || fail "$(cat "$sbom")"
jq -r '.components[] | "\(.name) \(.version)"' "$sbom" | sort >"$scratch/parts"
for library in $(ldd "$kathikond" | awk '$1 ~ /^lib(uv|gnutls|microhttpd)\.so/ { print $3 }'); do
  package=$(dpkg -S "*/$(basename "$(realpath "$library")")" | cut -d : -f 1)
  grep -qxF "$(dpkg-query -W -f '${Package} ${Version}\n' "$package")" "$scratch/parts" || fail "no $package in: $(cat "$scratch/parts")"
done
grep -q '^libraft-dev 0\.22\.1' "$scratch/parts" || fail "another libraft than the build takes: $(cat "$scratch/parts")"
grep -q '^libpq5 ' "$scratch/parts" || fail "libpq5 is missing from: $(cat "$scratch/parts")"
# shellcheck source=/dev/null
[ "$(jq -r '.components[] | select(.type == "operating-system") | "\(.name) \(.version)"' "$sbom")" = \
  "$(. /etc/os-release && echo "$ID $VERSION_ID")" ] || fail "the SBOM does not name this system: $(cat "$scratch/parts")"
while read -r package source; do
  [ "$source" = "$(dpkg-query -W -f '${source:Package} ${source:Version}' "$package:$(dpkg --print-architecture)")" ] ||
    fail "the SBOM names the wrong source package for $package: $source"
done < <(jq -r '.components[] | select(.type == "library" and .name != "libraft-dev") | .name as $package | .properties // [] | from_entries |
  with_entries(.key |= ltrimstr("aquasecurity:trivy:Src")) |
  "\($package) \(.Name) \([.Epoch // empty, ([.Version, .Release // empty] | join("-"))] | join(":"))"' "$sbom")
passed 'the SBOM names the system, the libraries with their source packages, and the libraft that is linked in'

# All that make wants is there, and one test of it compiles; deb_check.sh builds the programs.
mkdir "$scratch/elsewhere"
tar -xzf "$dist/kathikon-$version.tar.gz" -C "$scratch/elsewhere"
(cd "$scratch/elsewhere" && tar -xzf "$dist/kathikon-elixir-$version.tar.gz") || exit 1
diff -r -x README.md -x test "$scratch/elsewhere"/kathikon-{"elixir-$version","$version/client/elixir"} || fail 'the package for Elixir is another one'
quietly make -C "$scratch/elsewhere/kathikon-$version" -n all tests install
offline=(unshare --map-root-user --net env -u LIBRAFT_SOURCE -C "$scratch/elsewhere/kathikon-$version")
quietly "${offline[@]}" deploy/libraft --source "$scratch/raft.tar.gz"
expect_text "$scratch/elsewhere/kathikon-$version/raft_$(deploy/libraft --version).NOTICE" 'LGPL-3.0-linking-exception'
quietly "${offline[@]}" make build/release/tests/unit/raft_fsm/base/test_job_id.o
passed 'the sources are complete, without git or a network'

speed_up_runtimes
start_node node
export KATHIKON_TIMEOUT=$((30 * factor))s
quietly /usr/bin/python3 -m venv --without-pip "$scratch/python"
quietly /usr/bin/python3 -m pip --python "$scratch/python/bin/python" install --no-index "$dist"/*.whl
cd "$scratch/elsewhere" || exit 1
echo '{"type": "module"}' >package.json
quietly npm install --offline --no-audit --no-fund "$dist"/*.tgz
cat >worker.js <<'JS'
import {Worker} from "kathikon/worker";
await new Worker({queues: ["sums"]}).handle("add", ({a, b}) => a + b).run();
JS
env "$mark=1" node worker.js >"$scratch/worker.log" 2>&1 &
unless_hung "$scratch/python/bin/python" -c 'from kathikon import Client, NewJob
job = Client().enqueue(NewJob("add", {"a": 1, "b": 2}).with_options(queue="sums"))
assert job.result() == 3' >"$scratch/said" 2>&1 || fail "no sum: $(cat "$scratch/said" "$scratch/worker.log")"
passed 'a job of the package for Python is done by the one for JavaScript'

tar -xzf "$dist/kathikon-go-$version.tar.gz"
cat >sum.go <<'GO'
package main

import (
	"context"

	kathikon "kathikon.example/kathikon.git/client/go"
)

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		panic(err)
	}
	add := kathikon.NewTask[map[string]int, int]("add", kathikon.Options{Queue: "sums"})
	job, err := add.Enqueue(context.Background(), client, map[string]int{"a": 1, "b": 2})
	if err != nil {
		panic(err)
	}
	if sum, err := job.Result(context.Background()); sum != 3 {
		panic(err)
	}
}
GO
quietly go mod init sums
module=kathikon.example/kathikon.git/client/go
quietly go mod edit -require="$module@v0.0.0" -replace="$module=$PWD/kathikon-go-$version"
quietly timeout $((60 * factor)) go run sum.go
passed 'and one of the package for Go'

export GEM_HOME=$scratch/gems
quietly gem install --local --no-document "$dist"/*.gem
quietly unless_hung ruby -e 'require "kathikon"; exit Kathikon.client.enqueue("add", {a: 1, b: 2}, queue: "sums").result == 3'
passed 'the gem enqueues a job and gets its result'

mkdir mix && cd mix || exit 1
cat >mix.exs <<ELIXIR
defmodule Sums.MixProject do
  use Mix.Project
  def project, do: [app: :sums, version: "1.0.0", deps: [{:kathikon, path: "../kathikon-elixir-$version"}]]
end
ELIXIR
ERL_COMPILER_OPTIONS='[no_ssa_opt]' quietly timeout $((120 * factor)) mix run -e '
  {:ok, job} = Kathikon.insert(:add, %{a: 1, b: 2}, queue: :sums)
  {:ok, 3} = Kathikon.result(job)'
passed 'the Elixir package enqueues a job and gets its result'

cd "$scratch/elsewhere" || exit 1
quietly /usr/bin/python3 -m zipfile --extract "$(find "$dist/goproxy" -name '*.zip')" module
for readme in "$scratch"/python/lib/python3*/site-packages/kathikon-*/METADATA node_modules/kathikon/README.md \
  "$GEM_HOME"/gems/kathikon-*/README.md kathikon-{go,elixir}-"$version"/README.md "$(find module -name README.md)"; do
  # shellcheck disable=SC2016 # The backticks are Markdown.
  pages=$(grep -oP '`\Kdocs/[^`]+\.md(?=`)' "$readme") || fail "$readme does not refer to the manual"
  for page in $pages; do [ -e "kathikon-$version/$page" ] || fail "$readme refers to $page, which does not exist"; done
  ! grep -P '\]\((?!https?:|#)[^") ]+\)' "$readme" || fail "$readme has a relative link, which is broken in the package"
done
passed 'the READMEs of the packages refer to existing pages, and have no relative links'
