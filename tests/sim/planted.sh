#!/usr/bin/env bash
# Injects the bugs of plants.txt into a copy of the tree, one at a time, and prints how many seeds the simulator needs to find
# each. Exits with 1 if a bug is not found, or if it first violates an invariant that is not listed for it. A bug that lists a
# unit test of the replica instead must make that test fail.
#
#   tests/sim/planted.sh DIRECTORY [SEEDS] [PLANT...]    builds the copy in DIRECTORY; `make sim-planted` runs this
set -euo pipefail
cd "$(dirname "$0")/../.."
unset MAKEFLAGS MFLAGS MAKELEVEL VARIANT BUILD # what is built in the copy is not for the make that called us to say

folder=${1:?the folder for the copy is missing}
seeds=${2:-500}
shift; [ $# -eq 0 ] || shift
[ "$seeds" -gt 1 ] || seeds=2 # of a single one the simulator tells more than whether it holds
copy=$folder/tree
mkdir -p "$copy"
# What was built there before is used again, as far as its sources are as old as they were.
find "$copy" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
git ls-files -z -co --exclude-standard | xargs -0 cp -p --parents -t "$copy"
copy=$(cd "$copy" && pwd)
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

bad=0
printf '%-26s %-13s %-6s %s\n' plant 'found by' seeds 'what it is'
while read -r name; do
  [ $# -eq 0 ] || [[ " $* " == *" $name "* ]] || continue
  files=$(field "$name" file | sort -u)
  for file in $files; do
    mv "$copy/$file" "$copy/$file.sound"
    plant "$name" "$file" >"$copy/$file"
  done
  by=$(field "$name" by)
  if [[ $by == test_* ]]; then
    run=("build/release/tests/unit/node/replica/$by")
  else
    run=(build/release/tests/sim/sim_main --seed 1 --count "$seeds" --jobs 1 --first)
  fi
  make -s -C "$copy" "${run[0]}" >"$folder/$name.log" 2>&1 || { tail -5 "$folder/$name.log"; exit 2; }
  status=0
  (cd "$copy" && "${run[@]}") >"$folder/$name.log" 2>&1 || status=$?
  for file in $files; do
    mv "$copy/$file.sound" "$copy/$file"
    touch -d @0 "$copy/build/release/${file%.c}.o" # it is of the plant
  done
  # "seed 3: at 1200 ms: I5: a stale token ..."; a program that crashed tells no time.
  line=$(grep -m 1 '^seed [0-9]*: ' "$folder/$name.log" || true)
  fault=${line#seed *: }
  fault=${fault#at * ms: }
  seed=${line#seed }
  seed=${seed%%:*}
  promise=$(sed -n 's/^\(I[0-9]*\): .*/\1/p' <<<"$fault")
  [ -n "$line" ] || { promise=nothing seed='>'$seeds; }
  if [[ $by == test_* ]]; then
    seed=-
    [ "$status" -eq 0 ] || promise=$by
  fi
  printf '%-26s %-13s %-6s %s\n' "$name" "${promise:-?}" "$seed" "$(field "$name" what)"
  [[ -n $promise && " $by " == *" $promise "* ]] && continue
  printf '  %s is to be found by %s%s\n' "$name" "${by:-nobody: plants.txt does not say}" "${fault:+, not by: $fault}"
  bad=1
done < <(sed -n 's/^plant //p' "$plants")
exit "$bad"
