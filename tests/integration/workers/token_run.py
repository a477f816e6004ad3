"""Runs a producer row in which the client's access token is rotated while the client waits for a result. See README.md."""
import json
import secrets
from hashlib import sha256

from producer_run import ProducerRun, expect


class TokenRun(ProducerRun):
    async def start(self):
        await self.add_user()
        await super().start()

    async def add_user(self) -> None:
        self.node = self.links[0].node = await self.cluster("users")
        self.token_file = self.folder / "token"
        await self.node.call("PUT", "/v1/users/anonymous", {"rights": ["cluster"]})
        await self.node.call("PUT", "/v1/users/app", {"rights": ["enqueue:*"]})
        await self.step_replace_the_token()

    def settings(self):
        return {"KATHIKON_TOKEN_FILE": self.token_file}

    def deploy(self, text):
        draft = self.folder / "draft"
        draft.write_text(text)
        draft.rename(self.token_file)

    async def step_replace_the_token(self):
        text = f"kth_{secrets.token_hex(32)}"
        half = sha256((text + b"kathikon".hex()).encode()).hexdigest()
        self.token = await self.node.call("POST", "/v1/users/app/tokens", {"hash": sha256(half.encode()).hexdigest()})
        self.deploy(text)

    async def step_empty_the_token_file(self):
        self.deploy("")

    async def step_keep_deploying_wrong_tokens(self, count=0):
        self.deploy(f"kth_wrong{count}")
        self.links[0].before[b""] = lambda: self.step_keep_deploying_wrong_tokens(count + 1)

    async def step_wait_for_a_result(self):
        self.old_token = self.token
        self.links[0].seen.clear()
        job = await self.node.call("POST", "/v1/jobs", {"worker": "t", "queue": self.queue})
        self.producer.stdin.write(json.dumps({"call": "result", "with": {"id": job["id"]}}).encode() + b"\n")
        await self.step_sees(1, "long polls")

    async def step_revoke_the_old_token(self):
        await self.node.call("DELETE", f"/v1/users/app/tokens/{self.old_token['id']}")
        await self.step_sees(1, "failed logins")

    async def step_complete_the_job(self):
        [job] = (await self.node.call("POST", "/v1/jobs/claim", {"queues": [self.queue]}))["jobs"]
        await self.node.call("POST", f"/v1/jobs/{job['id']}/complete", {"token": job["token"], "result": 7})

    async def step_result_is(self, want, failed_logins):
        await self.outcome(json.dumps(want), "the result")
        seen = self.links[0].seen["failed logins"]
        expect(seen == failed_logins, f"the node responded with 401 {seen} times instead of {failed_logins}")
