"""Runs a producer row that starts one producer for each spelling of a setting. See README.md."""
import asyncio

from nodes import FACTOR, PATIENCE
from producer_run import STORED, expect
from token_run import TokenRun


class SettingsRun(TokenRun):
    def settings(self) -> dict[str, object]:
        return {}

    async def start(self) -> None:
        await self.add_user()
        await self.listen()
        self.placeholders = {"$URL": self.variables["KATHIKON_URL"], "$TOKEN": self.token_file.read_text(), "$FILE": str(self.token_file),
                             "$SPOOL": str(self.spool)}

    def filled(self, text: str) -> str:
        for name, value in self.placeholders.items():
            text = text.replace(name, value)
        return text

    async def enqueue_with(self, variables: dict[str, str]) -> None:
        """Runs a producer with these variables, which enqueues one job and exits."""
        (self.folder / "log").unlink(missing_ok=True)
        self.links[0].seen.clear()
        self.requests.clear()
        self.producer = await self.spawn(self.command, **self.variables | {name: self.filled(text) for name, text in variables.items()})
        self.send("enqueue", self.job())
        self.producer.stdin.close()
        await asyncio.wait_for(self.producer.wait(), PATIENCE * FACTOR)

    async def step_token_file(self, name: str, text: str, encoding: str = "utf-8") -> None:
        path = self.folder / name
        path.write_bytes(self.filled(text).encode(encoding))
        self.placeholders["$FILE"] = str(path)

    async def step_accepts(self, variables: dict[str, str], want: str = STORED) -> None:
        await self.enqueue_with(variables)
        await self.outcome(want)
        seen = self.links[0].seen
        expect(seen["access tokens"] and not seen["failed logins"], "the client did not send the access token")

    async def step_rejects(self, variables: dict[str, str], *texts: str) -> None:
        await self.enqueue_with(variables)
        output = await self.producer.stdout.read() + (self.folder / "log").read_bytes()
        for text in map(self.filled, texts):
            expect(text.encode() in output, f"the output lacks {text!r}: {output[-400:]!r}")
        expect(self.placeholders["$TOKEN"].encode() not in output, "the output reveals the access token")
        expect(not self.requests, "the client sent the job")
