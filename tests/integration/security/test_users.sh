#!/usr/bin/env bash
# Tests creating, showing and deleting users and rotating their access tokens, directly and by following
# docs/operations/users.md. No token may appear outside its file (case C78).
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

# refused CODE TEXT COMMAND...: checks that the CLI exits with CODE, prints TEXT to stderr and prints nothing to stdout.
refused() {
  local wanted=$1 words=$2 code=0
  shift 2
  "$kathikon" "$@" >"$scratch/printed" 2>"$scratch/out" </dev/null || code=$?
  [ "$code" -eq "$wanted" ] || fail "$* ended with $code: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$words"
  [ -s "$scratch/printed" ] && fail "$* prints: $(cat "$scratch/printed")"
  return 0
}
# is_token FILE: it holds a token and nothing else.
is_token() {
  [[ $(cat "$1") =~ ^kth_[0-9a-f]{64}$ ]] || fail "no token: $(cat "$1")"
}
# row FILTER: what jq finds in the list of users.
row() {
  "$kathikon" --json users | jq -c "$1"
}
umask 022 # as most people have it
cd "$root" || exit 1

# ---- An administrator before the first start: nobody else ever comes in ----
start_node closed --first_admin "$scratch/first" --audit_log "$scratch/audit"
told() { grep -q 'event=no_first_admin' "$scratch/closed.log"; }
within 20 told || fail "a node without its administrator does not say so: $(tail -n 3 "$scratch/closed.log")"
"$kathikon" --timeout "${factor}s" enqueue w >"$scratch/out" 2>&1 && fail 'whoever comes first is let in'
expect_text "$scratch/out" 'no administrator yet'
"$kathikon" token >"$scratch/first"
[ "$("$kathikon" --token-file "$scratch/first" --timeout $((30 * factor))s --json whoami | jq -c '[.name, .rights]')" = '["admin",["cluster"]]' ] ||
  fail "the first administrator is not let in: $(tail -n 3 "$scratch/closed.log")"
refused 1 'send an access token' stats
within 20 grep -q 'event=did.*command=user_set name=admin status=ok' "$scratch/closed.log" || fail 'the log does not tell of the first user'

# ---- first_admin on a backup from feature level 1, which has no users ----
(
  "$kathikond" --data "$scratch/level1" --restore tests/golden/0.1.0/backup.bin >"$scratch/out" 2>&1 || fail 'the restore failed'
  start_node level1 --first_admin "$scratch/first"
  "$kathikon" --token-file "$scratch/first" --timeout $((30 * factor))s stats >/dev/null || fail 'the administrator was not created'
  stop_node level1
) || exit 1

# ---- The audit log: also of what comes over HTTP, and through a rotation ----
http_enqueue() { # QUEUE: prints the port that the request came from
  curl -s -o /dev/null -w '%{local_port}' -H "Authorization: Bearer $(cat "$scratch/first")" --json "{\"worker\":\"w\",\"queue\":\"$1\"}" \
    "http://${node_http[closed]}/v1/jobs"
}
audited() { # FILE QUEUE PORT
  jq -e -s --arg queue "$2" --arg client "127.0.0.1:$3" 'any(.user == "admin" and .command == "enqueue" and .queues == [$queue] and
    (.jobs | length) == 1 and .client == $client and .status == "ok")' "$1" >/dev/null
}
from=$(http_enqueue before)
within 20 audited "$scratch/audit" before "$from" || fail "no line for a job over HTTP from $from: $(cat "$scratch/audit")"
jq -e -s 'any(.command == "user_set" and .name == "admin" and .rights == ["cluster"])' "$scratch/audit" >/dev/null || fail "no first user: $(cat "$scratch/audit")"
from=$(curl -s -o /dev/null -w '%{local_port}' -H "Authorization: Bearer $(cat "$scratch/first")" --json '{"queues":["before"]}' \
  "http://${node_http[closed]}/v1/jobs/claim")
