#!/usr/bin/env bash
# Tests the actions and the authentication of the SQS API in both protocols. Arguments are passed to unittest.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

export AUDIT_LOG=$scratch/audit NODE_LOG=$scratch/log
start_open_node --audit_log "$AUDIT_LOG"
cd "$here" || exit 1
[ $# -gt 0 ] || set -- test_actions test_frameworks test_keys
python3 -m unittest "$@" || fail 'see above'
stop_node
passed 'the SQS API in both protocols'

rm -r "$scratch/node"
KTH_PRETEND_LEVEL=3 start_open_node
curl -s -d 'Action=CreateQueue&QueueName=a' "$SQS_ENDPOINT" >"$scratch/response"
expect_text "$scratch/response" 'UnsupportedOperation</Code><Message>the SQS API needs feature level 4'
stop_node
passed 'a cluster below feature level 4 names the upgrade'

rm -r "$scratch/node"
certs=$scratch/certs
make_certs() { "$root/deploy/tls/make-certs" "$certs" "$@" >"$scratch/made" 2>&1 || fail "make-certs: $(cat "$scratch/made")"; }
make_certs ca
make_certs node 1 127.0.0.1
export SQS_ENDPOINT=https://127.0.0.1:7680 CURL_CA_BUNDLE=$certs/ca.crt AWS_CA_BUNDLE=$certs/ca.crt
start_open_node --http_tls yes --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key"
AWS_SECRET_ACCESS_KEY=$(KATHIKON_TLS_CA=$certs/ca.crt kathikon user set mailer 'enqueue,claim,manage:mail')
AWS_ACCESS_KEY_ID=$(KATHIKON_TOKEN=$AWS_SECRET_ACCESS_KEY kathikon token --access-key)
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
unless_hung python3 https_client.py || fail 'boto3 over HTTPS'
stop_node
passed 'signed requests over HTTPS'
