#!/usr/bin/env bash
# Tests what deploy/ and `make install` ship: the configurations start, the installation is complete, systemd accepts the units,
# and the documented events, exit codes and files are correct.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "$0")/../shell/common.sh"
cd "$root" || exit 1
files=node/storage/README.md
codes=node/man/kathikond.8
events=docs/reference/log-events.md

# ---- The configurations ----

for file in deploy/config/*.conf; do
  "$kathikond" --config "$file" --data "$scratch/unused" --check-config >"$scratch/out" 2>&1 || fail "$file: $(cat "$scratch/out")"
done

# Uses a shipped configuration, changing only the ports and the data directory.
start_node single --config deploy/config/single.conf --listen_http 127.0.0.1:0
stats_answer() {
  "$kathikon" --nodes "$1" --timeout 2s stats >/dev/null 2>&1
}
within 20 stats_answer "$KATHIKON_NODES" || fail "single.conf: $(cat "$scratch/single.log")"
[ "$(stat -c %a "$scratch/single")" = 700 ] || fail 'the data folder is not 0700'
stop_node single

members='' nodes=''
for node in 1 2 3; do
  pick_port
  members+="${members:+ }$node=127.0.0.1:$port"
done
pids=()
for node in 1 2 3; do
  start_node "node$node" --config "deploy/config/node$node.conf" --members "$members" --listen_http 127.0.0.1:0
  nodes+=${nodes:+,}$KATHIKON_NODES pids+=("${node_pid[node$node]}")
done
within 30 stats_answer "$nodes" || fail "node1..3.conf: $(tail -n 3 "$scratch"/node?.log)"
"$kathikon" --nodes "$nodes" --json cluster status >"$scratch/out" || fail 'cluster status'
[ "$(jq '.members | length' "$scratch/out")" = 3 ] || fail "not three members: $(cat "$scratch/out")"
passed 'the configurations that are shipped start, alone and as three'

# ---- What the manual says ----

for name in $(cd "$scratch/node1" && ls); do
  case $name in
  wal-* | snapshot-*) name="${name%%-*}-<16 hex digits>" ;;
  esac
  grep -q "^| .*\`$name\`" "$files" || fail "$files does not say what the file $name is"
done

kill -TERM "${pids[@]}"
for pid in "${pids[@]}"; do wait "$pid" || fail "a node of three ended with $? after SIGTERM"; done

# expect_end CODE EVENT ARGUMENT...: the node ends with the code, and the manual has a line about it.
expect_end() {
  local wanted=$1 event=$2 code
  shift 2
  timeout -k 5 $((20 * factor)) "$kathikond" "$@" >"$scratch/out" 2>&1
  code=$?
  [ "$code" -eq "$wanted" ] || fail "kathikond $*: exit code $code instead of $wanted: $(cat "$scratch/out")"
  grep -qx ".It $wanted" "$codes" || fail "$codes says nothing about exit code $wanted"
  [ -z "$event" ] && return 0
  expect_text "$scratch/out" "event=$event"
}
expect_end 64 '' --no-such-option
expect_end 78 '' --data "$scratch/x" --listen_client 0.0.0.0:7600
expect_end 78 '' --data "$scratch/x" --members '1=10.0.0.1:7700 2=10.0.0.2:7700 3=10.0.0.3:7700'
expect_end 73 data_folder_refused --data "$scratch/no/such/folder"
expect_end 73 data_folder_refused --data "$scratch/single" --node_id 2
start_node busy
expect_end 73 data_folder_refused --data "$scratch/busy"
expect_end 69 client_port_refused --data "$scratch/x" --listen_client "${node_address[busy]}"
expect_end 69 http_port_refused --data "$scratch/x" --listen_client 127.0.0.1:0 --listen_http "${node_address[busy]}"
stop_node busy

# A killed process holds its data directory and ports until its last thread exits, and the next process may start before that.
for end in folder port; do
  rm -f "$scratch/next.log"
  start_node busy
  data=$scratch/busy
  [ "$end" = folder ] || data=$scratch/next
  env "$mark=1" "$kathikond" --data "$data" --listen_client "${node_address[busy]}" 2>"$scratch/next.log" &
  next=$!
  within 20 contains "$scratch/next.log" 'event=waiting' || fail "the $end is not waited for: $(cat "$scratch/next.log")"
  stop_node busy KILL
  within 20 contains "$scratch/next.log" 'event=ready' || fail "the $end is given up: $(cat "$scratch/next.log")"
  kill -TERM "$next"
  wait "$next" || fail "exit code $? after SIGTERM instead of 0"
done
unset KATHIKON_NODES

# The documented log events must match those in the sources, where each name follows "event=".
grep -rhoE --include='*.c' '"event=[a-z_]+' node rpc | sed 's/"event=//' | sort -u >"$scratch/logged"
grep '^| .event=' "$events" | cut -d '|' -f 2 | grep -oE 'event=[a-z_]+' | sed 's/event=//' | sort >"$scratch/explained"
[ "$(wc -l <"$scratch/logged")" -gt 50 ] || fail 'the sources log hardly anything'
diff "$scratch/logged" "$scratch/explained" >"$scratch/out" || fail "the sources (<) and $events (>) differ: $(cat "$scratch/out")"
grep -rn --include='*.c' 'event=%' node rpc && fail 'the name of an event cannot be found in the sources'
passed 'exit codes, events and files are those that the pages explain'

# ---- make install ----

# steps_of GOAL...: prints the files that these goals would compile, link or generate in an empty build directory.
steps_of() {
  env -u MAKEFLAGS make -n V=0 VARIANT=release BUILD=build/empty "$@" | sed -nE "s/^printf '.*' (CC|AR|LINK|MAN) //p" | sort
}
steps_of >"$scratch/steps"
expect_text "$scratch/steps" libkathikon.a
steps_of install | diff "$scratch/steps" - || fail 'make install builds more than make does'
diff <(steps_of build/empty/release/kathikon{,d}) <(steps_of run) || fail 'make run builds more than the programs'
passed 'make builds all that make install needs, and make run builds only the programs'

# Use a relative path, because make cannot handle a space in a path.
env -u MAKEFLAGS make -s install "BUILD=$(realpath --relative-to=. "${build%/*}")" "VARIANT=${build##*/}" DESTDIR="$scratch/root" PREFIX=/opt/kathikon >"$scratch/out" 2>&1 ||
  fail "make install: $(cat "$scratch/out")"
