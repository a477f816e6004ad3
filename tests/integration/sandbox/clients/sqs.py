"""The SQS client of test_clients.py."""
import os
import sys

import boto3

endpoint = os.environ["KATHIKON_URL"].split(",")[0]
sqs, queue = boto3.client("sqs", endpoint_url=endpoint), f"{endpoint}/000000000000/{sys.argv[1]}"
for number, _ in enumerate(sys.stdin):
    sqs.send_message(QueueUrl=queue, MessageBody="mail", MessageGroupId="all", MessageDeduplicationId=str(number))
    print("enqueued", flush=True)
for _ in range(100):
    for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=20).get("Messages", []):
        print("ran", flush=True)
        sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
