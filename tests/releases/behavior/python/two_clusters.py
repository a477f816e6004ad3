"""A worker with one task on the default cluster, and one on the cluster whose URL is the argument."""
import sys

from kathikon import Client, Worker, task

task("mail", queue="mail")(lambda: None)
task("bill", queue="bill", client=Client(sys.argv[1]))(lambda: None)
Worker(queues=["urgent", "mail", "bill"], concurrency=1).run()