jq -e -s --arg client "127.0.0.1:$from" 'any(.command == "claim" and .client == $client)' "$scratch/audit" >/dev/null ||
  fail "the audit log has no claim from port $from: $(cat "$scratch/audit")"

# Ids and outcomes come from the result, even if two teams use the same id.
taken=00000000000000000000000000004711
for team in shop mail; do
  "$kathikon" --token-file "$scratch/first" user set "$team" "enqueue,claim:$team" >"$scratch/$team.token" 2>/dev/null
  stored=$("$kathikon" --token-file "$scratch/$team.token" enqueue w --queue "$team" --id "$taken" --unique k) || fail "$team cannot enqueue"
  batch=$("$kathikon" --token-file "$scratch/$team.token" batch open --id "$taken") || fail "$team cannot open a batch"
done
[[ $stored == 6f776e00* && $batch == "$stored" ]] || fail "the CLI does not print the scoped ids: job $stored, batch $batch"
last_audited() { # COMMAND CONDITION
  jq -e -s --arg command "$1" --arg stored "$stored" --arg taken "$taken" "map(select(.command == \$command))[-1] | $2" \
    "$scratch/audit" >/dev/null || fail "the last $1 does not satisfy $2: $(tail -n 3 "$scratch/audit")"
}
post_as() { # TEAM PATH BODY
  curl -s -o /dev/null -H "Authorization: Bearer $(cat "$scratch/$1.token")" --json "$3" "http://${node_http[closed]}/v1/$2"
}
# shellcheck disable=SC2016 # jq expands these variables.
{
  last_audited enqueue '.jobs == [$stored] and .status == "ok"'
  last_audited batch_open '.batch == $stored'
  printf '{"worker":"w","queue":"mail"%s}\n' ',"unique_key":"k"' '' | "$kathikon" --token-file "$scratch/mail.token" enqueue --jsonl - >/dev/null 2>&1
  last_audited enqueue '.status == "mixed" and .outcomes == ["ERR_DUPLICATE", "ok"]'
  post_as mail jobs/claim '{"queues":["mail"]}'
  last_audited claim '.jobs == [$stored]'
  post_as shop "jobs/$stored/complete" '{"token":1}'
  last_audited complete '.jobs == [$stored] and .status == "ERR_NOT_FOUND"'
}

# Ordered jobs share a command, but each has its own permission check and its own line.
"$kathikon" --token-file "$scratch/first" user set crew manage,enqueue:crew >"$scratch/crew.token" 2>/dev/null
rows=$(jq -nc --arg taken "$taken" '{jobs: [{id: ("5" * 32)}, {id: $taken}]}')
post_as crew jobs/enqueue "$(jq '.jobs[] += {worker: "w", queue: "crew", group: "g", group_ordered: true}' <<<"$rows")"
post_as crew jobs/change "$(jq '.jobs[0].queue = "shop" | .jobs[1].schedule_in_ms = 1' <<<"$rows")"
post_as crew jobs/cancel "$rows"
jq -r 'select(.user == "crew" and .job) | .command, .job[:6], .status' "$scratch/audit" | xargs >"$scratch/out"
expect_text "$scratch/out" 'change 555555 refused change 6f776e ok cancel 555555 ok cancel 6f776e ok'
mv "$scratch/audit" "$scratch/audit.1"
kill -HUP "${node_pid[closed]}"
within 20 test -e "$scratch/audit" || fail 'after a rotation there is no new file'
from=$(http_enqueue after)
within 20 audited "$scratch/audit" after "$from" || fail "no line after the rotation: $(cat "$scratch/audit")"
passed 'the audit log has what came over HTTP, and goes on after a rotation'
stop_node closed
passed 'a cluster begins with its administrator'

