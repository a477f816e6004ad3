#!/usr/bin/env bash
# Injects the bugs of plants.txt into a copy of the tree, one at a time, and prints what detects each. The simulator tries a
# plant's recorded seed first, and then the seeds 1 to SEEDS. Exits with 1 if a bug is not found, or if it first violates an
# invariant that is not listed for it. A bug that names a scripted test instead must make that test fail.
# One that names a promise must break it in the fixed seeds of tests/promises.
#
#   tests/sim/planted.sh DIRECTORY [SEEDS] [PLANT...]    builds the copy in DIRECTORY; `make sim-planted` runs this
#
# Without PLANT, it runs every plant and writes each new seed to plants.txt.
set -euo pipefail
cd "$(dirname "$0")/../.."
unset MAKEFLAGS MFLAGS MAKELEVEL VARIANT BUILD # The calling make must not configure the copy's build.

directory=${1:?usage: $0 DIRECTORY [SEEDS] [PLANT...]}
seeds=${2:-500}
shift; [ $# -eq 0 ] || shift
rm -rf -- "$directory/tree"
mkdir -p "$directory/tree/build/release"
copy=$(cd "$directory/tree" && pwd)
plants=$copy/tests/sim/plants.txt

# Prints the file of the copy with the replacements of the plant.
plant() { # NAME FILE
  awk -v plant="$1" -v file="$2" '
    function rest(line) { sub(/^[a-z]+ */, "", line); return line }
    NR == FNR {
      if ($1 == "plant") on = rest($0) == plant
      if ($1 == "file") at = rest($0) == file
      if (on && at && $1 == "from") from[++n] = rest($0)
      if (on && at && $1 == "to") to[n] = rest($0)
      next
    }
    {
      for (i = 1; i <= n; i++) {
        place = index($0, from[i])
        if (!place) continue
        $0 = substr($0, 1, place - 1) to[i] substr($0, place + length(from[i]))
        found[i]++
      }
      print
    }
    END {
      for (i = 1; i <= n; i++) if (found[i] != 1) { print "not once in " file ": " from[i] > "/dev/stderr"; exit 1 }
    }' "$plants" "$copy/$2.sound"
}

# Prints the value after WORD in the lines of the plant NAME.
field() { # NAME WORD
  awk -v plant="$1" -v word="$2" '
    $1 == "plant" { on = $2 == plant }
    on && $1 == word { sub(/^[a-z]+ */, ""); print }' "$plants"
}

# Restores the planted files, and marks their objects as outdated.
unplant() {
  local file
  while read -r file; do
    touch -c -d @0 "$copy/build/release/${file%.c.sound}.o"
    mv "$copy/$file" "$copy/${file%.sound}"
  done < <(find "$copy" -name build -prune -o -name '*.sound' -printf '%P\n')
}

# Builds PROGRAM with the plant. A plant may cause warnings.
build() { # NAME PROGRAM
  local file status=0
  for file in $(field "$1" file | sort -u); do
    mv "$copy/$file" "$copy/$file.sound"
    plant "$1" "$file" >"$copy/$file"
  done
  make -s -C "$copy" DEVELOPER=0 "build/release/$2" >"$log" 2>&1 || status=$?
  unplant
  [ "$status" -eq 0 ] || { tail -5 "$log"; exit 2; }
}

run() { # PROGRAM ARGUMENT...
  (cd "$copy" && "build/release/$1" "${@:2}") >"$log" 2>&1
}

is_listed() { [[ " $by " == *" $found "* ]]; }

# Runs the simulator until a seed fails, and sets `seed` and `found`. A crash is reported without the time.
search() { # FIRST COUNT
  local failure=$'\n''seed ([0-9]+): (at [0-9]+ ms: )?([^: ]+)'
  seed=- found=nothing
  if ! run tests/sim/sim_main --seed "$1" --count "$2" --first && [[ $(<"$log") =~ $failure ]]; then
    seed=${BASH_REMATCH[1]} found=${BASH_REMATCH[3]}
  fi
}

# Sets `found` if a scripted test passes without the plant, and fails with it.
detect() { # PROGRAM ARGUMENT...
  build '' "$1"
  run "$@" || return 0
  build "$name" "$1"
  run "$@" || found=$by
}

# Sets `found` if the promise test reports that the plant has broken its promise.
judge() {
  build '' kathikon
  build "$name" kathikond
  KTH_BUILD=build/release "$copy/tests/promises/main.py" --shrink 0 >"$log" 2>&1 || true
  ! grep -qE "^ *[0-9]+  ${by#promise-} " "$log" || found=$by
}

record() { # NAME SEED
  sed -i -e "/^plant $1\$/,/^\$/ { /^seed /d; /^by /a seed  $2" -e '}' tests/sim/plants.txt
}

cp -a Makefile client deploy docs node raft_fsm rpc tests "$copy"
# The caller's build has already installed the packages, and compiled libraft and the sources, whose copies keep their times.
built=${KTH_BUILD:-build/release}
for part in "$built"/../{installed,raft,include,libraft.ok}; do
  [ ! -e "$part" ] || cp -a "$part" "$copy/build"
done
[ ! -d "$built" ] || env -C "$built" find . -path ./logs -prune -o \( -name '*.[od]' -o -name flags \) \
  -exec cp -a --parents -t "$copy/build/release" {} +

bad=0
print_row() { printf '%-30s %-18s %-5s %s\n' "$@"; }
print_row plant 'found by' seed 'what it is'
mapfile -t names < <(sed -n 's/^plant //p' "$plants")
for name in "${@:-${names[@]}}"; do
  log=$directory/$name.log by=$(field "$name" by) recorded=$(field "$name" seed) seed=- found=nothing
  case $by in
  I[0-9]*)
    build "$name" tests/sim/sim_main
    [ -z "$recorded" ] || search "$recorded" 1
    is_listed || search 1 "$seeds"
    if is_listed && [ "$seed" != "$recorded" ] && [ $# -eq 0 ]; then record "$name" "$seed"; fi
    ;;
  promise-[1-4])
    judge
    ;;
  tests/scenario/*)
    detect tests/scenario/scenario_main "$by"
    ;;
  test_* | tests/*)
    detect "${by/#test_/tests/unit/node/replica/test_}"
    ;;
  *)
    echo "tests/sim/plants.txt has no plant $name that names an invariant or a test" >&2
    exit 2
    ;;
  esac
  print_row "$name" "${found##*/}" "$seed" "$(field "$name" what)"
  is_listed || { echo "  FAILED: $name must be found by $by; see $log"; bad=1; }
done
exit "$bad"
