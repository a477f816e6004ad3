# Inspects the files of built packages. Source this file after common.sh.
# shellcheck shell=bash

# package_files PACKAGE: prints the paths in a package. For a mix.exs, it prints the paths that Hex would pack.
package_files() {
  case $1 in
  *.whl) /usr/bin/python3 -m zipfile -l "$1" | awk 'NR > 1 { print $1 }' ;;
  *.gem) tar -xOf "$1" data.tar.gz | tar -tz ;;
  */mix.exs)
    (cd "${1%/*}" && elixir -e 'Mix.start(); Code.require_file("mix.exs")
      for pattern <- Mix.Project.config()[:package][:files], path <- Path.wildcard(pattern), do: IO.puts(path)' | xargs find)
    ;;
  *) tar -tzf "$1" ;;
  esac
}

# expect_no_tests PACKAGE: fails the test if the package contains any of its own tests.
expect_no_tests() {
  local files
  files=$(package_files "$1") || fail "cannot list the files of $1"
  [[ $files == *LICENSE* ]] || fail "$1 is incomplete: $files"
  ! grep -E '(^|[/_])tests?/|(^|/)test_|[._]test\.' <<<"$files" || fail "$1 contains the tests above"
}

# expect_publishable ARCHIVE: fails the test if npm would reject the package. A dry run does not notice a private manifest.
expect_publishable() {
  tar -xOf "$1" package/package.json | jq -e '.private | not' >/dev/null || fail "$1 is private"
  quietly npm publish --dry-run --offline --tag next "$1"
}

# find_npm_12: sets npm_12 to the directory of npm 12, for the front of the PATH.
find_npm_12() {
  # shellcheck disable=SC2034,SC2154 # The tests read npm_12, and common.sh sets $root.
  npm_12=$("$root/tests/support/environment" npm npm@12)/node_modules/.bin || fail 'cannot install npm 12'
}
