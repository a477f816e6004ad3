"""An SQS consumer that charges five invoices, and prints each charge. Usage: billing.py QUEUE buggy|corrected"""
import os
import sys

import boto3

sqs = boto3.client("sqs", endpoint_url=os.environ["KATHIKON_URL"].split(",")[0])
queue = sqs.create_queue(QueueName=sys.argv[1])["QueueUrl"]
sqs.send_message_batch(QueueUrl=queue, Entries=[{"Id": invoice, "MessageBody": invoice} for invoice in "abcde"])
charged = set()
for _ in range(15):
    for message in sqs.receive_message(QueueUrl=queue).get("Messages", []):
        if sys.argv[2] == "buggy" or message["Body"] not in charged:
            charged.add(message["Body"])
            print(message["Body"])
        sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
