#!/usr/bin/env bash
# Runs the examples of docs/guides/sqs.md, and unmodified SQS clients with signed requests: boto3, Celery and Symfony Messenger from
# Debian, and the AWS SDK for JavaScript from npm.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# npm needs the network, so it installs the locked SDK before the test isolates itself. No code of the SDK runs here.
sdk=$("$here/../../support/environment" locked "$here/../third_party") || exit 1
nodejs=$(command -v node) # common.sh puts /usr/bin first, which may have an older Node.js.
# shellcheck source=tests/integration/sqs/common.sh
. "$here/common.sh"

page=$root/docs/guides/sqs.md
# shellcheck disable=SC2119 # The node needs no flags.
start_open_node
cd "$scratch" || exit 1
blocks "$page" .
[ "$(unless_hung python3 hello.py)" = hello ] || fail 'the first example does not work with dummy credentials'
passed 'dummy credentials on an open node'

# The example exports the credentials that all clients below use.
# shellcheck source=/dev/null
. ./run.sh >printed
expect_text printed hello
KATHIKON_TOKEN=$(<admin.token) && export KATHIKON_TOKEN
passed 'the example with an access key'

# receive [BODY]: sends the message, and prints the id of a received message, which stays hidden for an hour.
receive() {
  unless_hung python3 - "$@" <<'PYTHON'
import sys, boto3
sqs = boto3.client("sqs", endpoint_url="http://127.0.0.1:7680", region_name="us-east-1")
url = sqs.create_queue(QueueName="mail-killed")["QueueUrl"]
for body in sys.argv[1:]:
    sqs.send_message(QueueUrl=url, MessageBody=body)
for message in sqs.receive_message(QueueUrl=url, VisibilityTimeout=3600).get("Messages", []):
    print(message["MessageId"].replace("-", ""))
PYTHON
}
id=$(receive hello)
[[ -n $id && -z $(receive) ]] || fail 'a received message is not hidden'
JOB_ID=$(kathikon running --queue mail-killed | grep -Eo '^[0-9a-f]{32}') quietly bash release.sh
[ "$(receive)" = "$id" ] || fail "the released message is still hidden: $(cat said)"
passed "the release of a killed consumer's message"

PYTHONPATH=$root/client/python unless_hung python3 "$here/boto3_client.py" || fail 'boto3'
passed 'boto3, with native jobs in both directions'

export PYTHONPATH=$scratch:$here
unless_hung python3 "$here/celery_tasks.py" || fail 'Celery cannot send'
C_FORCE_ROOT=1 python3 -m celery -A celery_tasks worker --concurrency 2 >celery.log 2>&1 &
worker=$!
has_run_all() { [ "$(sort -u 'done' 2>/dev/null | wc -l)" -eq 22 ]; }
has_deleted_all() {
  curl -s -H "Authorization: Bearer $KATHIKON_TOKEN" "$SQS_ENDPOINT/v1/queues/mail-celery" | jq -e '.counts.completed == 24' >/dev/null
}
within 60 has_run_all || fail "Celery has not run all tasks: $(tail -n 20 celery.log)"
within 60 has_deleted_all || fail "Celery has not deleted all messages: $(kathikon queues)"
[ "$(wc -l <'done')" -eq 22 ] || fail "a task ran twice: $(sort 'done' | uniq -d)"
within 60 contains celery.log 'raised unexpected' || fail "no task has failed: $(tail -n 20 celery.log)"
touch repaired
TASK_ID=$(sed -n 's/.*broken.\(.*\). raised unexpected.*/\1/p' celery.log) bash <(head -n 1 rerun.sh) >found
JOB_ID=$(grep -Eo '^[0-9a-f]{32}' found) quietly bash <(tail -n 1 rerun.sh)
within 60 contains 'done' rerun || fail "the failed task did not run again: $(tail -n 20 celery.log)"
kill "$worker"
quietly bash visibility.sh
expect_text said VisibilityTimeout=3600
id=$(curl -s -H "Authorization: Bearer $KATHIKON_TOKEN" "$SQS_ENDPOINT/v1/jobs/search?task=plain&text=later" | jq -r '.jobs[].id')
kathikon show "$id" >shown
expect_text shown "task args     ['later']"
passed 'Celery, with a countdown, a retry and a rerun'

dsn=$(grep -o 'sqs://[0-9.:]*/mail-symfony[?a-z=]*' "$page")
unless_hung php "$here/symfony_client.php" "$dsn" >printed
expect_text printed passed
passed 'Symfony Messenger, with standard and FIFO queues'

NODE_PATH=$sdk/node_modules unless_hung "$nodejs" "$here/javascript/client.js" || fail 'the SDK for JavaScript'
passed 'the SDK for JavaScript'
stop_node node
