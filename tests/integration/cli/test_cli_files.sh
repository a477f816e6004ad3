#!/usr/bin/env bash
# Tests the CLI's input and output: files saved by editors, Windows and other programs, streams, backups, and searches among
# many jobs. All cases share one node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

start_node node
page=http://${node_http[node]}
cd "$scratch" || exit 1

# waiting QUEUE: how many jobs of it are available.
waiting() {
  "$kathikon" --json queues show "$1" 2>/dev/null | jq .counts.available
}
has() { # QUEUE COUNT
  [ "$(waiting "$1")" = "$2" ]
}

# ---- The same jobs, saved in other ways ----
cat >plain <<'END'
{"worker":"mail.send","args":{"to":"müller@example.org","n":1},"priority":3,"tags":["ä","b"]}
{"worker":"mail.send","args":{"to":"ファイル","n":2},"meta":"😀 {[\"\\"}
{"worker":"mail.send"}
END
cat >expected <<'END'
["mail.send","{\"to\":\"müller@example.org\",\"n\":1}",3,["ä","b"],null]
["mail.send","{\"to\":\"ファイル\",\"n\":2}",0,[],"😀 {[\"\\"]
["mail.send","",0,[],null]
END
mapfile -t rows <plain
(printf '\xef\xbb\xbf' && cat plain) >with-mark
sed 's/$/\r/' plain >windows
cat with-mark with-mark >twice
printf '%s' "$(cat plain)" >no-last-end
(echo && sed 's/$/\n \t/' plain) >blank-lines
for code in UTF-16LE UTF-16BE; do
  iconv -t "$code" plain >"wide-$code"
  iconv -t "$code" with-mark >"wide-$code-with-mark"
done
jq -s --indent 2 . plain >array
jq -cs . plain >array-on-a-line
printf '[%s,\r\n%s,\r\n%s]\r\n' "${rows[@]}" >array-of-lines
jq . plain >spread
saved=(plain with-mark windows no-last-end blank-lines wide-* array* spread)
for file in "${saved[@]}"; do
  "$kathikon" enqueue --jsonl "$file" --queue "as.$file" >ids 2>said || fail "$file: $(cat said)"
done
"$kathikon" cluster dump 2>/dev/null | jq -c 'select(.kind == "job") | [.queue, .worker, (.args | . as $text | try (fromjson | tojson) catch $text),
  .priority, .tags // [], .meta]' | sort >dumped
for file in "${saved[@]}"; do
  sed "s/^\[/[\"as.$file\",/" expected | sort >wanted
  grep -F "[\"as.$file\"," dumped | diff -u wanted - || fail "$file: other jobs"
done
[ "$("$kathikon" enqueue --jsonl twice --queue twice 2>said | wc -l)" -eq 6 ] || fail "a mark in the middle: $(cat said)"
passed "${#saved[@]} ways to save the same jobs"

# refused FILE WORDS: one message, which names the cause, and no job.
refused() {
  "$kathikon" enqueue --jsonl "$1" --queue refused >ids 2>said && fail "$1 is taken"
  [ ! -s ids ] || fail "$1: jobs were stored"
  expect_text said "$2"
  [ "$(wc -l <said)" -le 2 ] || fail "more than one message, and the sum: $(cat said)"
}
printf 'worker;args\nmail.send;{}\nmail.send;{}\n' >table
refused table 'line 1: this looks like CSV'
printf '"worker","to"\r\n"mail.send","a"\r\n' >table
refused table 'line 1: this looks like CSV'
echo '{"worker":"w","prioritty":1}' >key
refused key 'line 1: prioritty: no such key; did you mean priority?'
printf '{"worker":"M\xfcller"}\n' >latin
refused latin 'UTF-8'
printf '[\n{"worker":"w",\n' >unended
refused unended 'line 2: invalid JSON'
passed 'what cannot be read is refused in one message that names the cause'

