#!/usr/bin/env bash
# Tests `kathikon work` under failures: killed, hung-up or partitioned workers, commands that cannot start, and commands that
# flood their output, prompt for passwords or leave processes behind. All cases share one node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node

# start_worker OPTION...: in the background, its words in the file worker.
start_worker() {
  : >"$scratch/worker"
  env "$mark=1" "$kathikon" work "$@" 2>"$scratch/worker" &
  worker=$!
}
enqueue() {
  "$kathikon" enqueue job --queue "$1" "${@:2}" || fail "enqueue: $1"
}
field() { # ID FILTER
  "$kathikon" --json show "$1" | jq -r "$2"
}
has_state() {
  [ "$(field "$1" .state)" = "$2" ]
}
is_given_back() {
  [ "$(field "$1" '"\(.state) \(.attempts)"')" = 'available 0' ]
}
expect_state() {
  within 20 has_state "$1" "$2" || fail "the job is $(field "$1" .state), not $2"
}
# A command that has one process in its own group, one in another of its session, and one in the background.
long="sleep 301.$$ & set -m; sleep 301.$$ & sleep 301.$$"
sleepers() {
  [ "$(pgrep -cf "^sleep 301\.$$\$")" -eq "$1" ]
}

# ---- kill -9, the OOM killer ----

killed=$(enqueue killed --lease 1h)
start_worker --exec "$long" --queue killed
within 20 sleepers 3 || fail 'the command does not run'
[ "$(pgrep -f "kathikon work .* 301\.$$ ")" = "$worker" ] || fail 'who kills by the command line kills keepers, too'
kill -KILL "$worker"
wait "$worker" 2>/dev/null
within 10 sleepers 0 || fail 'what the command of a killed worker started runs on'
within 10 has_state "$killed" retryable || fail "the job waits for its lease: it is $(field "$killed" .state)"
[ "$(field "$killed" '.errors[0].reason')" = "the worker's process ended" ] || fail "it says $(field "$killed" .errors)"
"$kathikon" cancel "$killed" >/dev/null
passed 'what a command started ends with a worker that is killed, and its job fails at once'

# ---- The session's timeout ----

for ttl in 1999 86400001 4294969296 5s -5000; do
  KATHIKON_SESSION_TTL_MS=$ttl "$kathikon" work --exec true --exit-when-idle 1s 2>"$scratch/worker" && fail "the worker accepts $ttl"
  grep -q 'KATHIKON_SESSION_TTL_MS .* 2000 to 86400000' "$scratch/worker" || fail "the error for $ttl lacks the range"
done
for ttl in '' 3600000; do
  enqueue ttl --lease 1h >/dev/null
  job=$(enqueue ttl --lease 1h)
  KATHIKON_SESSION_TTL_MS=$ttl "$kathikon" work --queue ttl --max-jobs 2 --exec "'$kathikon' --json workers" 2>"$scratch/worker"
  "$kathikon" wait "$job" | grep -q "\"ttl_ms\":${ttl:-60000}" || fail "the session does not have the timeout '$ttl'"
  ! grep KATHIKON_SESSION_TTL_MS "$scratch/worker" || fail 'the worker warns about a long lease'
done
passed 'KATHIKON_SESSION_TTL_MS sets the session timeout, and a lease may be longer'

# ---- A closed terminal, and a user who does not wait for shutdown ----

job=$(enqueue hangup --lease 1h)
start_worker --exec "$long" --queue hangup --grace 0s
within 20 sleepers 3 || fail 'the command does not run'
kill -HUP "$worker"
wait "$worker" || fail "the worker ended with $? after SIGHUP"
within 10 sleepers 0 || fail 'its command runs on'
within 10 is_given_back "$job" || fail "SIGHUP left the job as $(field "$job" .state)"
start_worker --exec "$long" --queue hangup --grace 1h
within 20 sleepers 3 || fail 'the command does not run again'
kill -TERM "$worker"
within 10 contains "$scratch/worker" 'waiting for 1 running jobs' || fail 'the worker does not say that it waits'
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after two SIGTERM"
within 10 sleepers 0 || fail 'its command runs on'
within 10 is_given_back "$job" || fail "two SIGTERM left the job as $(field "$job" .state)"
passed 'SIGHUP, and a second SIGTERM, give the job back at once and without an attempt'

# ---- No node answers until the lease is over ----

job=$(enqueue away --lease $((2 * factor))s)
start_worker --exec "[ \$KATHIKON_ATTEMPT = 1 ] && [ ! -e '$scratch/away' ] || exit 0; $long" --queue away
within 20 sleepers 3 || fail 'the command does not run'
kill -STOP "${node_pid[node]}"
touch "$scratch/away"
within 10 sleepers 0 || fail 'the command outlives its lease'
kill -CONT "${node_pid[node]}"
expect_state "$job" completed
expect_text "$scratch/worker" "job $job: the lease was lost, so the command was killed"
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
passed 'a lease that is over ends the command without a word of the cluster, and the job runs again'

job=$(enqueue stopped --lease $((2 * factor))s)
start_worker --exec "$long" --queue stopped
within 20 sleepers 3 || fail 'the command does not run'
kill -STOP "${node_pid[node]}" "$worker"
within 10 sleepers 0 || fail 'the command of a worker that was stopped outlives its lease'
kill -CONT "$worker"
within 10 contains "$scratch/worker" "job $job: the lease was lost" || fail "the job is not requeued: $(cat "$scratch/worker")"
kill -CONT "${node_pid[node]}"
kill -KILL "$worker"
wait "$worker" 2>/dev/null
passed 'so it does when the worker was stopped, as by Ctrl-Z'

