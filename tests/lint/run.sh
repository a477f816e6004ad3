#!/usr/bin/env bash
# Checks the sources and binaries for problems that the compiler accepts. Each check is the function of the same name below, and
# self_test.sh shows that each can fail.
#
#   tests/lint/run.sh [CHECK...]              runs the given checks, or all
#   tests/lint/run.sh CHECK... -- FILE...     limits the per-file checks to these files
#
# `make lint` builds first. BUILD is the build directory (default build), and CC is the compiler (default gcc).
# shellcheck disable=SC2317 # The checks are called indirectly, by name.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 2
export LC_ALL=C.UTF-8

build=${BUILD:-build}
programs=$build/release
cc=${CC:-gcc}
cores=$(nproc)
include_flags="-I. -Iclient/include -I$build/include"
only=${KTH_LINT_FILES:-} # The files to check, one per line. `make check-changed` sets this variable.

all_checks='format layers packages headers banned libraft phrases markdown cases commands size spelling plants scripts sourcing python elixir golang ruby javascript typescript checkjs man pages calls symbols circles binary asserts tidy analyzer'

# Prints the project's files that match the given find arguments, one per line. A check that compares files with each other
# clears `only`.
files() {
  find . \( -path ./.git -o -path ./build -o -path "./${build#./}" \) -prune -o -type f \( "$@" \) -print | sed 's|^\./||' | sort |
    if [ -n "$only" ]; then comm -12 - <(sort <<<"$only"); else cat; fi
}
c_files() {
  files \( -name '*.c' -o -name '*.h' \)
}
# Prints the product's files with the given extension, excluding tests.
product() {
  files -name "*.$1" | sed -nE '/^(raft_fsm|rpc|node|client)\//p'
}
# Copies the file names on stdin, except for the files that existed at the commit below, even if they have moved since. Those files
# are exempt from the linters that the project adopted later.
exempt_commit=905a58d384037e298a8381474977bd089007f399
new_only() {
  local added
  if added=$(git diff -z --name-only --find-renames=30% -l0 --diff-filter=A "$exempt_commit" -- 2>/dev/null | tr '\0' '\n'); then
    comm -12 - <({ echo "$added" && git ls-files -z -o --exclude-standard | tr '\0' '\n'; } | sort)
  else
    cat >/dev/null
    printf '\nMISSING: the linters for new files did not run, because they need a clone with its history\n' >&2
  fi
}
# Runs a command on the files listed on stdin. An empty list succeeds.
each() {
  xargs -r -d '\n' "$@"
}

# Calls a function on each file listed on stdin, using all cores.
one_by_one() {
  export cc include_flags
  export -f "${1?}"
  # shellcheck disable=SC2016 # The inner shell expands these.
  each -n 1 -P "$cores" bash -c 'set -o pipefail; "$0" "$1"' "$1"
}

# Formatting and clang-tidy's checks differ between versions, and two versions can demand conflicting changes. So these checks run
# only with one version each.
is_tested_version() { # PROGRAM MAJOR
  "$1" --version | grep -q "version $2\." && return 0
  echo "MISSING: $1 did not run, because it is not version $2"
  return 1
}

# The other linters, with the Debian 12 versions that the sources pass. Findings from any other version fail only CI.
declare -A readers=([spelling]='codespell 2.2' [scripts]='shellcheck 0.9' [sourcing]='shellcheck 0.9'
  [python]='mypy 1.0' [elixir]='elixir 1.14' [ruby]='rubocop 1.39')
may_fail() { # CHECK
  local reader version
  read -r reader version <<<"${readers[$1]:-}"
  [ -z "$reader" ] || command "$reader" --version 2>&1 | grep -qE "(^|[^0-9.])${version//./\\.}([^0-9]|\$)"
}

# clang-format splits a type from its name if the trailing comment is too long, so look for that too.
format() {
  local torn bad=0
  torn=$(c_files | each grep -nE '^ +(const )?(struct [a-z_]+|unsigned|bool|char|int|size_t|u?int[0-9]+_t)$')
  [ -z "$torn" ] || { printf '%s: a type is split from its name; shorten the comment\n' "$torn"; bad=1; }
  is_tested_version clang-format 14 || return "$bad"
  c_files | each clang-format --dry-run -Werror || bad=1
  return "$bad"
}

layers() {
  local only=
  c_files | each awk -f tests/lint/layers.awk tests/lint/layers.txt
}

