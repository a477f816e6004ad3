#!/usr/bin/env bash
# Counts the instructions per job in the codecs and the state machine, and compares them with the table in
# tests/bench/README.md. Fails if a count grew by more than 10%. Unlike timings, instruction counts are exactly repeatable.
#
#   tests/bench/counts.sh            compares (part of `make check`)
#   tests/bench/counts.sh --write    rewrites the table; commit it with the change that caused the growth, and explain why
#
# Instructions in libc are excluded, because libc selects functions such as memcpy by processor. The counts also depend on the
# compiler, so with another version than the table's the script prints a note and skips the comparison.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 2
export LC_ALL=C

program=${KTH_BUILD:-build/release}/tests/bench/bench_codec
table=tests/bench/README.md
grown_percent=10
payloads_percent=2

die() {
  printf 'counts: %s\n' "$*" >&2
  exit 1
}

# Prints `phase instructions`, for each job, from callgrind's dumps: the lines of cost that belong to an object of ours.
# A line after `calls=` is the cost of the callee once more.
read_dumps() {
  awk -v jobs=4000 '
    FNR == 1 { if (name) print name, int(own / jobs + 0.5); name = ""; own = mine = skip = 0 }
    /^desc: Trigger: Client Request: / { name = $NF }
    /^ob=/ {
      id = $0; sub(/^ob=/, "", id); sub(/ .*/, "", id)
      if ($0 ~ / /) ours[FILENAME, id] = $0 ~ /\/bench_codec$/
      mine = ours[FILENAME, id]
      next
    }
    /^cob=/ { id = $1; sub(/^cob=/, "", id); if ($0 ~ / /) ours[FILENAME, id] = $0 ~ /\/bench_codec$/; next }
    /^calls=/ { skip = 1; next }
    /^[-+*0-9]/ { if (!skip && mine) own += $2; skip = 0 }
    END { if (name) print name, int(own / jobs + 0.5) }' "$@"
}

[ -x "$program" ] || die "$program is not there; run make $program first"
command -v valgrind >/dev/null || die 'valgrind is missing; deploy/install-deps installs it'
compiler="$(${CC:-gcc} --version | head -1)"
folder=$(mktemp -d) || exit 1
trap 'rm -rf "$folder"' EXIT

# count NAME [ARGUMENT]: runs the program, and writes its counts to $folder/NAME.
count() {
  timeout $((120 * ${KTH_TIME_FACTOR:-1})) valgrind -q --tool=callgrind --callgrind-out-file="$folder/$1.out" "$program" 1 "${@:2}" >"$folder/log" 2>&1 || {
    cat "$folder/log"
    die 'callgrind did not run the program to its end'
  }
  read_dumps "$folder/$1".out.* | sort >"$folder/$1"
  [ "$(wc -l <"$folder/$1")" -eq 23 ] || die "23 phases were expected: $(tr '\n' ' ' <"$folder/$1")"
}

count now
count memory in-memory
awk -v limit="$payloads_percent" '
  $1 ~ /^fsm_(enqueue|claim|complete)$/ { if (NR == FNR) memory += $2; else now += $2 }
  END {
    percent = 100 * (now - memory) / memory
    printf "jobs of 100 bytes: %d instructions, %+.1f %% compared with payload_max = 0 (limit: %d %%)\n", now, percent, limit
    exit percent > limit
  }' "$folder/memory" "$folder/now" || die 'storing large args on disk costs small jobs too many instructions'

if [ "${1:-}" = --write ]; then
  awk -v compiler="$compiler" -v now="$folder/now" '
    /^<!-- counts -->/ {
      print; print ""; print "Compiler: " compiler; print ""
      print "| one job | instructions |"; print "|---|---|"
      while ((getline line < now) > 0) { split(line, word, " "); print "| " word[1] " | " word[2] " |" }
      print ""; inside = 1; next
    }
    /^<!-- end of counts -->/ { inside = 0 }
    !inside { print }' "$table" >"$folder/table" && cp "$folder/table" "$table"
  exit
fi

awk '/^<!-- counts -->/ { inside = 1 } /^<!-- end of counts -->/ { inside = 0 } inside' "$table" >"$folder/then"
then_compiler=$(sed -n 's/^Compiler: //p' "$folder/then")
if [ "${compiler##* }" != "${then_compiler##* }" ]; then # The last word is the version, without Debian's revision.
  printf 'MISSING: the counts in %s are those of "%s", but the compiler is "%s"\n' "$table" "$then_compiler" "$compiler"
  exit 0
fi
awk -v limit="$grown_percent" -v table="$table" '
  NR == FNR { if ($1 == "|" && $4 + 0 > 0) then[$2] = $4; next }
  !($1 in then) { printf "counts: %s has no count of %s\n", table, $1; bad = 1; next }
  {
    percent = 100 * ($2 - then[$1]) / then[$1]
    printf "%-24s %6d instructions, %+.1f %%\n", $1, $2, percent
    if (percent > limit) { printf "counts: %s grew by more than %d %%\n", $1, limit; bad = 1 }
  }
  END {
    if (bad) print "counts: if it must be so, write the table anew (tests/bench/counts.sh --write), commit it and say why"
    exit bad
  }' "$folder/then" "$folder/now"
