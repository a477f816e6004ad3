# Helpers that every shell test sources. This file provides a temporary directory ($scratch), the absolute paths $kathikond and
# $kathikon, and an exit handler that stops the test's processes and removes the directory.
# shellcheck shell=bash
set -uo pipefail
export LC_ALL=C.UTF-8

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
build=$(realpath "${KTH_BUILD:-$root/build/release}")
kathikond=$build/kathikond
kathikon=$build/kathikon
factor=${KTH_TIME_FACTOR:-1}
# What a test starts carries this word in its environment, so that the test finds all of it again, and nothing else.
mark=KTH_TEST_MARK_$$_$RANDOM
failed=0

if [ ! -x "$kathikond" ] || [ ! -x "$kathikon" ]; then
  echo "$build holds no kathikond and kathikon: run make first"
  exit 1
fi
scratch=$(mktemp -d "${TMPDIR:-/tmp}/kathikon-shell-XXXXXX") || exit 1
# Hide the caller's own settings from the programs under test.
while IFS= read -r name; do unset "$name"; done < <(compgen -e KATHIKON_)
# curl would otherwise send the tests' requests to the caller's proxy.
export no_proxy=${no_proxy:-${NO_PROXY:-}}
[ "$no_proxy" = '*' ] || no_proxy=localhost,127.0.0.1,::1${no_proxy:+,$no_proxy}
# In a git hook, these variables would direct the commands for a test's own repository to the contributor's repository.
# shellcheck disable=SC2046 # The output is a list of names.
unset $(git rev-parse --local-env-vars 2>/dev/null)
# Go would otherwise start with an empty cache in each test that changes HOME.
while IFS= read -r setting; do export "${setting?}"; done < <("$root/tests/support/go-settings")

# jq 1.6 needs 50 ms to start, so KTH_JQ can name a newer jq for the tests' own calls. The scripts under test keep the system's jq.
[ ! -x "${KTH_JQ:-}" ] || jq() { "$KTH_JQ" "$@"; }

# Saves CPU time in the tests that start hundreds of interpreters. Node.js and OpenSSL no longer parse the public CAs, so nothing can
# be downloaded afterward. The Erlang VM no longer spins while it is idle.
speed_up_runtimes() {
  unset NODE_EXTRA_CA_CERTS
  export SSL_CERT_FILE=/dev/null ERL_FLAGS='+sbwt none +sbwtdcpu none +sbwtdio none'
}

# The ids of the processes that carry the mark.
marked() {
  grep -lzx "$mark=1" /proc/[0-9]*/environ 2>/dev/null | cut -d / -f 3
}

# Ends what a test started: all that carries the mark, and all that this shell itself has in the background.
stop_started() {
  local pid
  for pid in $(jobs -pr) $(marked); do kill -KILL "$pid" 2>/dev/null; done
}

# A shell that ends by itself, at a variable that is not set for example, has not passed.
leave() {
  local code=$?
  [ "$failed" -ne 0 ] || failed=$code
  trap '' EXIT INT TERM
  stop_started
  wait 2>/dev/null
  if [ "$failed" -eq 0 ]; then rm -rf -- "$scratch"; else echo "kept: $scratch"; fi
  exit "$failed"
}
trap leave EXIT
trap 'failed=130; exit' INT TERM

# fail WORDS: says what is wrong, and where; the test ends.
fail() {
  printf 'FAILED at line %s: %s\n' "${BASH_LINENO[0]}" "$*"
  failed=1
  exit 1
}

passed() {
  printf 'ok  %s\n' "$*"
}

# quietly COMMAND...: keeps the command's output in $scratch/said, and fails the test with that output if the command fails.
quietly() {
  "$@" >"$scratch/said" 2>&1 || fail "$*: $(tail -n 40 "$scratch/said")"
}

# within SECONDS COMMAND...: polls until the command succeeds. The deadline, scaled by KTH_TIME_FACTOR, only detects a hang.
# Long waits poll less often, to leave the processor to the programs under test.
within() {
  local until=$((SECONDS + $1 * factor)) polls=0
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$until" ] || return 1
    if ((polls++ < 10)); then sleep 0.05; else sleep 0.2; fi
  done
}

# unless_hung COMMAND...: runs the command, and ends it with exit code 124 if it hangs.
unless_hung() {
  timeout -k 5 $((60 * factor)) "$@"
}

# in_own_session ENV_ARGUMENT...: runs `env` in a new session, and waits for it. Linux divides the CPU equally between sessions
# (autogroups). So a program that starts many sessions would starve if it stayed in the session of make and all other tests.
# The program does not inherit the signals that a background job or nohup ignores, because tests send them.
in_own_session() {
  setsid -w env --default-signal=HUP,INT,QUIT "$@" &
  wait $!
}

# matches GREP_ARGUMENT...: grep -q for pipelines. It reads all input, so the writer gets no SIGPIPE, which would fail the pipeline.
matches() {
  grep "$@" >/dev/null
}

# noise BYTES SEED: prints incompressible base64 text of that many bytes, the same in every run.
noise() {
  head -c "$1" /dev/zero | openssl enc -aes-128-ctr -K "$(printf %032x "$2")" -iv "$(printf %032x 0)" | base64 -w 0
}