# ---- A stream that does not end ----
mkfifo pipe
"$kathikon" enqueue --jsonl - --queue stream <pipe >ids 2>said &
stream=$!
exec 9>pipe
printf '{"worker":"w"}\n{"worker":"w"}\n{"wor' >&9
within 10 has stream 2 || fail "two lines are there, stored: $(waiting stream)"
two_ids() { [ "$(wc -l <ids)" -eq 2 ]; }
within 10 two_ids || fail 'their ids are not printed'
printf 'ker":"w"}\n' >&9
within 10 has stream 3 || fail 'the rest of a line is not taken'
exec 9>&-
wait "$stream" || fail "the stream: $(cat said)"
passed 'lines of a stream are stored when they come'

# ---- A standard output that takes nothing ----
id=$("$kathikon" enqueue w --queue full)
while IFS= read -r words; do
  # shellcheck disable=SC2086 # each is a command line
  "$kathikon" $words >/dev/full 2>said </dev/null
  code=$?
  [ "$code" -eq 1 ] || fail "$words to a full disk: exit code $code: $(cat said)"
  grep -Eq 'cannot write|No space left' said || fail "$words to a full disk says: $(cat said)"
done <<END
--help
--version
help jobs
stats
--json stats
queues
queues show full
jobs --queue full
--json jobs --queue full
show $id
events
--json events
workers
cron list
batch list
dead list
top
cluster status
cluster dump
cluster backup -
cluster backup /dev/full
completion bash
enqueue w --queue full
enqueue --jsonl plain --queue full
retry $("$kathikon" enqueue w --queue full --in 1h >id && "$kathikon" cancel "$(cat id)" >/dev/null && cat id)
END
passed 'a full disk is said by all that prints'

# ---- Backups as scripts take them ----
"$kathikon" cluster backup - >state 2>said || fail "backup -: $(cat said)"
[ ! -e ./- ] || fail 'a file of the name - was made'
"$kathikond" --verify state >/dev/null 2>said || fail "what came on standard output is no backup: $(cat said)"
"$kathikon" cluster backup /dev/stdout 2>/dev/null | cat >state
"$kathikond" --verify state >/dev/null 2>said || fail "/dev/stdout: $(cat said)"
unless_hung cat pipe >state &
reader=$!
"$kathikon" cluster backup pipe 2>said || fail "a pipe: $(cat said)"
wait "$reader"
[ -p pipe ] || fail 'the pipe was replaced'
"$kathikond" --verify state >/dev/null 2>said || fail "a pipe: $(cat said)"
rm state
"$kathikon" cluster backup state >/dev/null || fail 'no backup'
ln -s state latest
"$kathikon" cluster backup latest 2>said </dev/null && fail 'a file was replaced unasked'
"$kathikon" cluster backup latest --yes >/dev/null || fail 'no backup to a link'
if [ ! -L latest ] || [ -L state ]; then fail 'the link was replaced'; fi
passed 'a backup goes to a file, to standard output, to a pipe'

# ---- One among very many ----
seq 60000 | sed 's/.*/{"worker":"common","max_attempts":1}/; 45000s/.*/{"worker":"rare","max_attempts":1,"tags":["order-4711"]}/' |
  "$kathikon" enqueue --jsonl - --queue many >/dev/null 2>said || fail "$(cat said)"
for filter in '--worker rare' '--tag order-4711'; do
  # shellcheck disable=SC2086
  [ "$("$kathikon" --json jobs --queue many $filter | jq -c '[(.jobs | length), .cursor]')" = '[1,null]' ] || fail "jobs $filter"
done
[ "$("$kathikon" --json jobs --queue many --limit 700 | jq -c '[(.jobs | length), .cursor != null]')" = '[700,true]' ] || fail 'a page is no page'
script -qefc "'$kathikon' jobs --queue many --worker rare" screen >/dev/null </dev/null || fail "in a terminal: $(cat screen)"
grep -q 'scanned up to 20000 jobs, found 0' screen || fail "it does not say how far it is: $(cat screen)"
grep -q ' rare ' screen || fail "nothing was found: $(cat screen)"
passed 'one job among very many is found'

# Only the last of 20,100 dead jobs has this error text, which is not English.
/usr/bin/python3 - "$page" <<'END' || fail 'the jobs do not fail'
import json
import sys
import urllib.request