start_node new --log_level debug
[ "$("$kathikon" --json whoami)" = '{"name":"anonymous","rights":["cluster"],"token":null}' ] || fail "at first: $("$kathikon" whoami)"
refused 1 "without 'cluster' would lock you out" user set mailer 'enqueue:*'
refused 1 'without a token would lock you out' user set admin cluster --no-token
"$kathikon" user set admin cluster >"$scratch/admin" 2>"$scratch/out" || fail "user set: $(cat "$scratch/out")"
is_token "$scratch/admin"
[ "$(stat -c %a "$scratch/admin")" = 600 ] || fail "others may read a new token: $(stat -c %a "$scratch/admin")"
chmod 644 "$scratch/admin"
"$kathikon" --token-file "$scratch/admin" whoami >/dev/null 2>"$scratch/warned"
expect_text "$scratch/warned" "other users can read the access token in $scratch/admin; run chmod 600"
chmod 600 "$scratch/admin"
"$kathikon" --token-file "$scratch/admin" whoami 2>&1 >/dev/null | grep . && fail 'it warns of a file of its owner alone'
refused 1 'kathikon user set anonymous cluster' stats
quietly "$kathikon" --token-file "$scratch/admin" user set anonymous cluster
refused 1 'would lock you out' user set anonymous none
"$kathikon" user set mailer 'enqueue,claim,enqueue:mail.*' 'inspect:*' --expires 30d >"$scratch/mailer" 2>/dev/null || fail 'no second user'
is_token "$scratch/mailer"
[ "$(row '.users[] | select(.name == "mailer").rights')" = '["enqueue,claim:mail.*","inspect:*"]' ] || fail "rights: $(row .)"
[ "$(row '.users[] | select(.name == "mailer").tokens | map((.expires_at_ms - .created_at_ms) / 86400000 | round)')" = '[30]' ] ||
  fail "it does not end in 30 days: $(row .)"
[ -z "$("$kathikon" user set mailer 'claim:mail.*' 2>/dev/null)" ] || fail 'who has a token is given another'
[ "$("$kathikon" --token-file "$scratch/mailer" --json whoami | jq -r '.name, .rights[]' | paste -sd ' ')" = 'mailer claim:mail.*' ] ||
  fail "it is $("$kathikon" --token-file "$scratch/mailer" whoami)"
passed 'users are made, changed, and know who they are'

# ---- One that a secret store has made, twice the same; then a second one, and the first goes ----
"$kathikon" token >"$scratch/store" || fail 'no token'
is_token "$scratch/store"
for _ in 1 2; do
  printed=$("$kathikon" user set ci 'enqueue:build.*' --token-from "$scratch/store" 2>"$scratch/out") || fail "$(cat "$scratch/out")"
  [ -z "$printed" ] || fail 'a token is printed that was given'
done
expect_text "$scratch/out" 'as it was'
contains "$scratch/out" warning && fail "an unchanged token causes a warning: $(cat "$scratch/out")"
refused 0 'with a different expiry' user set ci 'enqueue:build.*' --token-from "$scratch/store" --expires 1d
refused 0 'with a different expiry' user token ci --token-from "$scratch/store" --expires 1d
[ "$(row '.users[] | select(.name == "ci").tokens[0].expires_at_ms')" = null ] || fail "the expiry has changed: $(row .)"
quietly "$kathikon" user token mailer --token-from "$scratch/mailer" --expires 30d
contains "$scratch/said" 'different expiry' && fail 'a repeated --expires causes a warning'
id=$(row '.users[] | select(.name == "ci").tokens[0].id' | tr -d '"')
"$kathikon" user token ci --token-from - <"$scratch/store" 2>/dev/null || fail 'not from stdin'
"$kathikon" user token ci >"$scratch/second" 2>/dev/null || fail 'no second token'
"$kathikon" user revoke ci "$id" 2>/dev/null || fail "revoke $id"
[ "$(row '.users[] | select(.name == "ci").tokens | length')" = 1 ] || fail "it has others: $(row .)"
refused 1 'the access token was revoked' user set ci 'enqueue:build.*' --token-from "$scratch/store"
"$kathikon" user delete ci --yes 2>/dev/null || fail 'ci stays'
refused 1 'the access token was revoked' user set ci 'enqueue:build.*' --token-from "$scratch/second"
[ "$(row '[.users[].name]')" = '["admin","anonymous","mailer"]' ] || fail "there are others: $(row .)"
passed 'tokens come from a store, are exchanged, and go'

