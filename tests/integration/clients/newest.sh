#!/usr/bin/env bash
# Runs the tests and the conformance rows of the language packages on the newest runtimes from conda-forge. Called by
# `make check-newest`.
#
#   tests/integration/clients/newest.sh DIRECTORY [LANGUAGE...]
#
# DIRECTORY has one conda environment for each runtime. A missing environment is created, and an existing one is updated.
# conda-forge has no Rails, so its tests are skipped. To include them, run `DIRECTORY/ruby/bin/gem install rails sqlite3` after the first run.
set -uo pipefail
declare -A packages=([python]='python django pytest' [javascript]=nodejs [ruby]=ruby [go]=go-nocgo [elixir]=elixir)
declare -A versions=([python]='python3 --version' [javascript]='node --version' [ruby]='ruby --version' [go]='go version'
  [elixir]='elixir --short-version')

die() {
  printf 'check-newest: %s\n' "$*" >&2
  exit 1
}

[ $# -gt 0 ] || die "usage: $0 DIRECTORY [LANGUAGE...]"
directory=$(realpath -m "$1")
shift
[ $# -gt 0 ] || set -- python javascript ruby go elixir
for language; do
  [ -n "${packages[$language]:-}" ] || die "unknown language '$language': choose from ${!packages[*]}"
done
command -v micromamba >/dev/null ||
  die 'micromamba, which installs the runtimes, is not in the PATH: see https://mamba.readthedocs.io to install it'
cd "$(dirname "$0")/../../.." || exit 1

# install_runtime NAME: creates or updates the environment of a language, or of the package with that name.
install_runtime() {
  local action=create names
  [ ! -d "$directory/$1/conda-meta" ] || action=update
  read -ra names <<<"${packages[$1]:-$1}"
  micromamba "$action" --yes --quiet --prefix "$directory/$1" --override-channels --channel conda-forge "${names[@]}"
}

# run_tests LANGUAGE: runs every test of the language, even after a failure.
run_tests() (
  local status=0
  export PATH=$directory/$1/bin:$PATH KTH_PYTHON=$directory/python/bin/python3
  [ "$1" != go ] || export CGO_ENABLED=1 CC=gcc # The race detector needs cgo, here with the system's compiler.
  [ -x "$directory/$1/bin/${versions[$1]%% *}" ] || die "$directory/$1 has no ${versions[$1]%% *}: remove that directory"
  echo "== $1: $(${versions[$1]})"
  "tests/integration/clients/test_client_$1.sh" | sed -u 's/^MISSING: Rails /SKIPPED: Rails /' || status=1
  tests/integration/workers/test_workers.sh --runtime "$1" || status=1
  [ "$1" != python ] || tests/integration/clients/test_client_python.sh django_tasks || status=1
  [ "$1" = javascript ] || return $status
  # In one environment with Bun and Deno, their libraries would hold Node.js back.
  install_runtime bun && install_runtime deno || return 1
  PATH=$directory/javascript/bin:$directory/bun/bin:$directory/deno/bin:$PATH
  tests/integration/clients/javascript/toolchains.sh || status=1
  tests/integration/clients/javascript/nestjs.sh || status=1
  export KTH_JAVASCRIPT DENO_NO_UPDATE_CHECK=1 DO_NOT_TRACK=1
  tests/integration/clients/test_client_javascript.sh compiled || status=1
  for KTH_JAVASCRIPT in bun 'deno run -A'; do
    echo "== $KTH_JAVASCRIPT: $("${KTH_JAVASCRIPT%% *}" --version | head -n 1)"
    tests/integration/clients/test_client_javascript.sh runtime || status=1
    tests/integration/workers/test_workers.sh --runtime javascript || status=1
  done
  return $status
)

failed=()
for language; do
  install_runtime "$language" && run_tests "$language" || failed+=("$language")
done
[ ${#failed[@]} -eq 0 ] || die "failed: ${failed[*]}"
echo "check-newest: passed: $*"