# ---- A machine that cannot run it ----

for ((i = 0; i < 30; i++)); do echo '{"worker":"w","queue":"missing","max_attempts":1}'; done |
  "$kathikon" enqueue --jsonl - >/dev/null 2>&1 || fail 'enqueue --jsonl'
failures() {
  [ "$("$kathikon" dead list --queue missing --json | jq '.jobs | length')" -ge "$1" ]
}
start_worker --exec ./no-such-program --queue missing
within 20 failures 3 || fail 'a program that is missing is no failure'
# It pauses for one second after the first failure and for two after the second; a slow report shortens only the first gap.
"$kathikon" dead list --queue missing --json | jq -e '[.jobs[].discarded_at_ms] | sort | .[2] - .[0] >= 1900' >/dev/null ||
  fail 'a worker without its program goes on to the next job and the next'
for ((i = 0; i < 100; i++)); do echo '{"worker":"w","queue":"fine"}'; done | "$kathikon" enqueue --jsonl - >/dev/null 2>&1
"$kathikon" work --exec true --queue fine --max-jobs 100 --concurrency 4 2>"$scratch/out" || fail 'work'
[ ! -s "$scratch/out" ] || fail "of 100 quick commands not all succeed: $(cat "$scratch/out")"
expect_text "$scratch/worker" 'attempt 1 of 1 failed: exit code 127: sh: 1: ./no-such-program: not found'
kill -TERM "$worker"
wait "$worker"
job=$(enqueue full --max-attempts 1)
(ulimit -n 9 && env "$mark=1" "$kathikon" work --exec true --queue full 2>"$scratch/worker") &
within 20 contains "$scratch/worker" 'cannot run the command: Too many open files' || fail 'it does not say what is wrong'
"$kathikon" work --exec true --queue full --max-jobs 1 || fail 'work'
expect_state "$job" completed
passed 'a worker that cannot run commands pauses, and leaves the jobs to others'

# ---- What commands say ----

job=$(enqueue words --max-attempts 1)
"$kathikon" work --queue words --max-jobs 1 2>"$scratch/worker" \
  --exec 'printf "\033[1;31mfirst\033[0m\nDatei »Müller.pdf« fehlt / ファイル \377\033\n" >&2; exit 3' || fail work
expect_text "$scratch/worker" "job $job: attempt 1 of 1 failed: exit code 3: Datei »Müller.pdf« fehlt / ファイル ??"
[ "$(field "$job" '.errors[0].reason')" = $'exit code 3: first\nDatei »Müller.pdf« fehlt / ファイル ??' ] ||
  fail "the reason is $(field "$job" '.errors[0].reason')"
"$kathikon" dead list --error Müller | matches "^$job" || fail 'the job is not found by its words'
loud=$(enqueue loud)
unless_hung "$kathikon" work --queue loud --max-jobs 1 \
  --exec 'head -c 100000000 /dev/zero; head -c 100000000 /dev/zero >&2' 2>/dev/null || fail '200 MB of output hang the worker'
has_state "$loud" completed || fail 'a loud command is not completed'
passed 'words of a failure are kept, shown and found; loud commands do not hang'

job=$(enqueue terminal --max-attempts 1)
unless_hung script -qec "'$kathikon' work --queue terminal --max-jobs 1 --exec 'read -r password </dev/tty'" \
  /dev/null >/dev/null </dev/null || fail 'a command that asks for a password hangs'
field "$job" '.errors[0].reason' | matches /dev/tty || fail "no word about the terminal: $(field "$job" .errors)"
passed 'a command has no terminal'

# ---- The first process of a container gets all orphans ----

for ((i = 0; i < 5; i++)); do enqueue first >/dev/null; done
job=$(enqueue first --args last)
# shellcheck disable=SC2016 # for the command
leaves='if [ "$(cat)" = last ]; then while pgrep -x dd; do sleep 0.05; done; else setsid -f dd if=/dev/null 2>/dev/null; fi'
unless_hung unshare --map-root-user --pid --fork --mount-proc \
  "$kathikon" work --queue first --max-jobs 6 --exec "$leaves" || fail 'zombies are left'
has_state "$job" completed || fail 'a worker that is process 1 does not do its jobs'
passed 'a worker that is process 1 leaves no zombies'

# ---- As a service: its settings and its unit belong together ----

unit=deploy/systemd/kathikon-work@.service
# As systemd reads them: ${COMMAND} is one word, $OPTIONS are several.
start=$(sed -n "s|^ExecStart=/usr/local/bin/kathikon \\(.*\\)\${COMMAND}|\\1\"\${COMMAND}\"|p" "$unit")
job=$(enqueue default --args served)
(
  set -a
  # shellcheck source=deploy/systemd/work.conf
  . deploy/systemd/work.conf
  KATHIKON_NODES=${node_address[node]}
  eval "'$kathikon' $start --max-jobs 1"
) || fail "the settings of the service are refused: $start"
[ "$(field "$job" .result)" = served ] || fail 'the service does not do its job'
ln -s "$build" "$scratch/bin" # The build's path may contain spaces.
sed "s|/usr/local/bin|$scratch/bin|; /^Documentation=/d" "$unit" >"$scratch/kathikon-work@mail.service"
systemd-analyze verify "$scratch/kathikon-work@mail.service" >"$scratch/out" 2>&1 || fail "the unit: $(cat "$scratch/out")"
[ ! -s "$scratch/out" ] || fail "the unit: $(cat "$scratch/out")"
passed 'a worker runs as a service, with its settings in one file'
