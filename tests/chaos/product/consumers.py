"""Workers that use the HTTP and SQS APIs directly. They leave each job that should fail to the expiry of its lease."""
import json
import uuid

import api
from history import checksum
from waiting import wait_for


def handle(history, id, args, attempt, result):
    """Records a run, and returns whether it succeeded."""
    history.runs.append({"job": id, "result": result, "checksum": checksum(args["data"])})
    return attempt > args.get("failures", 0)


def work_over_http(history, queue):
    abandoned = {}
    while True:
        reports = []
        for job in api.call("POST", "/v1/jobs/claim", {"queues": [queue], "count": 500, "wait_ms": 5000})["jobs"]:
            history.leases.append([job["id"], job["token"]])
            report = {"id": job["id"], "token": job["token"], "result": uuid.uuid4().hex}
            if job["id"] in abandoned:
                reports.append(abandoned.pop(job["id"]))  # The cluster must reject this report of a stalled worker.
            if handle(history, job["id"], job["args"], job["attempt"], report["result"]):
                reports.append(report)
            else:
                abandoned[job["id"]] = report
        if reports:
            for report, row in zip(reports, api.call("POST", "/v1/jobs/complete", {"jobs": reports})["jobs"]):
                if "status" not in row:
                    history.completions.append([report["id"], report["result"]])


def work_over_sqs(history, queue):
    while True:
        # The queue does not exist in a new cluster until the dump is loaded.
        response = api.sqs("ReceiveMessage", queue, accept=[400], MaxNumberOfMessages=10, WaitTimeSeconds=5, AttributeNames=["All"])
        if response is None:
            wait_for(f"the queue {queue}", lambda: api.sqs("GetQueueUrl", accept=[400], QueueName=queue))
            continue
        entries = [{"Id": str(number), "ReceiptHandle": message["ReceiptHandle"]}
                   for number, message in enumerate(response.get("Messages", []))
                   if handle(history, uuid.UUID(message["MessageId"]).hex, json.loads(message["Body"]),
                             int(message["Attributes"]["ApproximateReceiveCount"]), None)]
        if entries:
            api.sqs("DeleteMessageBatch", queue, accept=[400], Entries=entries)
