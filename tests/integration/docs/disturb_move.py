"""Disturbs ./move.py before each of its requests, with a crash, Sidekiq's scheduler, or a second copy of the script."""
import itertools
import json
import os
import runpy
from contextlib import suppress
from unittest import mock

from kathikon import Client
from redis import Redis

DUE = 4070908800.25
redis = Redis.from_url(os.environ["REDIS_URL"])


class Crash(Exception):
    pass


def move():
    runpy.run_path("move.py")


def crash():
    raise Crash


def poll():
    """Take the earliest job, as Sidekiq's scheduler does when the job is due."""
    for entry in redis.zrangebyscore("schedule", DUE, DUE + 2, 0, 1):
        redis.zrem("schedule", entry)
        redis.rpush("ran", json.loads(entry)["args"][0])


def poll_and_crash():
    poll()
    crash()


def check(disturb, step):
    """Disturb the script before request number `step`, and check every job. Return whether the script made that request."""
    queue, requests = f"{disturb.__name__}-{step}", itertools.count()
    redis.delete("schedule", "ran")
    for user, kind in enumerate(["ReminderJob"] * 3 + ["OtherJob"]):
        redis.zadd("schedule", {json.dumps({"class": kind, "args": [user], "queue": queue, "jid": f"{queue}-{user}"}): DUE + user})

    def disturbed(owner, name):
        send = getattr(owner, name)

        def request(*args, **kwargs):
            if next(requests) == step:
                disturb()
            return send(*args, **kwargs)
        return mock.patch.object(owner, name, request)

    with suppress(Crash), disturbed(Redis, "execute_command"), disturbed(Client, "enqueue"):
        move()
    move()
    jobs = list(Client().jobs(queue=queue).full())
    users = [job["args"]["user"] for job in jobs] + [int(user) for user in redis.lrange("ran", 0, -1)]
    assert sorted(users) == [0, 1, 2], (queue, users)
    assert all(job["scheduled_at_ms"] == (DUE + job["args"]["user"]) * 1000 for job in jobs), jobs
    assert redis.zcard("schedule") == 1 and not redis.keys("moving:*"), queue
    return next(requests) > step


for disturbance in crash, poll, poll_and_crash, move:
    steps = next(step for step in range(100) if not check(disturbance, step))
    assert steps >= 9, f"only {steps} requests were disturbed"