# The language packages have layers too.
packages() {
  local only=
  files -path './client/python/kathikon/*.py' -o -path './client/javascript/lib/*.js' -o -path './client/ruby/lib/kathikon/*.rb' \
    -o -path './client/elixir/lib/*.ex' | each /usr/bin/python3 -B tests/lint/packages.py
}

# Every header must compile alone and tolerate double inclusion. Public headers must also compile as C++.
headers_one() {
  local warn='-Wall -Wextra -Wpedantic -Werror' bad=0
  # C23 allows a struct to be defined twice, so the compiler does not always notice a missing guard.
  grep -qE '^#(ifndef [A-Z0-9_]+_H|pragma once)$' "$1" || { echo "$1: the include guard is missing"; bad=1; }
  case $1 in
  tests/*) set -- "$1" -include stdarg.h -include stddef.h -include setjmp.h -include stdint.h ;; # cmocka.h needs these.
  esac
  # shellcheck disable=SC2086 # These variables hold lists of flags.
  # The declaration is for macro-only headers, because ISO C forbids an empty translation unit.
  printf '#include "%s"\n#include "%s"\nextern int kth_lint;\n' "$1" "$1" |
    $cc -std=c23 -D_GNU_SOURCE $include_flags $warn "${@:2}" -fsyntax-only -xc - || bad=1
  case $1 in
  client/include/*)
    # shellcheck disable=SC2086
    printf '#include "%s"\n#include "%s"\n' "$1" "$1" | g++ -std=c++11 $include_flags $warn -fsyntax-only -xc++ - || bad=1
    ;;
  esac
  return "$bad"
}
headers() {
  files -name '*.h' | one_by_one headers_one
}

banned() {
  files \( -name '*.[ch]' -o -name '*.sh' -o -name '*.awk' -o -name Makefile \) ! -path './tests/lint/*' |
    each awk -f tests/lint/banned.awk tests/lint/banned.txt
}

# Only one file may use the fields of struct raft, or libraft's internal functions. No other function has a name in camel case.
libraft() {
  local found
  found=$(files -path './node/replica/*.[ch]' ! -name libraft_private.c |
    each grep -nHE '(\b(r|replica)->raft\.|\braft->)[a-z]|\b[A-Za-z][a-z]+[A-Z][a-z][A-Za-z]*\(')
  [ -n "$found" ] || return 0
  printf '%s\n  use libraft_private.h for the internals of libraft\n' "$found"
  return 1
}

# Comments and documentation avoid the phrases in phrases.txt.
phrases() {
  { files ! -name LICENSE ! -name '*.NOTICE' | each grep -Il . || true; } |
    each /usr/bin/python3 -B tests/lint/phrases.py tests/lint/phrases.txt
}

# Each page must have one title and no dead relative links. Every `function()` that it names must exist in the sources.
markdown() {
  local only='' bad=0 word place target name
  while read -r word place target; do
    if [ "$word" = link ]; then
      name=./$place
      [ -e "${name%/*}/$target" ] && continue
      printf '%s: dead link to %s\n' "$place" "$target"
    else
      printf '%s %s %s\n' "$word" "$place" "$target"
    fi
    bad=1
  done < <(files -name '*.md' | each awk -f tests/lint/markdown.awk)
  while read -r name; do
    printf 'a page names %s(), which is not in the sources: %s\n' "$name" "$(files -name '*.md' | each grep -l "\`$name()" | xargs)"
    bad=1
  done < <(comm -23 <(files -name '*.md' ! -path './deploy/*' | each grep -hoE '`[a-z][a-z_0-9]+\(\)' | tr -d '`()' | sort -u) \
    <(files ! -name '*.md' ! -path './tests/lint/*' | each grep -IhoE '\b[a-z][a-z_0-9]+\(' | tr -d '(' | sort -u))
  return "$bad"
}

# The cases that tests name must match the list in tests/CASES.md.
cases() {
  local only='' named explained
  [ -e tests/CASES.md ] || return 0
  named=$({
    files -path './tests/*' ! -path './tests/lint/*' ! -name '*.md' | each grep -IhoE '\bC[0-9][0-9](\b|_)|\bc[0-9][0-9]_' |
      tr -d _ | tr c C
    files -path './tests/scenario/cases/c[0-9][0-9]_*' | sed 's|.*/c\(..\)_.*|C\1|'
  } | sort -u)
  explained=$(sed -n 's/^| \(C[0-9][0-9]\) .*/\1/p' tests/CASES.md | sort -u)
  [ "$named" = "$explained" ] && return 0
  printf 'tests/CASES.md: %s: missing from this list, or not named by any test\n' \
    "$(sort <<<"$named"$'\n'"$explained" | uniq -u | xargs)"
  return 1
}

