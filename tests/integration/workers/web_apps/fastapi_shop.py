"""A FastAPI shop with an embedded worker. A repeated order creates one job. Every fiftieth job runs in a separate process."""
import asyncio
import os
import time
from contextlib import asynccontextmanager
from pathlib import Path

from fastapi import FastAPI, HTTPException
from kathikon import Client, NewJob, Options, OutcomeUnknown, Unavailable, Worker, task

client = Client()


@task("order.confirm", queue="fastapi")
async def confirm(number):
    await asyncio.sleep(0.05)
    return number


@task("order.label", queue="fastapi", process=True)
def label(number):
    mark = Path(os.environ["HANDLERS"], str(os.getpid()))
    mark.touch()
    time.sleep(0.3)
    mark.unlink()
    return number


@asynccontextmanager
async def lifespan(_app):
    async with Worker(client, ["fastapi"], concurrency=8):
        yield


app = FastAPI()
app.router.lifespan_context = lifespan


@app.post("/orders/{number}", status_code=202)
async def order(number: int):
    name = "order.confirm" if number % 50 else "order.label"
    try:
        await client.enqueue_async(NewJob(name, {"number": number}, Options(queue="fastapi", key=f"fastapi-{number}")))
    except (Unavailable, OutcomeUnknown) as error:
        raise HTTPException(503, str(error)) from None
