#!/usr/bin/env bash
# Tests `kathikon relay --spool` and the producers that write to a spool: file and job lifecycle, permissions, and full disks.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
spool=$scratch/spool

pick_port
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_URL=http://127.0.0.1:$((port + 80)) KATHIKON_TIMEOUT=$((30 * factor))s
# once [OPTION...]: what is there is relayed, and the words are in the file said.
once() {
  "$kathikon" relay --spool "$spool" --exit-when-idle 100ms "$@" 2>said || fail "relay: $(cat said)"
}
status() { # FILTER
  "$kathikon" --json relay --spool "$spool" --status | jq -r "$1"
}
id_of() { # NUMBER
  printf '%032x' "$1"
}
line() { # NUMBER [KEYS]
  printf '{"id":"%032x","worker":"w"%s}\n' "$1" "${2:-}"
}
has() { # NUMBER
  "$kathikon" show "$(id_of "$1")" >/dev/null 2>&1
}

# ---- Producers need a directory that a relay has created ----

"$kathikon" enqueue w --spool "$spool" 2>said
[ $? -eq 2 ] || fail "there is no folder, and enqueue says $(cat said)"
expect_text said 'run kathikon relay --spool DIR to create it'
"$kathikon" relay --spool "$spool" --status 2>said
[ $? -eq 4 ] || fail "there is no folder, and --status says $(cat said)"
start_node node --listen_client "$KATHIKON_NODES"
once
expect_text said "event=connected spool=$spool"
[[ $(stat -c %a "$spool") =~ ^2?700$ ]] || fail "the folder has the rights $(stat -c %a "$spool")"
group=$(id -gn)
once --group "$group"
[ "$(stat -c '%a %G' "$spool")" = "2770 $group" ] || fail "for a group the folder has the rights $(stat -c '%a %G' "$spool")"
"$kathikon" relay --spool "$spool" --group 'no such' 2>said
[ $? -eq 2 ] || fail "a group that there is not, and the relay says $(cat said)"
passed 'the relay makes the folder'

# ---- While the cluster is there, nothing is written; else the call returns all the same ----

before=$("$kathikon" enqueue w --spool "$spool") || fail 'enqueue'
"$kathikon" show "$before" >/dev/null || fail 'the cluster is there, and has no job'
stop_node node
id=$("$kathikon" --timeout 300ms enqueue w --in 1h --unique k --unique-until 10m --spool "$spool" 2>said) || fail "enqueue: $(cat said)"
expect_text said 'it was saved in'
printf '%s\n' "{\"worker\":\"a\",\"tags\":[\"x\",\"y\"],\"after\":[\"$before\"]}" '{"worker":"b"}' |
  "$kathikon" --json --timeout 300ms enqueue --jsonl - --spool "$spool" >out 2>said ||
  fail "enqueue --jsonl: $(cat said)"
[ "$(jq -r .outcome out | sort | uniq -c | tr -s ' ')" = ' 2 spooled' ] || fail "--jsonl says $(cat out)"
"$kathikon" --timeout 300ms enqueue w --batch "$(id_of 1)" --spool "$spool" 2>/dev/null
[ $? -eq 4 ] || fail 'a job of a batch is spooled'
echo '{"worker":"w","queue":"two words"}' | "$kathikon" --timeout 300ms enqueue --jsonl - --spool "$spool" >said 2>&1 &&
  fail 'an invalid job is spooled'
expect_text said 'invalid queue name'
[ "$(status .waiting)" = 2 ] || fail "two calls wrote $(ls "$spool")"
[ "$(stat -c %a "$spool"/*.jobs | sort -u)" = 640 ] || fail 'a relay of the group may not read the files'
start_node node --listen_client "$KATHIKON_NODES"
once
expect_text said 'event=did new=3 known=0 duplicate=0 refused=0'
[ "$("$kathikon" --json show "$id" | jq -r .state)" = scheduled ] || fail 'the delay is lost'
job=$("$kathikon" --json show "$(jq -r 'select(.line == 1).id' out)" | jq -c '[.state, .tags, .after]')
[ "$job" = "[\"scheduled\",[\"x\",\"y\"],[\"$before\"]]" ] || fail "tags and the job before it became $job"
[ "$(status .waiting)" = 0 ] || fail "files stay: $(ls "$spool")"
passed 'jobs that no node took come later'

