"""The Python driver, for `kathikon` and `celery`. tests/bench/README.md describes its arguments."""
import json
import os
import sys
import threading
import time

SYSTEM, MODE, *NUMBERS = sys.argv[1:]
COUNT, PREFETCH, JOB_MS = [*map(int, NUMBERS), 0, 0, 0][:3]
QUEUE = "bench"
PAD = "x" * 84


def noop(t, pad):
    if JOB_MS:
        time.sleep(JOB_MS / 1000)
    if t:
        os.write(1, f"{1000 * (time.monotonic() - t)}\n".encode())


if SYSTEM == "kathikon":
    import kathikon

    task = kathikon.task("noop", queue=QUEUE)(noop)

    def enqueue(t):
        task.enqueue(t=t, pad=PAD)

    def work():
        kathikon.Worker(concurrency=COUNT, **({"prefetch": PREFETCH} if PREFETCH else {})).run()
else:
    from celery import Celery, __version__
    from kombu.transport import redis, virtual

    # Celery cannot wait for replicas, so these functions add a WAIT to the pipeline of each push and each acknowledgment.
    def replicated_push(channel, queue, message, **_):
        with channel.conn_or_acquire() as client:
            client.pipeline(transaction=False).lpush(queue, redis.dumps(message)).wait(1, 0).execute()

    def replicated_ack(qos, tag):
        with qos.channel.conn_or_acquire() as client:
            qos._remove_from_indices(tag, client.pipeline(transaction=False)).wait(1, 0).execute()
        virtual.QoS.ack(qos, tag)

    if int(os.environ["REDIS_SYNCED"]) > 1:
        redis.Channel._put, redis.QoS.ack = replicated_push, replicated_ack

    app = Celery(broker=f"redis://127.0.0.1:{os.environ['REDIS_PORT']}")
    app.conf.update(task_ignore_result=True, task_default_queue=QUEUE, worker_prefetch_multiplier=4 if JOB_MS else 64,
                    worker_enable_remote_control=False, worker_redirect_stdouts=False)
    task = app.task(name="noop")(noop)

    def enqueue(t):
        task.delay(t=t, pad=PAD)

    def fill():
        messages = []  # They are pushed together, because each push waits for a sync.
        redis.Channel._put = lambda _channel, _queue, message, **_: messages.append(redis.dumps(message))
        with app.producer_or_acquire() as producer:
            for _ in range(COUNT):
                task.apply_async(kwargs={"t": 0, "pad": PAD}, producer=producer)
            producer.channel.client.lpush(QUEUE, *messages)

    def work():
        os.environ["C_FORCE_ROOT"] = "1"
        sys.stderr = open(os.devnull, "w", encoding="utf-8")
        pool = ["-P", "prefork", "-c", str(COUNT)] if JOB_MS else ["-P", "solo", "-c", "1"]
        app.worker_main(["-q", "worker", *pool, "-l", "error", "--without-gossip", "--without-mingle", "--without-heartbeat"])


def flood():
    while True:
        enqueue(0)


if MODE == "work":
    work()
elif MODE == "fill":
    fill()
elif MODE == "versions":
    print(json.dumps({"Celery": __version__, "Python": sys.version.split()[0]}))
elif MODE == "enqueue":
    for _ in range(COUNT - 1):
        threading.Thread(target=flood, daemon=True).start()
    flood()
else:
    while True:
        enqueue(time.monotonic())
        time.sleep(0.005)
