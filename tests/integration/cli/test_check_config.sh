#!/usr/bin/env bash
# Tests that `kathikond --check-config` rejects the paths that would stop a node, and accepts those of a working node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

(umask 077 && "$kathikon" token >./token)
"$kathikon" --token-file token token --hash >hash.txt || fail 'cannot hash a token'
mkdir -m 777 shared
echo text >file
while IFS='|' read -r flag message; do
  "$kathikond" --data new "$flag" --check-config >/dev/null 2>error && fail "the check accepts $flag"
  expect_text error "$message"
done <<'CASES'
--data=missing/node|data: cannot create
--data=file|data: cannot open
--data=file/node|data: cannot open
--data=shared|world-writable
--audit_log=missing/audit|audit_log: cannot create
--audit_log=new/audit|audit_log: cannot create
--audit_log=shared|not a regular file
--first_admin=missing|first_admin:
--first_admin=file|first_admin:
CASES
quietly "$kathikond" --data new/ --audit_log audit --first_admin token --check-config
[[ ! -e new && ! -e audit ]] || fail 'the check has created a file'
passed 'the check rejects unusable paths, and creates nothing'

start_node node --first_admin "$scratch/hash.txt" --audit_log "$scratch/audit" --segment_size 8M
within 20 "$kathikon" --token-file token users >said 2>&1 || fail "the token of the hash does not work: $(cat said)"
"$kathikon" --token-file hash.txt users >said 2>&1 && fail 'the hash works as an access token'
quietly "$kathikond" --data node --audit_log audit --first_admin hash.txt --check-config
passed "first_admin accepts a hash, and the check accepts a running node's paths"
