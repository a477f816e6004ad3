"""A worker whose tasks use two clients for one cluster. The queue `video` has its own concurrency, and `mail` has the default of 4."""
import asyncio

from kathikon import Client, Worker, task


async def wait() -> None:
    await asyncio.Event().wait()


for number, client in enumerate([Client(), Client()]):
    for queue in "video", "mail":
        task(f"{queue} {number}", queue=queue, client=client)(wait)
task("tick", queue="tick")(lambda: None)
Worker(concurrency={"video": 1, "tick": 1}, grace=0).run()