to=$scratch/root/opt/kathikon
version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' client/include/kathikon/kathikon.h)
[ "$("$to/sbin/kathikond" --version)" = "kathikond $version" ] || fail 'the installed kathikond does not know its version'
"$to/bin/kathikon" --version >/dev/null || fail 'the installed kathikon does not run'
for page in "$to"/share/man/man1/kathikon{,-setup}.1 "$to"/share/man/man8/kathikond.8; do
  mandoc -T lint -W error "$page" || fail "$page"
done
cat >"$scratch/user.c" <<'SOURCE'
#include <kathikon/kathikon.h>
#include <stdio.h>
int main(void)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    const char *why = NULL;
    kth_client_options_init(&options);
    if (kth_client_open(&options, &client, &why) != KTH_OK) return 1;
    kth_client_close(client, 0);
    puts(kth_status_text(KTH_OK));
    return 0;
}
SOURCE
sanitize=
[ "${build##*/}" != asan ] || sanitize=-fsanitize=address,undefined
for compiler in 'cc -xc -std=c11' 'c++ -xc++ -std=c++11'; do
  # shellcheck disable=SC2046,SC2086 # lists of flags
  $compiler -Wall -Wextra -Werror "$scratch/user.c" -xnone $sanitize -o "$scratch/user" \
    $(PKG_CONFIG_PATH=$to/lib/pkgconfig pkg-config --cflags --libs libkathikon |
      sed "s|/opt/kathikon|$to|g") || fail "a program with the installed library: $compiler"
  [ "$(LD_LIBRARY_PATH=$to/lib "$scratch/user")" = success ] || fail 'a program with the installed library does not run'
done
[ -z "$(nm -g --defined-only "$to/lib/libkathikon.a" 2>/dev/null | awk 'NF == 3 && $3 !~ /^kth_/ { print $3 }')" ] ||
  fail 'the library shows names that are not its face'
readelf -d "$to/lib/libkathikon.so.1" | matches NODELETE || fail 'dlclose() would unmap the library while a DNS lookup runs in it'
passed 'make install is complete: programs, manual pages, and a library that C and C++ can use'

expect_text "$to/lib/systemd/system/kathikond.service" 'ExecStart=/opt/kathikon/bin/kathikond '
mkdir "$scratch/units"
for unit in "$to"/lib/systemd/system/*; do
  sed "s|/opt/kathikon|$to|; /^Documentation=/d" "$unit" >"$scratch/units/${unit##*/}"