def post(path, body):
    request = urllib.request.Request(sys.argv[1] + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
    return json.load(urllib.request.urlopen(request))


left = 20100
while left > 0:
    jobs = post("/v1/jobs/claim", {"queues": ["many"], "count": min(left, 1000)})["jobs"]
    left -= len(jobs)
    reasons = ["no such host"] * len(jobs)
    if left == 0:
        reasons[-1] = "Datei »Müller.pdf« nicht gefunden / ファイルが見つかりません"
    post("/v1/jobs/fail", {"jobs": [{"id": job["id"], "token": job["token"], "reason": reason} for job, reason in zip(jobs, reasons)]})
END
for text in Müller 'ファイルが' '.pdf« nicht'; do
  [ "$("$kathikon" --json dead list --error "$text" | jq -c '[(.jobs | length), .cursor]')" = '[1,null]' ] || fail "dead list --error '$text'"
done
"$kathikon" dead list --error Müller | matches 'Datei »Müller.pdf« nicht gefunden' || fail 'its words are not shown'
passed 'errors are found by their words, in any language'

# ---- What else one looks for ----
"$kathikon" queues pause as.plain >/dev/null
"$kathikon" queues | matches '^as\.plain .* yes$' || fail "a paused queue looks as any other: $("$kathikon" queues)"
"$kathikon" queues | matches '^as\.array .* -$' || fail 'another one looks paused'
[ "$("$kathikon" --json queues | jq -c '[.queues[] | select(.paused).name]')" = '["as.plain"]' ] || fail 'queues --json'
"$kathikon" top | matches ' as\.plain (paused)$' || fail "top: $("$kathikon" top)"
[ "$("$kathikon" --json top | jq -c .paused)" = '["as.plain"]' ] || fail 'top --json'
passed 'a paused queue looks paused'

"$kathikon" cron set tabs $'0\t3 *\t* *' --worker w >/dev/null || fail 'tabs in a cron text'
[ "$("$kathikon" --json cron show tabs | jq -r .cron)" = '0 3 * * *' ] || fail "cron show: $("$kathikon" cron show tabs)"
passed 'tabs in a cron text'

# ---- Times count from the cluster's clock: this machine's is a day behind ----
cat >clock.c <<'END'
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *time)
{
    int code = (int)syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec -= 24 * 60 * 60;
    return code;
}
END
cc -D_GNU_SOURCE -shared -fPIC clock.c -o clock.so || fail 'the clock cannot be built'
id=$("$kathikon" enqueue w --queue later --in 2h)
LD_PRELOAD=$PWD/clock.so ASAN_OPTIONS=verify_asan_link_order=0 "$kathikon" change "$id" --in 1h >said 2>&1 || fail "change: $(cat said)"
[ "$("$kathikon" --json show "$id" | jq -c '[.state, ((.scheduled_at_ms - .inserted_at_ms) / 3600000 | floor)]')" = '["scheduled",1]' ] ||
  fail "change --in 1h: $("$kathikon" show "$id")"
passed "change --in counts from the cluster's clock"

# ---- A backup beside a node: its disk never has much to sync at once ----
cat >sync.c <<'END'
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd)
{
    (void)write(STDERR_FILENO, "synced\n", 7);
    return (int)syscall(SYS_fdatasync, fd);
}
END
cc -D_GNU_SOURCE -shared -fPIC sync.c -o sync.so || fail 'the count of syncs cannot be built'
for seed in {1..40}; do
  printf '{"queue":"large","worker":"w","args":"%s"}\n' "$(noise 450000 "$seed")"
done | "$kathikon" enqueue --jsonl - >/dev/null 2>said || fail "enqueue: $(cat said)"
LD_PRELOAD=$PWD/sync.so ASAN_OPTIONS=verify_asan_link_order=0 "$kathikon" cluster backup large >/dev/null 2>said || fail "backup: $(cat said)"
[ "$(grep -c synced said)" -gt $(($(stat -c %s large) / 9000000)) ] || fail "$(stat -c %s large) bytes: $(cat said)"
passed 'a backup is synced as it grows'
