#!/usr/bin/env bash
# Everything that the programs, scripts and monitoring of an earlier release rely on is unchanged. Each list below is generated from
# that release and from this tree, and every line of the first list must be in the second.
#
#   tests/integration/compat/test_compatibility.sh [VERSION]      a release of tests/releases/build; the default is each in turn
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose "$@"
cd "$root" || exit 1

# This one, laid out like an installed one.
ours=$scratch/ours
mkdir -p "$ours"/{bin,sbin,lib,include/kathikon}
ln -s "$kathikon" "$ours/bin"
ln -s "$kathikond" "$ours/sbin"
ln -s "$(realpath "$(dirname "$build")")/release/libkathikon.so.1" "$ours/lib"
ln -s "$root"/client/include/kathikon/*.h "$(realpath "$(dirname "$build")")"/include/kathikon/*.h "$ours/include/kathikon"

# A node of each, with one of everything, which is made while we look at the rest.
declare -A nodes pages
fills=()
fill_build "$release" "$version"
for prefix in "$release" "$ours"; do
  name=${prefix##*/}-node
  kathikond=$prefix/sbin/kathikond start_node "$name" --segment_size 8M
  nodes[$prefix]=$KATHIKON_NODES pages[$prefix]=${node_http[$name]}
  LD_LIBRARY_PATH=$release/lib "$scratch/fill" first >"$scratch/fill-$name" 2>&1 &
  fills+=($!)
done

# kept LIST: a function below that prints it for the release that is installed in $1.
kept() {
  local gone
  "$1" "$release" | sort -u >"$scratch/before"
  "$1" "$ours" | sort -u >"$scratch/now"
  [ -s "$scratch/before" ] || fail "$1: nothing to compare"
  gone=$(comm -23 "$scratch/before" "$scratch/now")
  [ -z "$gone" ] || fail "$1: gone, or not as it was:"$'\n'"$gone"
  passed "$1: all $(wc -l <"$scratch/before") are there"
}

# ---- The library. Programs have its structs compiled in, so these never change: what comes later is a function of its own ----
includes() {
  (cd "$1/include" && printf '#include <%s>\n' kathikon/*.h)
}
declarations() {
  includes "$1" | cc -std=c11 -E -I"$1/include" - | awk -f tests/releases/declarations.awk
}
constants() {
  includes "$1" | cc -std=c11 -E -dM -I"$1/include" - |
    grep -E '^#define KTH_[A-Z_]+ +[A-Z0-9"(-]' | grep -v 'KTH_VERSION'
}
symbols() {
  nm -D --defined-only "$1/lib/libkathikon.so.1" | cut -d ' ' -f 3
}
kept declarations
kept constants
kept symbols
readelf -d "$ours/lib/libkathikon.so.1" | matches NODELETE || fail 'dlclose() would unmap the library while a DNS lookup runs in it'

# ---- Command lines ----
flags() {
  local command
  "$1/bin/kathikon" completion bash | sed -n "s/^ *'.*') command='\(.*\)' ;;/\1/p" | while IFS= read -r command; do
    echo ">command $command"
    # shellcheck disable=SC2086 # a command may have two words
    "$1/bin/kathikon" $command --help
  done | awk '/^>command / { command = substr($0, 2) } match($0, /^  --[a-z-]+( [^ ]+)?  /) {
    flag = substr($0, 3, RLENGTH - 4)
    sub(/ .*/, " VALUE", flag)
    print command, flag
  }'
}
settings() {
  "$1/sbin/kathikond" --help | sed -n 's/^  \(--[a-z_-]*\).*/\1/p'
}
kept flags
kept settings

# ---- HTTP routes, and each route's query parameters. A client cannot see the name of a path's placeholder ----
routes() {
  curl -fsS "http://${pages[$1]}/v1" |
    jq -r '.routes[] | "\(.method) \(.path | gsub("{[^}]*}"; "{}"))" + ("", "?" + (.arguments | scan("[^ ]+")))'
}
kept routes

