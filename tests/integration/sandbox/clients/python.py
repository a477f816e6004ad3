"""The Python client of test_clients.py."""
import sys

from kathikon import Worker, task


@task("mail", queue=sys.argv[1])
def mail():
    sys.stdout.write("ran\n")
    sys.stdout.flush()


for _ in sys.stdin:
    mail.enqueue()
    print("enqueued", flush=True)
Worker().run()