# ---- --token-to ----
mkdir "$scratch/to"
to=$scratch/to/token
printed=$("$kathikon" --json user set app enqueue:a --token-to "$to") || fail 'user set --token-to failed'
[[ $(jq .token <<<"$printed") == null && $(stat -c %a "$to") == 600 ]] || fail 'the access token is not private'
written=$(<"$to")
refused 0 'was not written' user set app enqueue:a --token-to "$to"
refused 3 'no user has that name' user token nobody --token-to "$to"
refused 1 'cannot write' user token app --token-to "$scratch/missing/token"
refused 1 'not a regular file' user token app --token-to "$scratch/to"
refused 2 'cannot be used together' user token app --token-to "$to" --token-from "$to"
refused 2 'cannot be used together' user set app enqueue:a --token-to "$to" --no-token
[[ $(<"$to") == "$written" && $(ls "$scratch/to") == token ]] || fail 'a command without a new token changed a file'
[ "$(row '.users[] | select(.name == "app").tokens | length')" = 1 ] || fail 'a token was created but not stored'
chmod 640 "$to"
ln -s token "$to.link"
ln "$to" "$to.old"
[ -z "$("$kathikon" user token app --token-to "$to.link")" ] || fail 'the access token was printed'
[[ $(<"$to") != "$written" && $(<"$to.old") == "$written" ]] || fail 'the file was not replaced by a rename'
[[ -L $to.link && $(stat -c %a "$to") == 640 ]] || fail 'the link or the permissions have changed'
quietly "$kathikon" --token-file "$to" whoami
quietly "$kathikon" user delete app --yes
rm -r "$scratch/to"
passed '--token-to replaces a file only with a new, valid access token'

# ---- What is mistyped ----
refused 2 'did you mean claim?' user set x clam:a
refused 2 "did you mean 'user set'?" user sett x
refused 2 "unknown verb" user set x none "claim:$(printf %0200d 0)"
refused 2 "a prefix followed by *" user set x "$(printf 'claim,%.0s' {1..90})claim:a b"
refused 2 'write enqueue:mail.* or' user set x enqueue
refused 2 '--no-token and --token-from cannot be used together' user set x none --no-token --token-from "$scratch/store"
refused 2 '--expires applies only to a new token' user set mailer none --expires 1d
refused 2 "did you mean --token-file?" whoami --tokn-file x
refused 2 "cannot read '$scratch/none'" whoami --token-file "$scratch/none"
refused 2 'does not contain a valid access token' user set x none --token-from <(echo hunter2)
refused 3 'no user has that name' user token nobody
refused 1 'pass --yes to confirm' user delete mailer
refused 3 'no user has that name' user delete nobody --yes
refused 3 'the user has no access token with that id' user revoke mailer 00000001
refused 2 'invalid token id' user revoke mailer "$(cat "$scratch/mailer")"
passed 'what is mistyped is told'

# ---- The page, on a cluster of its own ----
start_node manual --log_level debug
mkdir "$scratch/page"
awk '/^```sh run/ { on = 1; next } /^```/ { on = 0 } on' docs/operations/users.md >"$scratch/page/blocks"
[ "$(wc -l <"$scratch/page/blocks")" -ge 11 ] || fail 'docs/operations/users.md has lost its blocks'
(cd "$scratch/page" && PATH=$build:$PATH bash -e blocks) >"$scratch/out" 2>&1 || fail "a block failed: $(tail -n 3 "$scratch/out")"
export KATHIKON_TOKEN_FILE=$scratch/page/admin.token
[ "$(row '[.users[] | [.name, (.tokens | length)]]')" = '[["admin",1],["anonymous",0],["ci",1],["mailer",1],["oncall",1],["wall",1]]' ] ||
  fail "the page leaves: $(row .)"