# The page of wire layouts must list each command and query, and its result.
commands() {
  local page=raft_fsm/command/README.md type number layouts results bad=0
  [ -e raft_fsm/command/command_table.h ] || return 0
  layouts=$(sed '/^## Results/,$d' "$page")
  results=$(sed '1,/^## Results/d' "$page" | grep -oE '^\| [A-Z_, ]+ \|')
  while read -r type number; do
    [[ $layouts =~ [*\ ]$number\ ${type#COMMAND_}[*,\ ] ]] || { printf '%s: missing %s %s\n' "$page" "$number" "$type"; bad=1; }
    [[ $results =~ \ ${type#COMMAND_}[,\ ] ]] || { printf '%s: missing the result of %s\n' "$page" "$type"; bad=1; }
  done < <(sed -nE 's/^ +X\(([A-Z_]+), ([0-9]+), .*/\1 \2/p' raft_fsm/command/command_table.h)
  return "$bad"
}

size() {
  local only='' large pages bad=0
  large=$(files -size +500k)
  [ -z "$large" ] || { printf '%s: larger than 500 KB\n' "$large"; bad=1; }
  # The compressed dashboard must load within 200 ms at 5 Mbit/s.
  pages=$(files -path './client/dashboard/*' ! -name '*.md' | each gzip -9nc | wc -c)
  [ "$pages" -le 120000 ] || { printf 'client/dashboard: %d bytes compressed, more than 120,000\n' "$pages"; bad=1; }
  return "$bad"
}

spelling() {
  files ! -name LICENSE ! -name '*.NOTICE' ! -path '*/corpus/*' | each codespell --ignore-words=tests/lint/spelling.txt
}

# Each string that the simulator's injected bugs replace must occur exactly once.
plants() {
  [ ! -e tests/sim/plants.txt ] || awk '
    function rest(line) { sub(/^[a-z]+ */, "", line); return line }
    $1 == "plant" { plant = $2 }
    $1 == "file" { file = rest($0) }
    $1 == "from" {
      text = rest($0)
      count = 0
      while ((getline line <file) > 0) if (index(line, text)) count++
      close(file)
      if (count != 1) { printf "tests/sim/plants.txt: %s: expected exactly one match in %s: %s\n", plant, file, text; bad = 1 }
    }
    END { exit bad }' tests/sim/plants.txt
}

shell_scripts() {
  {
    files -size -500k | each awk '/^#!.*[\/ ](ba)?sh( |$)/ { print FILENAME } { nextfile }'
    files -name '*.sh' -o -name '*.bash' | new_only # A sourced script has no shebang line.
  } | sort -u
}
sources_helpers='# shellcheck .*source=tests/'

# Runs shellcheck, and also rejects `read -t`. If the timeout expires before the read starts, bash 5.2 may leave SIGCHLD blocked
# and never see another child exit. `read -t 0`, which only polls, is safe.
# ShellCheck would analyze the tests' helpers again for each script, so the checks that need them are left to `sourcing`.
scripts() {
  local all timed bad=0
  all=$(shell_scripts)
  [ -n "$all" ] || return 0
  timed=$(grep -v '^tests/lint/' <<<"$all" | each grep -nHE '\bread( -[a-su-z]+)* -[a-su-z]*t *[^ 0]' | grep -v ':[0-9]*: *#')
  [ -z "$timed" ] || { printf '%s\n  read -t with a timeout may hang; use sleep and then read -t 0\n' "$timed"; bad=1; }
  { each grep -L "$sources_helpers" <<<"$all" || true; } | each -n 10 -P "$cores" shellcheck -x || bad=1
  { each grep -l "$sources_helpers" <<<"$all" || true; } | each -n 10 -P "$cores" shellcheck -e SC1091,SC2034,SC2119,SC2120,SC2154 || bad=1
  return "$bad"
}
# Runs shellcheck on the scripts together with the helpers that they source, which also finds unused and unassigned variables.
sourcing() {
  { shell_scripts | each grep -l "$sources_helpers" || true; } | each -n 10 -P "$cores" shellcheck -x
}

# Finds undefined names and unused imports, and type-checks everything except tests. Each file outside the package is checked separately.
python() {
  local bad=0
  { files -name '*.py' && files -name run | each awk 'FNR == 1 && /^#!.*python/ { print FILENAME }'; } | each pyflakes3 || bad=1
  files -name '*.py' ! -path './tests/*' ! -path '*/kathikon_tests/*' | sed -E 's|^(client/python/kathikon)/.*|\1|' | uniq |
    MYPYPATH=client/python each -n 1 mypy --strict --no-error-summary --cache-dir="$build/lint/mypy" || bad=1
  return "$bad"
}

# Checks formatting, and runs go vet.
golang() {
  local odd setting bad=0
  [ -n "$(files -name '*.go')" ] || return 0
  odd=$(files -name '*.go' | each gofmt -l)
  [ -z "$odd" ] || { printf '%s: not formatted with gofmt\n' "$odd"; bad=1; }
  while IFS= read -r setting; do export "${setting?}"; done < <(tests/support/go-settings)
  [ ! -e client/go ] || (cd client/go && go vet ./...) || bad=1
  return "$bad"
}

# Runs ESLint on the files listed on stdin. Debian's ESLint cannot parse today's JavaScript, so the linters are pinned npm packages.
run_eslint() {
  local names modules
  names=$(cat)
  [ -n "$names" ] || return 0
  modules=$(tests/support/environment locked tests/lint/javascript)/node_modules || return 1
  each env "NODE_PATH=$modules" "$modules/.bin/eslint" --max-warnings 0 -c tests/lint/javascript/eslint.config.cjs <<<"$names"
}
javascript() {
  files -name '*.js' -o -name '*.[cm]js' | run_eslint
}
typescript() {
  files -name '*.ts' -o -name '*.[cm]ts' -o -name '*.tsx' | new_only | run_eslint
}

# Type-checks the new JavaScript sources. tsc also checks the older files that they import, so those files' errors are dropped.
checkjs() {
  local new modules errors
  new=$(files \( -name '*.js' -o -name '*.[cm]js' \) ! -path '*/tests/*' ! -path '*/test/*' | new_only)
  [ -n "$new" ] || return 0
  modules=$(tests/support/environment locked tests/lint/javascript)/node_modules || return 1
  errors=$(each "$modules/.bin/tsc" --checkJs --strict --noEmit --skipLibCheck --target esnext --module preserve \
    --typeRoots "$modules/@types" --types node <<<"$new" 2>&1) && return 0
  awk -F '(' 'NR == FNR { new[$0]; next }
    /^[^ ]/ { exempt = /js\([0-9]+,[0-9]+\): error / && !($1 in new) }
    !exempt { print; bad = 1 }
    END { exit bad }' <(echo "$new") - <<<"$errors"
}

# Checks formatting, and finds mistakes that Ruby would report only at run time.
ruby() {
  files -name '*.rb' -o -name '*.gemspec' -o -name Rakefile -o -path '*/exe/*' | each rubocop --config tests/lint/rubocop.yml --cache false --format emacs
}

# Checks formatting, compiler warnings and type specs. Dialyzer loads only the most used modules, because all of OTP takes
# minutes.
elixir() {
  local bad=0 made beams
  made=$(realpath -m "$build/lint/elixir")
  export MIX_HOME=$made MIX_BUILD_PATH=$made/build
  files -name '*.ex' -o -name '*.exs' | each mix format --check-formatted --dot-formatter client/elixir/.formatter.exs || bad=1
  [ -e client/elixir/mix.exs ] && [ -n "$(files -path './client/elixir/*')" ] || return "$bad"
  (cd client/elixir && mix compile --warnings-as-errors) || return 1
  beams=$(command elixir -e 'for module <- [:lists, :maps, :gen_server, Access, Application, Enum, Exception, GenServer, Inspect, Keyword, Map] ++
    [Process, Stream, String, Supervisor], do: module |> :code.which() |> Path.expand() |> IO.puts()')
  export ERL_LIBS=${beams##*$'\n'}
  ERL_LIBS=${ERL_LIBS%/*/ebin/*}
  [ -e "$made/plt" ] || each dialyzer --quiet --build_plt --output_plt "$made/plt" <<<"$beams" >/dev/null
  dialyzer --quiet --plt "$made/plt" --no_check_plt -Wno_improper_lists "$MIX_BUILD_PATH"/lib/*/ebin/*.beam || bad=1
  return "$bad"
}

man() {
  files -name '*.[1358]' | each mandoc -T lint -W warning
}

# differs FILE1 FILE2 MESSAGE: prints each line that is only in the first sorted file, and succeeds if there is one.
differs() {
  local line found=1
  while IFS= read -r line; do
    printf '%s: %s\n' "$line" "$3"
    found=0
  done < <(comm -23 "$1" "$2")
  return "$found"
}

# The library's headers, exported symbols, man pages and status codes must be consistent.
pages() {
  local to bad=0
  to=$(mktemp -d) || return 1
  awk -v to="$to" -f client/man/pages.awk client/man/pages.txt client/include/kathikon/*.h "$build"/include/kathikon/*.h || bad=1
  mandoc -T lint -W warning "$to"/*.3 || bad=1
  sort "$to/functions" >"$to/declared"
  sed -n 's/^ *\(kth_[a-z_0-9]*\);$/\1/p' client/lib/libkathikon.map | sort >"$to/exported"
  differs "$to/declared" "$to/exported" 'in a header, but not in client/lib/libkathikon.map' && bad=1
  differs "$to/exported" "$to/declared" 'in client/lib/libkathikon.map, but not in any header' && bad=1
  sed -n 's/^ *X(\(ERR_[A-Z_]*\|OK\), [0-9]*, .*/KTH_\1/p' raft_fsm/base/status.h | sort >"$to/codes"
  sed -n 's/^\.It Dv //p' client/man/libkathikon.3 | sed 's/ , /\n/g' | sort >"$to/explained"
  differs "$to/codes" "$to/explained" 'a status code that client/man/libkathikon.3 does not document' && bad=1
  differs "$to/explained" "$to/codes" 'documented in client/man/libkathikon.3, but not a status code' && bad=1
  rm -rf -- "$to"
  return "$bad"
}

# Each library function that contacts the cluster must be tested under faults. The exceptions are the administrative functions,
# and those that a tested function calls, such as kth_find() and the functions that end in _with.
calls() {
  local tried=tests/integration/harness/every_call.c name bad=0
  while read -r name; do
    grep -qsw "$name" "$tried" || { printf '%s: not tested in %s\n' "$name" "$tried"; bad=1; }
  done < <(cat client/include/kathikon/*.h | tr -s '\n ' ' ' | grep -oE 'kth_[a-z_]+\(struct kth_client \*client\b' | sed 's/(.*//' |
    grep -vE '^kth_(client_.*|cluster_.*|users?|user_.*|backup|upgrade|find|group_jobs|.*_with)$')
  return "$bad"
}

# The state machine may use only the external symbols on the allowlist.
symbols() {
  local archive=$programs/libfsm.a outside
  if [ ! -e "$archive" ]; then
    echo "MISSING: $archive has not been built"
    return 0
  fi
  outside=$(nm -A "$archive" 2>/dev/null | awk '
    FILENAME != "-" { if ($1 !~ /^#/) allowed[$1] = 1; next }
    NF < 2 { next }
    $(NF - 1) ~ /^[TDBRVWC]$/ { defined[$NF] = 1 }
    $(NF - 1) == "U" && $0 !~ /:assert\.o:/ { wanted[$NF] = $1 }
    END { for (s in wanted) if (!(s in defined) && !(s in allowed)) print wanted[s] " " s }
  ' tests/lint/raft_fsm_symbols.allow - | sort)
  [ -z "$outside" ] && return 0
  printf '%s: raft_fsm may not use this symbol (see tests/lint/raft_fsm_symbols.allow)\n' "$outside"
  return 1
}

# The files of each listed library or directory must not call each other in a cycle. References to data, such as the CLI's command
# table, do not count. rpc/server is checked by its object files, because libserver.a also holds rpc/http and rpc/api.
circles() {
  local unit objects circle bad=0
  for unit in lib{client,cli,node,storage,peers}.a rpc/server; do
    objects=("$programs/$unit")
    if [ -d "$unit" ]; then mapfile -t objects < <(find "$unit" -name '*.c' | sed "s|^|$programs/|; s/c\$/o/"); fi
    [ -e "${objects[0]}" ] || continue
    circle=$(nm -A "${objects[@]}" 2>/dev/null | awk '
      NF < 2 { next }
      { n = split($1, place, ":"); file = place[n - 1]; sub(/.*\//, "", file) }
      $(NF - 1) ~ /^[TW]$/ { home[$NF] = file }
      $(NF - 1) == "U" { called[file, $NF] }
      END {
        for (call in called) {
          split(call, part, SUBSEP)
          if (part[2] in home && home[part[2]] != part[1]) print part[1], home[part[2]]
        }
      }' | sort -u | tsort 2>&1 >/dev/null) && continue
    printf '%s: call cycle between these files: %s\n' "$unit" "$(sed -n 's/^tsort: \(.*\)\.o$/\1.c/p' <<<"$circle" | xargs)"
    bad=1
  done
  return "$bad"
}

# Inspects the binaries to confirm that the hardening flags reached the linker.
binary() {
  local program bad=0 facts wanted
  for program in "$programs/kathikond" "$programs/kathikon"; do
    [ -e "$program" ] || continue
    facts=$(readelf -W -h -d -l "$program")
    for wanted in 'Type: +DYN ' 'GNU_RELRO' 'BIND_NOW' 'Flags: .*PIE' 'GNU_STACK .* RW +0x'; do
      grep -qE "$wanted" <<<"$facts" && continue
      printf "%s: readelf shows no '%s'\n" "$program" "$wanted"
      bad=1
    done
    if grep -q 'NEEDED.*libraft' <<<"$facts"; then
      printf '%s: libraft is linked dynamically\n' "$program"
      bad=1
    fi
  done
  return "$bad"
}

# Assertions must have no side effects. With KTH_PROVE_ASSERTS_PURE, the optimizer removes a pure condition together with its
# reference to an undefined variable (see assert.h). Functions in the condition must therefore be static or inline.
asserts_one() {
  local assembly
  # shellcheck disable=SC2086
  assembly=$($cc -std=c23 -D_GNU_SOURCE $include_flags -w -O2 -DKTH_PROVE_ASSERTS_PURE -S -o - "$1") || return 1
  grep -q kth_assert_has_a_side_effect <<<"$assembly" || return 0
  printf '%s: an assertion has a side effect, or calls a function that might\n' "$1"
  return 1
}
asserts() {
  { product c | each grep -l KTH_ASSERT || true; } | one_by_one asserts_one
}

# Runs clang-tidy with the given options on the files listed on stdin. A process takes several files, because its start is costly.
run_tidy() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  include_flags=$include_flags each -n 8 -P "$cores" sh -c 'clang-tidy-22 --quiet "$@" -- -std=c23 -D_GNU_SOURCE $include_flags 2>/dev/null' sh "$@"
}
# Runs clang-tidy without its path-sensitive analyzer, which takes most of the time.
tidy() {
  local omitted=${1--clang-analyzer-*} new_headers bad=0
  is_tested_version clang-tidy-22 22 || return 0
  product c | run_tidy "--checks=$omitted" || bad=1
  # Findings in the older headers that a new test includes do not count.
  new_headers=$({ echo none && only='' files -path './tests/*.h' | new_only; } | paste -sd '|')
  files -path './tests/*.c' | new_only | run_tidy "--checks=$omitted" "--header-filter=(^|/)($new_headers)\$" || bad=1
  return "$bad"
}
# Runs clang-tidy with all checks.
analyzer() {
  tidy ''
}

checks=()
while [ $# -gt 0 ] && [ "$1" != -- ]; do
  checks+=("$1")
  shift
done
[ $# -eq 0 ] || printf -v only '%s\n' "${@:2}"
only=$(printf %s "$only" | each realpath -sm --relative-to=. --)
[ "${#checks[@]}" -gt 0 ] || read -ra checks <<<"$all_checks"
failed=0
for check in "${checks[@]}"; do
  case " $all_checks " in
  *" $check "*) ;;
  *)
    printf 'lint: unknown check %s; the checks are: %s\n' "$check" "$all_checks" >&2
    exit 2
    ;;
  esac
  start=$SECONDS
  if output=$("$check" 2>&1); then
    if grep '^MISSING: ' <<<"$output"; then
      printf 'lint  %-10s skipped\n' "$check"
    elif [ -z "$only" ]; then
      printf 'lint  %-10s ok%s (%d s)\n' "$check" "${output:+ $output}" $((SECONDS - start))
    fi
  elif ! may_fail "$check"; then
    printf '%s\nMISSING: lint %s has findings, which may be wrong because the installed version is not %s\n' "$output" "$check" "${readers[$check]}"
  else
    printf '%s\nlint  %-10s FAIL\n' "$output" "$check"
    failed=1
  fi
done
exit "$failed"