# ---- A first try may have arrived: then what is written is the same job ----

cat >twice.py <<'PYTHON'
import sys
from kathikon import Client, NewJob, Options, Spool

job = NewJob("python", {"n": 1.5, "ä": None}, Options("q", 3, meta={"n": [1, "ä"]}, tags=["a"], unique="p", unique_until=60, lease=90, max_attempts=4))
Client().enqueue(job)
Spool(sys.argv[1]).enqueue(job)
PYTHON
cat >twice.mjs <<JAVASCRIPT
import {Client, Spool, newJob} from "$root/client/javascript/lib/index.js";

const job = newJob("javascript", {n: 1.5, "ä": null}, {meta: null, at: Date.now() + 60000, tags: ["a"], unique: "j", uniqueUntil: 60000, queue: "q"});
await new Client().enqueue(job);
await new Spool(process.argv[2]).enqueue(job);
JAVASCRIPT
PYTHONPATH=$root/client/python /usr/bin/python3 twice.py "$spool" || fail 'the producer in Python'
node twice.mjs "$spool" || fail 'the producer in JavaScript'
once
expect_text said 'event=did new=0 known=2 duplicate=0 refused=0'
passed 'a job that had arrived is the same one'

# ---- The time in a file's name is the time of the call ----

ago=$(($(date +%s) - 600))000
newer=$("$kathikon" enqueue w --unique latest --replace) || fail 'enqueue'
"$kathikon" enqueue w --id "$(id_of 101)" --in 1h --spool "$spool" >/dev/null || fail 'enqueue'
{
  line 101 ',"schedule_in_ms":3600000'
  line 102 ',"schedule_in_ms":3600000,"queue":"late"'
  line 103 ',"unique_key":"latest","unique_replace":true'
} >"$spool/$ago-0.jobs"
line 104 ',"schedule_in_ms":3600000' >"$spool/9999999999999-0.jobs"
line 105 ',"schedule_in_ms":3600000' >"$spool/0000000000000-0.jobs"
once
expect_text said 'event=did new=3 known=1 duplicate=1 refused=0'
job_is() { # NUMBER FILTER
  "$kathikon" --json show "$(id_of "$1")" >out
  jq -e "$2" out >/dev/null || fail "job $1 is $(cat out)"
}
job_is 102 ".available_at_ms == $ago + 3600000"
job_is 103 ".state == \"cancelled\" and .errors[0].reason == \"duplicate of job $newer\""
job_is 104 '.available_at_ms == .inserted_at_ms + 3600000'
job_is 105 '.available_at_ms == .inserted_at_ms + 3600000'
passed 'a delay counts from the call, and a spooled job does not replace a newer job'

# ---- I/O errors ----

# failing CALL PATH COMMAND...: runs the command, whose first such system call on that path fails.
failing() {
  # LeakSanitizer does not work under strace.
  ASAN_OPTIONS=detect_leaks=0 strace -f -qq -o /dev/null -P "$2" -e trace="$1" -e inject="$1":error=EIO:when=1 "${@:3}"
}
pick_port
KATHIKON_NODES=127.0.0.1:$port failing fsync "$spool" "$kathikon" --timeout 100ms enqueue w --id "$(id_of 111)" --spool "$spool" 2>said
[ $? -eq 5 ] || fail "the spool directory cannot be flushed, and enqueue says $(cat said)"
expect_text said "run the command again with --id $(id_of 111)"
line 112 >"$spool/112.jobs"
failing openat 112.jobs "$kathikon" relay --spool "$spool" --exit-when-idle 100ms 2>said || fail "relay: $(cat said)"
expect_text said 'cannot open the spool file 112.jobs'
expect_text said 'new=2 known=0 duplicate=0 refused=0'
for i in 121 122 123; do line "$i" ',"queue":"reread"' >"$spool/$i.jobs"; done
failing openat 122.jobs "$kathikon" relay --spool "$spool" --exit-when-idle 100ms 2>said || fail "relay: $(cat said)"
[ "$("$kathikon" --json jobs --queue reread --state available | jq -j '.jobs[].id')" = "$(printf %032x 121 122 123)" ] ||
  fail 'a failed read lets later files overtake the files before it'
