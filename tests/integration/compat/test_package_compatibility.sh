#!/usr/bin/env bash
# Backward compatibility of the language packages, for each release since 0.3.0:
#
# - The release's public names and signatures are all in today's package.
# - The programs pass with today's package and node.
#
# The packages of the oldest and the newest of those releases also run against today's node, and with --all, those of every release:
#
# - The programs pass with the release's package, which comes from git. So a program cannot be adapted to a breaking change.
# - The release's package still finds its job when another team has used the job's idempotency key (tests/releases/collision).
#
# A release without its own directory in tests/releases/programs uses the programs of the release before it.
# The programs of the upcoming release, which tests/releases/build does not list yet, run only with today's package.
#
#   tests/integration/compat/test_package_compatibility.sh [--all] [LANGUAGE...]   python, javascript, ruby, go, elixir; default: all five
#
# The scripts in tests/releases/api print one fact per line, beginning with a public name. Today's package may add facts, but no
# "NAME requires ..." for a name that the release has. A name may change only if the release's own source marks it as internal, which the
# scripts print as "NAME is internal".
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
speed_up_runtimes
api=$root/tests/releases/api collision=$root/tests/releases/collision/collision
pick_port # stays closed, for the tests of unreachable nodes
export CLOSED_URL=http://127.0.0.1:$port KATHIKOND=$kathikond KATHIKON_TIMEOUT=$((30 * factor))s TMPDIR=$scratch "$mark=1"

# The programs wait without deadlines, so this one detects a hang.
bounded() {
  timeout -k 5 $((60 * factor)) "$@"
}

# These functions run in a copy of the programs. use_LANGUAGE selects the package in $1, and sets the arrays `list_api` and `collide`
# to the commands that print its API and that run the collision program. run_LANGUAGE then runs the programs.

use_python() {
  export PYTHONPATH=$1
  list_api=(/usr/bin/python3 -B "$api/api.py") collide=(/usr/bin/python3 -B "$collision.py")
}
run_python() {
  bounded /usr/bin/python3 -B -m unittest -v test_program
}

use_javascript() {
  list_api=(env NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs node api.mjs) collide=(node collision.mjs)
  mkdir node_modules && cp -r "$1" node_modules/kathikon && cp "$api/api.mjs" "$collision.mjs" .
}
run_javascript() {
  bounded node program.mjs | tee printed && contains printed 'all passed'
}

use_ruby() {
  export RUBYLIB=$1/lib PATH=$1/exe:/usr/bin:$PATH MT_NO_PLUGINS=1
  list_api=(ruby "$api/api.rb") collide=(ruby "$collision.rb")
}
run_ruby() {
  bounded ruby program.rb || return 1
  [ ! -d shop ] || (cd shop && bounded ruby program.rb)
}

use_go() {
  export HOME=$scratch GOPROXY=off GOFLAGS=-trimpath GOTOOLCHAIN=local GOWORK=off
  # Programs import the package by its full path since 0.4.0. The collision program uses the short path, which every release has.
  local module=kathikon.example/kathikon.git/client/go
  grep -qF "$module" ./*.go || module=kathikon
  list_api=(go run "$api/api.go" "$1" "$1/kathikontest") collide=(go run -modfile=collision.mod "$collision.go")
  go mod init program && cp go.mod collision.mod && go mod edit -require=kathikon@v0.0.0 -replace=kathikon="$1" collision.mod &&
    go mod edit -require="$module@v0.0.0" -replace="$module=$1"
}
run_go() {
  go test -vet=off -ldflags=-w -c -o program . && bounded ./program -test.v
}

use_elixir() {
  ERL_LIBS=$("$root/tests/support/compile-elixir" "$1") || return 1
  # The compiler's optimizations cost CPU time that other tests need.
  export ERL_LIBS ERL_COMPILER_OPTIONS='[no_ssa_opt]' HOME=$scratch
  list_api=(elixir "$api/api.exs") collide=(elixir "$collision.exs")
}
run_elixir() {
  bounded elixir program.exs
}

# survives_collision LANGUAGE: runs the collision program on a new node, where another team has used the program's key.
survives_collision() (
  start_node "node-$version-$1" --segment_size 8M
  trap 'kill $!' EXIT
  export KATHIKON_URL=http://${node_http[node-$version-$1]}
  local shop mail taken
  shop=$("$kathikon" user set shop 'enqueue:shop.*') && mail=$("$kathikon" user set mail 'enqueue,manage:mail.*') &&
    taken=$(KATHIKON_TOKEN=$shop "$kathikon" enqueue pay --queue shop.pay --key "$1") || exit 1
  {
    KATHIKON_TOKEN=$mail bounded "${collide[@]}"
    "$kathikon" --json show "$taken" | jq -r .state
    "$kathikon" --json jobs --queue "mail.$1" --state cancelled | jq '.jobs | length'
  } | diff - <(printf '%s\n' 'new exists new' available 2)
)

# check_package LANGUAGE NAME TREE: writes the API of the package in that tree to $scratch/LANGUAGE-NAME.api. If NAME is one of
# $running, the programs in $programs must also pass with that package.
check_package() {
  local here=$scratch/$version/$1-$2 runs=
  [[ " $running " != *" $2 "* ]] || runs=yes
  cp -r "$programs/$1" "$here"
  (
    cd "$here" && "use_$1" "$3/client/$1" || exit 1
    [ -e "$scratch/$1-$2.api" ] || "${list_api[@]}" >"$scratch/$1-$2.api" || exit 1
    [ -n "$runs" ] || exit 0
    "run_$1" && { [ "$2" = today ] || survives_collision "$1"; }
  ) >"$here.log" 2>&1 </dev/null ||
    fail "$1: the checks of $version fail with the package of $2:"$'\n'"$(tail -n 60 "$here.log" | cut -c 1-300)"
  "$root/tests/support/skips" "$here.log"
  [ -z "$runs" ] || passed "$1: the programs of ${programs##*/} pass with the package of $2"
}

