"""A worker of another team, which prints a dot for each job that it starts. Usage: worker.py QUEUE SLOTS"""
import asyncio
import os
import sys

import kathikon


@kathikon.task("sleep", queue=sys.argv[1])
async def sleep(seconds):
    os.write(1, b".")
    await asyncio.sleep(seconds)


kathikon.Worker(concurrency=int(sys.argv[2])).run()