passed 'the commands of docs/operations/users.md'

# ---- Users can do what their permissions allow, and otherwise get immediate advice ----
as() { # USER COMMAND...
  local user=$1
  shift
  KATHIKON_TOKEN_FILE=$scratch/page/$user.token "$kathikon" "$@"
}
KATHIKON_TOKEN_FILE='' refused 1 'KATHIKON_TOKEN' stats
KATHIKON_TOKEN=$(cat "$scratch/mailer") refused 1 'no user has access token' stats
refused 1 "user 'ci' may not enqueue" enqueue w --queue mail.x --token-file "$scratch/page/ci.token"
refused 1 "user 'wall' may not" user set wall cluster --token-file "$scratch/page/wall.token"
as mailer enqueue first --queue mail.x >/dev/null || fail 'mailer may not enqueue'
# What a job's command asks, it asks as its worker's user.
as mailer work --queue mail.x --max-jobs 1 --exec "'$kathikon' enqueue next --queue mail.y" >"$scratch/out" 2>&1 ||
  fail "mailer may not work: $(cat "$scratch/out")"
KATHIKON_TOKEN_FILE='' KATHIKON_TOKEN=$(cat "$scratch/page/mailer.token") "$kathikon" work --queue mail.y --max-jobs 1 \
  --exec "[ \$KATHIKON_TOKEN -gt 0 ] && '$kathikon' enqueue third --queue mail.z" >"$scratch/out" 2>&1 || fail "mailer may not work: $(cat "$scratch/out")"
[ "$(as wall --json queues | jq -c '[.queues[] | [.name, .counts.available]]')" = '[["mail.x",0],["mail.y",0],["mail.z",1]]' ] ||
  fail "the jobs' commands made none: $(as wall queues) $(cat "$scratch/out")"
passed 'users may what their rights say'

# ---- A worker goes on when its user has other rights, and ends when that is gone ----
KATHIKON_TOKEN=$(cat "$scratch/page/mailer.token") "$kathikon" work --queue mail.z --exec true 2>"$scratch/worker" &
has_worker() { as admin --json workers | jq -e '.workers | length > 0' >/dev/null; }
within 20 has_worker || fail "the worker does not start: $(cat "$scratch/worker")"
ps -eo args >"$scratch/ps"
"$kathikon" user set mailer 'enqueue,claim,inspect:mail.*' 2>/dev/null || fail 'no other rights'
id=$(as mailer enqueue last --queue mail.z) || fail 'mailer may no longer enqueue'
as mailer wait "$id" --for $((60 * factor))s >/dev/null || fail "its worker has stopped: $(cat "$scratch/worker")"
"$kathikon" user delete mailer --yes 2>/dev/null || fail 'mailer stays'
wait $! && fail 'a worker ends well that is not let in'
expect_text "$scratch/worker" 'no user has access token'
passed 'a worker follows its user'

# ---- Secrets: by file, by the environment, and by mistake ----
cat "$scratch"/page/*.token "$scratch"/{admin,mailer,store,second} | cut -c 5- >"$scratch/secrets"
[ "$(grep -c . "$scratch/secrets")" -ge 8 ] || fail 'there are no tokens to look for'
found=$(grep -rlFf "$scratch/secrets" "$scratch" | sed "s|^$scratch/||" | LC_ALL=C sort | paste -sd ' ')
[ "$found" = 'admin mailer page/admin.token page/ci.token page/mailer.token page/oncall.token page/wall.token second secrets store' ] ||
  fail "tokens are found in: $found"
passed 'tokens are found in their files alone'