# ---- Output of the nodes and the CLI for the same jobs ----
# Lists every key with the type of its value, the exit code, and then the monitoring output.
answers() {
  local words id lost batch later=
  export KATHIKON_NODES=${nodes[$1]}
  id=$("$1/bin/kathikon" --json jobs --queue first.waiting | jq -r '.jobs[0].id')
  lost=$("$1/bin/kathikon" --json dead list --queue first.lost | jq -r '.jobs[0].id')
  batch=$("$1/bin/kathikon" --json batch list | jq -r '.batches[0].id')
  # Commands and flags that 0.3.0 added.
  [ "$version" = 0.2.0 ] || later="before $("$1/bin/kathikon" --json jobs --queue first.follows | jq -r '.jobs[0].id')
queues show first.red.jobs
queues pause first.common --reason moving
batch open --if-failed wait
relay --spool $scratch --status"
  # Commands and flags that 0.4.0 added.
  [[ $version == 0.[23].0 ]] || later+="
groups first.groups
jobs --queue first.groups --group rate
show $(hex first.saved 32)
show $(hex first.moved 32)
checkpoint $(hex first.saved 32)
cron show first.ruled
batch show $(hex first.ruled 32)
queues show first.full
queues set first.full --waiting-max 2
queues redrive first.letters
enqueue w --queue new --key a --group a --expires-in 1h
--yes group move first.turns a first.other
--yes group cancel first.turns b"
  # Commands and flags that 0.5.0 added.
  [[ $version == 0.[234].0 ]] || later+="
tasks --queue first.finished
groups first.groups --largest
jobs --queue first.waiting --task work"
  while IFS= read -r words; do
    [ -n "$words" ] || continue
    echo "\"$words\""
    # shellcheck disable=SC2086
    "$1/bin/kathikon" --json $words 2>/dev/null </dev/null
    echo $?
  done <<END | jq -nr 'foreach inputs as $value (""; if $value | type == "string" then $value else . end;
    "\(.): " + ($value | (numbers | "exit code \(.)"), (paths as $path |
      "\([$path[] | if type == "number" then "[]" else . end] | join(".")) is \(getpath($path) | type)")))' | sed "s/$id/ID/; s/$lost/LOST/; s/$batch/ID/; s/^before [0-9a-f]*/before ID/"
stats
queues
queues show first.set
queues set first.set --lease 10s
queues pause nobody/knows
jobs --queue first.waiting
show $id
show $lost
show 00000000000000000000000000000001
wait $id --for 1ms
dead list
dead retry --queue nothing
cron list
cron show first.yearly
cron run first.yearly
workers
batch open
batch list
batch show $batch
events --limit 300
enqueue w --queue new
enqueue
cancel $id
cancel $id --request
retry $id
delete $id
purge nothing --state available
top --frames 1
cluster status
cluster transfer 9
users
whoami
--yes cluster upgrade
$later
END
  curl -fsS "http://${pages[$1]}/healthz" "http://${pages[$1]}/readyz" >/dev/null && echo 'healthz and readyz'
  curl -fsS "http://${pages[$1]}/metrics" | sed -n 's/="[^"]*"/=/g; s/^\([a-z].*\) .*/\1/p'
}
for fill in "${fills[@]}"; do wait "$fill" || fail "$(cat "$scratch"/fill-*)"; done
kept answers

# ---- The release's CLI keeps working when another team has taken its id ----
export KATHIKON_NODES=${nodes[$ours]}
shop=$("$kathikon" user set shop 'enqueue:shop.*' 2>/dev/null)
mail=$("$kathikon" user set mail 'enqueue,manage:mail.*' 2>/dev/null)
taken=00000000000000000000000000004711
as_mail() {
  KATHIKON_TOKEN=$mail "$release/bin/kathikon" "$@"
}
KATHIKON_TOKEN=$shop "$kathikon" enqueue w --queue shop.pay --id "$taken" >/dev/null || fail 'the first team cannot enqueue'
for _ in 1 2; do
  printed=$(as_mail enqueue w --queue mail.first --id "$taken") || fail 'the second team cannot enqueue'
  expected=$taken # Since 0.4.0, the CLI prints the scoped id instead.
  [[ $version == 0.[23].0 ]] || expected=$(as_mail --json jobs --queue mail.first | jq -r '.jobs[0].id')
  [ "$printed" = "$expected" ] || fail "the enqueue prints the id $printed instead of $expected"
done
as_mail enqueue w --queue mail.second --after "$taken" >/dev/null || fail 'the requested id cannot be a dependency'
[ "$(as_mail --json jobs --queue mail.first | jq '.jobs | length')" = 1 ] || fail 'the repeat created a second job'
as_mail cancel "$taken" >/dev/null || fail 'the job cannot be cancelled by the requested id'
[ "$(as_mail --json show "$taken" | jq -r '.queue + " " + .state')" = 'mail.first cancelled' ] || fail 'the wrong job is shown'
[ "$("$kathikon" --json show "$taken" | jq -r .state)" = available ] || fail "the other team's job was cancelled"
passed "the CLI of $version finds its job after a collision"

# ---- Today's CLI works with the release's node, or reports that the node is too old ----
for command in status 'search order' errors running 'cancel --task w --dry-run'; do
  # shellcheck disable=SC2086 # The command is a list of words.
  "$kathikon" --nodes "${nodes[$release]}" $command &>"$scratch/said" && continue
  [[ $version == 0.[1-4].0 ]] || fail "$command: $(cat "$scratch/said")"
  expect_text "$scratch/said" 'a node may be too old'
done
passed "the search commands work with a node of $version, or ask for an upgrade"
