"""Which jobs `twice` repeats, and which it skips."""
import json

from kathikon import Client, NewJob
from sandbox import URLS, SandboxTest, call, cli, control, request, sqs


class Twice(SandboxTest):
    def setUp(self):
        super().setUp()
        control("twice")

    def claim(self, url=URLS[0], headers=None):
        return call(f"{url}/v1/jobs/claim", {"queues": [self.queue], "lease_ms": 600000}, headers)["jobs"][0]

    def complete(self, job, url=URLS[0], headers=None):
        return request(f"{url}/v1/jobs/{job['id']}/complete", {"token": job["token"]}, headers)[0]

    def assert_repeats(self, url, headers=None):
        cli("enqueue", "mail", "--queue", self.queue, "--max-attempts", "2")
        self.assertEqual([self.complete(self.claim(url, headers), url, headers) for _ in range(2)], [409, 200])

    def deliveries(self, queue):
        bodies = ""
        for _ in range(8):
            for message in sqs("ReceiveMessage", QueueUrl=queue).get("Messages", []):
                bodies += message["Body"]
                sqs("DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        return bodies

    def test_a_job_is_repeated_through_each_node_and_after_a_failover(self):
        for command in "status", "kill/leader":
            for url, pid in zip(URLS, control(command)["pids"]):
                if pid:
                    self.assert_repeats(url)
        self.assertEqual((self.counted("repeated"), self.counted("skipped")), (5, 0))

    def test_each_job_of_a_large_bulk_completion_is_repeated(self):
        Client().enqueue_many(NewJob("mail", {}).with_options(queue=self.queue) for _ in range(300))
        for completed in 0, 300:
            jobs = call(f"{URLS[0]}/v1/jobs/claim", {"queues": [self.queue], "count": 300, "lease_ms": 600000})["jobs"]
            call(f"{URLS[0]}/v1/jobs/complete", {"jobs": [{"id": job["id"], "token": job["token"]} for job in jobs]})
            self.assertEqual((self.counted("repeated"), self.jobs("completed")), (300, completed))

    def test_the_claim_permission_is_enough(self):
        cli("user", "set", "anonymous", "cluster")
        token = cli("user", "set", "worker", f"claim:{self.queue}")
        self.assert_repeats(URLS[0], {"Authorization": f"Bearer {token}"})

    def test_a_job_that_could_not_run_again_is_skipped(self):
        for flags in ["--max-attempts", "1"], ["--expires-in", "10s"], []:
            cli("enqueue", "mail", "--queue", self.queue, *flags)
            job = self.claim()
            if not flags:
                cli("cancel", "--request", job["id"])
            self.assertEqual(self.complete(job), 200)
        self.assertEqual((self.counted("repeated"), self.counted("skipped"), self.jobs("completed")), (0, 3, 3))

    def test_a_message_is_skipped_on_its_last_receive(self):
        dead = sqs("CreateQueue", QueueName=self.queue)["QueueUrl"]
        arn = sqs("GetQueueAttributes", QueueUrl=dead, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        for receives in 1, 2:
            policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": receives})
            queue = sqs("CreateQueue", QueueName=f"{self.queue}-{receives}", Attributes={"RedrivePolicy": policy})["QueueUrl"]
            sqs("SendMessage", QueueUrl=queue, MessageBody="a")
            self.assertEqual(self.deliveries(queue), "a" * receives)
        self.assertEqual((self.counted("repeated"), self.counted("skipped"), self.deliveries(dead)), (1, 1, ""))

    def test_a_bulk_delete_repeats_each_message_in_fifo_order(self):
        queue = sqs("CreateQueue", QueueName=f"{self.queue}.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
        for body, group in "a1", "b2", "c1":
            sqs("SendMessage", QueueUrl=queue, MessageBody=body, MessageGroupId=group, MessageDeduplicationId=body)
        messages = [sqs("ReceiveMessage", QueueUrl=queue)["Messages"][0] for _ in range(2)]
        entries = [{"Id": message["Body"], "ReceiptHandle": message["ReceiptHandle"]} for message in messages]
        self.assertEqual(len(sqs("DeleteMessageBatch", QueueUrl=queue, Entries=entries)["Successful"]), 2)
        self.assertIn(self.deliveries(queue), ("bacc", "abcc", "acbc", "accb"))