line 113 >"$spool/113.jobs"
failing fsync "$spool" "$kathikon" relay --spool "$spool" --exit-when-idle 100ms 2>said || fail "relay: $(cat said)"
expect_text said "cannot flush the directory $spool"
port=${KATHIKON_NODES##*:}
passed 'an I/O error neither hides a spooled job from its producer nor rejects a good file'

# ---- Each answer has its end ----

{ line 1; line 2 ',"priority":-1'; line 3 ',"unique_key":"k"'; echo 'no JSON'; printf '{"worker":"w"}\n'; line 4; } >"$spool/b.jobs"
{ line 5; line 1; } >"$spool/a.jobs"
mkfifo "$spool/pipe.jobs"
ln -s /etc/shadow "$spool/link.jobs"
for ((i = 0; i < 1001; i++)); do line $((i + 2000)); done >"$spool/long.jobs"
: >"$spool/none.jobs"
line 6 >"$spool/.left.jobs"
touch -d '2 hours ago' "$spool/.left.jobs"
line 7 >"$spool/.new.jobs"
once
expect_text said 'event=did new=3 known=1 duplicate=1 refused=6'
expect_text said 'event=refused rows=3 file=b.jobs why=priority: expected an integer from 0 to 65535'
for i in 1 4 5; do has "$i" || fail "job $i is missing"; done
[ "$(cd "$spool" && echo ./* .[a-z]*)" = './refused .new.jobs' ] || fail "this is left: $(ls -A "$spool")"
[ "$(cd "$spool/refused" && echo *.jobs)" = 'b.jobs link.jobs long.jobs pipe.jobs' ] || fail "refused: $(ls "$spool/refused")"
[ "$(sed -n 2p "$spool/refused/b.jobs")" = 'no JSON' ] || fail "refused: $(cat "$spool/refused/b.jobs")"
expect_text "$spool/refused/b.why" 'id: is required'
expect_text "$spool/refused/long.why" 'more than 1,000 lines'
[ "$(status .refused)" = 4 ] || fail '--status counts other refused files'
sed -i 's/-1/1/' "$spool/refused/b.jobs" && mv "$spool/refused/b.jobs" "$spool"
once
has 2 || fail 'a job that was mended does not come'
[ -e "$spool/refused/b.jobs" ] || fail 'what was not mended is lost'
rm -r "$spool/refused"
passed 'each answer of the cluster has its end, and refused jobs go back mended'

# ---- A job may depend on an earlier one, even if the two do not fit in one request ----

for i in 1 2 3; do
  line "30$i" ",\"args_text\":\"$(head -c 900000 /dev/zero | tr '\0' x)\"$([ "$i" = 1 ] || printf ',"after":["%s"]' "$(id_of "30$((i - 1))")")"
done >"$spool/1.jobs"
once
expect_text said 'new=3 known=0 duplicate=0 refused=0'
passed 'large jobs keep their order'

# ---- A full queue delays only its own jobs, even if their files fill a whole directory scan ----

"$kathikon" queues set full --waiting-max 2 >/dev/null || fail 'queues set'
for ((i = 10000; i < 15200; i++)); do line "$i" ',"queue":"full"' >"$spool/$i.jobs"; done
{ line 15200 ',"queue":"full"'; line 401; line 402 ",\"queue\":\"next\",\"after\":[\"$(id_of 15200)\"]"; } >"$spool/15200.jobs"
env "$mark=1" "$kathikon" relay --spool "$spool" --exit-when-idle 100ms 2>said &
relay=$!
within 30 has 401 || fail "a full queue delays another queue: $(cat said)"
expect_text said 'event=queue_full queues=1 first=full'
"$kathikon" queues set full --waiting-max 5 >/dev/null || fail 'queues set'
within 30 has 10004 || fail "the relay does not try a full queue again: $(cat said)"
[ "$("$kathikon" --json queues show full | jq .counts.available)" = 5 ] || fail 'the limit is exceeded'
"$kathikon" queues set full --waiting-max 0 >/dev/null || fail 'queues set'
wait "$relay" || fail "relay: $(cat said)"
expect_text said 'new=5203 known=0 duplicate=0 refused=0'
passed 'a full queue delays only its own jobs'

# ---- Two relays take turns; many files ----

for ((i = 0; i < 1500; i++)); do line $((i + 5000)) >"$spool/$i.jobs"; done
"$kathikon" relay --spool "$spool" --exit-when-idle 500ms 2>first &
first=$!
"$kathikon" relay --spool "$spool" --exit-when-idle 500ms 2>second || fail "the second relay: $(cat second)"
wait "$first" || fail "the first relay: $(cat first)"
cat first second | grep -o 'new=[0-9]* known=[0-9]*' | awk -F '[= ]' '{ sum += $2 + $4 } END { exit sum != 1500 }' ||
  fail "together they did $(cat first second)"
passed 'two relays take turns'

# ---- The page, the service and the manifest ----

block() { # LANGUAGE
  awk -v open="\`\`\`$1" '$0 == "```" { on = 0 } on; $0 == open { on = found = 1 } END { exit !found }' "$root/docs/guides/spool.md" \
    "$root/client/writing-a-client.md" ||
    fail "the page has no block of $1"
}
alert() {
  block sh | SPOOL=$spool PATH=$build:$PATH bash >/dev/null
}
alert || fail 'an alert, and nothing is wrong'
block json >"$spool/0000000000001-0000000000000000.jobs"
block python | sed "s|/var/lib/kathikon-spool/shop|$spool|" | PYTHONPATH=$root/client/python /usr/bin/python3 || fail 'the recipe for Python'
echo '{}' >"$spool/bad.jobs"
once
expect_text said 'new=2 known=0 duplicate=0 refused=1'
alert && fail 'no alert for a refused job'
rm -r "$spool/refused"

unit=$root/deploy/systemd/kathikon-spool@.service
start=$(sed -n "s|^ExecStart=/usr/local/bin/kathikon \\(.*\\)/var/lib/\\(.*\\)/%i|\\1 '$spool'|p" "$unit")
folder=$(sed -n 's|^StateDirectory=|/var/lib/|p' "$unit")
grep -q "^ExecStart=.* --spool $folder " "$unit" || fail "the service makes $folder, and uses another folder"
line 901 >"$spool/901.jobs"
(
  set -a
  # shellcheck source=deploy/systemd/spool.conf
  . "$root/deploy/systemd/spool.conf"
  # shellcheck disable=SC2034 # for eval
  KATHIKON_NODES=127.0.0.1:$port
  eval "'$kathikon' $start --exit-when-idle 100ms" 2>said
) || fail "the settings of the service are refused: $start: $(cat said)"
has 901 || fail "the service does not hand over jobs: $(cat said)"
mapfile -t command < <(/usr/bin/python3 -c 'import sys, yaml
spec = yaml.safe_load(open(sys.argv[1]))["spec"]
pod = spec["template"]["spec"]
[program], [relay] = pod["containers"], pod["initContainers"]
assert relay["restartPolicy"] == "Always" and relay["startupProbe"]["exec"]["command"] == ["test", "-d", relay["command"][-1]]
assert spec["selector"]["matchLabels"].items() <= spec["template"]["metadata"]["labels"].items()
assert program["volumeMounts"] == relay["volumeMounts"] == [{"name": spec["volumeClaimTemplates"][0]["metadata"]["name"], "mountPath": "/spool"}]
assert {"name": "KATHIKON_SPOOL", "value": relay["command"][-1]} in program["env"]
print(*relay["command"], sep="\n")' "$root/deploy/kubernetes/spool.yaml")
[ "${command[*]:0:3}" = 'kathikon relay --spool' ] || fail "the manifest starts something else: ${command[*]}"
line 902 >"$spool/902.jobs"
"$kathikon" "${command[@]:1:2}" "$spool" --exit-when-idle 100ms 2>said || fail "the manifest's command is refused: $(cat said)"
has 902 || fail "the manifest's relay does not hand over jobs: $(cat said)"
passed 'the page, the service and the manifest'

# ---- A disk that is nearly full: the call fails as without a spool, and what is there is handed over ----

stop_node node
# shellcheck disable=SC2016 # for the inner shell
unshare --map-root-user --mount bash -c '
  mount -t tmpfs -o size=1m none "$2" && head -c 1000000 /dev/zero >"$2/filler" &&
    "$1" --timeout 300ms enqueue w --spool "$2"' sh "$kathikon" "$spool" 2>said
[ $? -eq 4 ] || fail "on a full disk enqueue says $(cat said)"
expect_text said "less than a tenth of the spool's file system is free"
passed 'a disk that is nearly full takes no jobs'
