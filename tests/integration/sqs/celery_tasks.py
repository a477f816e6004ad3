"""Tasks for the Celery application in the guide. Each task prints a line. Running this file enqueues them."""
import os

from tasks import app


@app.task(name="plain")
def plain(word):
    with open("done", "a") as file:
        print(word, file=file)


@app.task(name="retried", bind=True)
def retried(self):
    if self.request.retries == 0:
        raise self.retry(countdown=0.1)
    plain("retried")


@app.task(name="broken")
def broken():
    os.remove("repaired")
    plain("rerun")


if __name__ == "__main__":
    plain.apply_async(["later"], countdown=1)
    retried.delay()
    broken.delay()
    for number in range(20):
        plain.delay(f"ü{number}")
