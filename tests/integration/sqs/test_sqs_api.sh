#!/usr/bin/env bash
# Tests the actions and the authentication of the SQS API in both protocols. Arguments are passed to unittest.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

export AUDIT_LOG=$scratch/audit NODE_LOG=$scratch/node.log
start_open_node --audit_log "$AUDIT_LOG"
cd "$here" || exit 1
[ $# -gt 0 ] || set -- test_actions test_frameworks test_keys
python3 -m unittest "$@" || fail 'see above'
stop_node node
passed 'the SQS API in both protocols'

form() { curl -s -d "$1" "$SQS_ENDPOINT/queue/a"; }
rm -r "$scratch/node"
start_open_node
last_index() { curl -s "$SQS_ENDPOINT/metrics" | sed -n 's/^kathikon_log_last_index //p'; }
send_fifo() { form "Action=SendMessage&QueueUrl=a.fifo&MessageBody=a&MessageGroupId=a&MessageDeduplicationId=$1" >"$scratch/sent"; }
form 'Action=CreateQueue&QueueName=a.fifo&Attribute.1.Name=FifoQueue&Attribute.1.Value=true' >/dev/null
send_fifo 1
sleep 1.1 # The cached settings expire.
before=$(last_index)
send_fifo 2
expect_text "$scratch/sent" '<SequenceNumber>'
commits=$(($(last_index) - before))
[ "$commits" = 1 ] || fail "the send took $commits commits"
stop_node node
passed 'a FIFO send after a quiet second takes one commit'

rm -r "$scratch/node"
for declared in yes no; do
  start_open_node --disks_encrypted "$declared"
  form 'Action=CreateQueue&QueueName=a&Attribute.1.Name=SqsManagedSseEnabled&Attribute.1.Value=true' >/dev/null
  form 'Action=GetQueueAttributes&AttributeName.1=SqsManagedSseEnabled' >"$scratch/$declared"
  form 'Action=SendMessage&MessageBody=a' >/dev/null
  form 'Action=ReceiveMessage&VisibilityTimeout=3600' >/dev/null
  [ "$declared" = no ] || stop_node node
done
expect_text "$scratch/yes" '<Value>true'
expect_text "$scratch/no" '<Value>false'
passed 'a queue is reported as encrypted only while the operator declares it'

curl -sf -o /dev/null -X PUT --json '{"name":"native","ttl_ms":3600000}' "$SQS_ENDPOINT/v1/sessions/$(printf %032d 1)"
rows=$(kathikon workers --limit 1 | awk 'NR > 1 { printf "%s:%s ", $2, $4 }')
[ "$rows" = 'native:0 http:2 ' ] || fail "$(kathikon workers --limit 1)"
[ "$(kathikon --json workers | jq '.workers | length')" = 3 ] || fail 'the JSON does not list every session'
stop_node node
passed 'consumers share one row in the list of workers, and do not fill its page'

rm -r "$scratch/node"
certs=$scratch/certs
make_certs() { "$root/deploy/tls/make-certs" "$certs" "$@" >"$scratch/made" 2>&1 || fail "make-certs: $(cat "$scratch/made")"; }
make_certs ca
make_certs node 1 127.0.0.1
export SQS_ENDPOINT=https://127.0.0.1:7680 CURL_CA_BUNDLE=$certs/ca.crt AWS_CA_BUNDLE=$certs/ca.crt
start_open_node --http_tls yes --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key"
KATHIKON_TLS_CA=$certs/ca.crt quietly kathikon user set anonymous cluster
AWS_SECRET_ACCESS_KEY=$(KATHIKON_TLS_CA=$certs/ca.crt kathikon user set mailer 'enqueue,claim,manage:mail')
AWS_ACCESS_KEY_ID=$(KATHIKON_TOKEN=$AWS_SECRET_ACCESS_KEY kathikon token --access-key)
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
unless_hung python3 https_client.py || fail 'boto3 over HTTPS'
stop_node node
passed 'signed requests over HTTPS'