# contains FILE TEXT: FILE has TEXT, letter by letter.
contains() {
  grep -qF -- "$2" "$1" 2>/dev/null
}

# expect_text FILE TEXT: fails, and shows the file, if it does not contain the text.
expect_text() {
  contains "$1" "$2" && return 0
  printf 'FAILED at line %s: this has no "%s":\n' "${BASH_LINENO[0]}" "$2"
  cat "$1"
  failed=1
  exit 1
}

# Locks a block of ports for this test and what it starts, as harness/ports.h tells: sets ports_first.
take_ports() {
  local folder=/tmp/kathikon-port-blocks block tried
  mkdir -m 1777 "$folder" 2>/dev/null
  for ((tried = 0; tried < 60; tried++)); do
    block=$((($$ + tried) % 60))
    [ -e "$folder/$block" ] || : >"$folder/$block"
    { exec {ports_lock}<"$folder/$block"; } 2>/dev/null || continue
    flock -n "$ports_lock" && ports_first=$((20000 + block * 200)) && return 0
    exec {ports_lock}>&-
  done
  fail "all ports for tests are taken: $folder"
}

# A port of 127.0.0.1 that nobody uses, of this test's own block; none is given twice. Sets port.
ports_given=0 ports_first=
pick_port() {
  local hex
  [ -n "$ports_first" ] || take_ports
  while [ "$ports_given" -lt 100 ]; do
    port=$((ports_first + ports_given++))
    printf -v hex ':%04X ' "$port"
    grep -qF "$hex" /proc/net/tcp /proc/net/tcp6 2>/dev/null || return 0
  done
  fail 'this test has used up its ports'
}

declare -A node_pid node_address node_http

# start_node NAME [FLAG...]: starts or restarts $kathikond, appends its log to $scratch/NAME.log, and sets node_pid[NAME].
# If $scratch/NAME.conf exists, as it does for the nodes of cluster.sh, the node uses that file, and the function waits until the node
# listens or exits.
# Any other node gets the data directory $scratch/NAME and a free port, unless the flags override them. The function waits until that
# node listens, sets node_address[NAME] and node_http[NAME] to its HOST:PORT, and points KATHIKON_NODES to it.
start_node() {
  local name=$1 path=$scratch/$1 defaults=(--config "$scratch/$1.conf") has_started=read_node_ports port log_size
  local -x "$mark=1"
  if [ ! -e "$path.conf" ]; then
    [ -n "${node_address[$name]:-}" ] || { pick_port && node_address[$name]=127.0.0.1:$port; }
    defaults=(--data "$path" --listen_client "${node_address[$name]}")
  fi
  log_size=$(stat -c %s "$path.log" 2>/dev/null)
  "$kathikond" "${defaults[@]}" "${@:2}" 2>>"$path.log" &
  node_pid[$name]=$!
  [ ! -e "$path.conf" ] || has_started=listens_or_has_exited
  within 30 "$has_started" "$name" "${log_size:-0}" || fail "node $name does not start: $(tail -n 20 "$path.log")"
  [ -e "$path.conf" ] || export KATHIKON_NODES=${node_address[$name]}
}

# listens_or_has_exited NAME OFFSET: succeeds once the node has logged its ports after that offset, or has exited.
listens_or_has_exited() {
  ! kill -0 "${node_pid[$1]}" 2>/dev/null || [[ $(tail -c "+$(($2 + 1))" "$scratch/$1.log" 2>/dev/null) == *'event=ready '* ]]
}

# read_node_ports NAME OFFSET: succeeds once the node has logged its ports after that offset. Fails the test if the node has exited.
read_node_ports() {
  kill -0 "${node_pid[$1]}" 2>/dev/null || fail "node $1 exited during its start: $(tail -n 20 "$scratch/$1.log")"
  [[ $(tail -c "+$(($2 + 1))" "$scratch/$1.log" 2>/dev/null) =~ event=ready\ .*\ port=([0-9]+)\ http_port=([0-9]+) ]] || return 1
  # shellcheck disable=SC2034 # The tests read node_http.
  node_address[$1]=127.0.0.1:${BASH_REMATCH[1]} node_http[$1]=127.0.0.1:${BASH_REMATCH[2]}
}

# stop_node NAME [SIGNAL]: signals the node and waits for it. Unless the signal is KILL, the node must exit with 0, which under the
# sanitizers also shows that it has no leaks.
stop_node() {
  local code=0
  kill -"${2:-TERM}" "${node_pid[$1]}"
  wait "${node_pid[$1]}" 2>/dev/null || code=$?
  [ "${2:-TERM}" = KILL ] || [ "$code" -eq 0 ] || fail "node $1 exited with $code: $(tail -n 20 "$scratch/$1.log")"
}

# listens PORT: a process listens on this TCP port.
listens() {
  [ -n "$(ss -Htln "sport = :$1")" ]
}

# blocks PAGE DIRECTORY: writes each code block that names a file into DIRECTORY. Blocks marked `sh run` go to run.sh.
blocks() {
  awk -v to="$2/" '/^```/ { file = /^```[a-z]+ [A-Za-z_.][A-Za-z_.\/]*$/ ? ($2 == "run" ? "run.sh" : $2) : ""
    if (match(file, /.*\//)) system("mkdir -p \"" to substr(file, 1, RLENGTH) "\""); next } file { print >(to file) }' "$1"
}