# keeps_api LANGUAGE
keeps_api() {
  local before=$scratch/$1-$version.api now=$scratch/$1-today.api broken
  [ "$(wc -l <"$before")" -ge 50 ] || fail "$1: the API of $version is too short to be complete: $(cat "$before")"
  # Release 0.4.0 added fields to these Go structs, which cannot be undone. It also renamed these Python parameters, whose positions now
  # have two names. Never extend this list.
  [ "$version" != 0.3.0 ] || sed -i -E -e '/^kathikon\.(Config|Info|Made|NewBatch|NewJob|Options|WorkerConfig) has exactly the fields/d' \
    -e '/^(Attempt|Batch)\.(__init__|when_stopped) argument . is (say|end|then|options)$/d' "$before"
  broken=$(awk 'NR == FNR { before[$0] = $1; next }
    { now[$0] }
    function public(name) { return !((name " is internal") in before) }
    $2 == "requires" && $1 in before && public($1) && !($0 in before) { print "new:  " $0 }
    END { for (fact in before) if (public(before[fact]) && !(fact in now) && fact !~ /^[^ ]+ requires /) print "gone: " fact }
    ' "$before" "$now" | sort -u)
  [ -z "$broken" ] || fail "$1: the API of $version has changed:"$'\n'"$broken"
  passed "$1: all $(sort -u "$before" | wc -l) facts about the API of $version hold"
}

releases=$("$root/tests/releases/build" --list | cut -d ' ' -f 1 | xargs)
running="today 0.3.0 ${releases##* }" # 0.3.0 is the oldest release with programs.
if [ "${1:-}" = --all ]; then running="today $releases" && shift; fi
[ $# -gt 0 ] || set -- python javascript ruby go elixir
for version in $({ "$root/tests/releases/build" --since 0.3.0 && ls "$root/tests/releases/programs"; } | sort -uV); do
  [ ! -d "$root/tests/releases/programs/$version" ] || programs=$root/tests/releases/programs/$version
  commit=$("$root/tests/releases/build" --list | awk -v version="$version" '$1 == version { print $2 }')
  mkdir "$scratch/$version"
  if [ -z "$commit" ]; then
    upcoming=$("$kathikond" --version)
    [ "${upcoming%%~*}" = "kathikond $version" ] || fail "tests/releases/build does not list $version, but this is already $upcoming"
    for language; do check_package "$language" today "$root"; done
    continue
  fi
  git -C "$root" archive "$commit" "${@/#/client/}" | tar -x -C "$scratch/$version" ||
    fail "cannot take the packages of $version from git; in a shallow clone, run git fetch --unshallow"
  for language; do
    check_package "$language" "$version" "$scratch/$version"
    [ "${programs##*/}" != "$version" ] || check_package "$language" today "$root"
    keeps_api "$language"
  done
done
[ -e "$scratch/$1-${releases##* }.api" ] || fail "the packages of the newest release, ${releases##* }, were not checked"