done
systemd-analyze verify "$scratch"/units/* >"$scratch/out" 2>&1 || fail "the units: $(cat "$scratch/out")"
[ ! -s "$scratch/out" ] || fail "the units: $(cat "$scratch/out")"
passed 'systemd reads the units without a warning'

# setting UNIT KEY: prints the value that systemd derives from the unit file.
setting() {
  SYSTEMD_UNIT_PATH=$scratch/units: SYSTEMD_LOG_LEVEL=debug systemd-analyze verify --man=no "$1" 2>&1 | sed -n "s/^\s*$2: //p" | head -n 1
}
for template in "$to"/lib/systemd/system/*@.service; do
  unit=$(basename "$template" .service)
  user=$(setting "${unit}mail.service" User)
  [[ $user == *mail ]] || fail "all instances of $unit share the account '$user'"
  [ "$user" != mail ] || ! grep -q '^RemoveIPC=yes' "$template" || fail "$unit removes the IPC objects of the application's account"
done
passed "each instance of a unit has a separate account, and keeps the IPC objects of an application's account"
CFLAGS=$sanitize deploy/install-check "$scratch/root" /opt/kathikon /opt/kathikon/lib >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
for shell in bash zsh; do
  "$to/bin/kathikon" completion "$shell" >"$scratch/completion" || fail "completion $shell"
done
cmp -s "$scratch/completion" "$to/share/zsh/vendor-completions/_kathikon" || fail 'the installed completion is another one'
# shellcheck disable=SC2016 # the words are for the other shell
words=$(bash --norc -c '. "$1"; COMP_WORDS=(kathikon queues pa); COMP_CWORD=2; _kathikon; echo "${COMPREPLY[@]}"' _ \
  "$to/share/bash-completion/completions/kathikon") || fail 'the completion does not run'
[ "$words" = pause ] || fail "'kathikon queues pa' is completed as '$words'"
passed 'make install, and programs built with what it installed, shared and static'

while read -r _ place target; do
  [ -e "${place%/*}/$target" ] || fail "installed, $place has a dead link to $target"
done < <(find "$to/share/doc" -name '*.md' -exec awk -f tests/lint/markdown.awk {} +)
while read -r name; do
  [ -s "$to/share/doc/kathikon/$name" ] || fail "$name is not installed"
done < <(find docs deploy/monitoring -type f ! -name '*.py')
# Alerts, units and configuration files name pages by their paths.
while read -r name; do
  [ -s "$name" ] || fail "a file in deploy/ names $name, which does not exist"
done < <(grep -rhoE 'docs/[a-zA-Z/-]+\.md' deploy | sort -u)
"$to/bin/kathikon-setup" create "$scratch/prod" queue1 >/dev/null || fail 'kathikon-setup or kathikon-make-certs does not run'
passed 'the installed pages have no dead links'

# The Debian packages hold exactly the installed files, and a link to a directory would install all of it.
! find "$to"/share/doc/kathikon/client/{python,javascript,ruby,go,elixir} -type f ! -name '*.md' | grep . ||
  fail 'the sources or tests of a language package are installed'

# ---- The units, which `make vmcheck` runs under systemd ----

for unit in "$to"/lib/systemd/system/{kathikond,*@}.service; do
  case ${unit##*/} in
  kathikond.service) wanted='Restart=on-failure RestartPreventExitStatus=73' ;;
  kathikon-relay@.service | kathikon-spool@.service) wanted=Restart=always ;;
  *) wanted=Restart=on-failure ;;
  esac
  rules=$(grep -E '^(StartLimit.*|Restart|RestartPrevent.*)=' "$unit" | xargs)
  [ "$rules" = "StartLimitIntervalSec=0 $wanted" ] || fail "${unit##*/} has '$rules' instead of 'StartLimitIntervalSec=0 $wanted'"
done
passed 'the units restart without a limit, except for a stopped worker and a node without its data'

for unit in "$to"/lib/systemd/system/*.service; do
  exposure=$(systemd-analyze security --offline=true --no-pager "$unit" 2>/dev/null |
    sed -n 's/.*Overall exposure level for [^:]*: \([0-9.]*\).*/\1/p')
  awk -v e="${exposure:-10}" 'BEGIN { exit !(e <= 2.0) }' || fail "the exposure of ${unit##*/} is $exposure, over 2.0"
  grep -qx 'LimitCORE=0' "$unit" || fail "${unit##*/}: a core dump may hold tokens"
done
passed 'the units: exposure 2.0 at most by systemd-analyze security, and no core dumps'
