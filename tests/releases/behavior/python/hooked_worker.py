"""A worker that runs each job in a Django transaction."""
from contextlib import contextmanager

from django.db import DatabaseError, transaction
from kathikon import Worker
from tasks import note


@contextmanager
def hook(job):
    arguments = job.args.get("kwargs", job.args)  # django.tasks nests them
    name, kind = arguments["name"], arguments["hook"]
    try:
        with transaction.atomic():
            yield
            if kind == "failing commit" and job.attempt == 1:
                raise DatabaseError("could not serialize access")
        note(name, "commit")
    except BaseException:
        note(name, "rollback")
        if kind != "swallowing hook":
            raise


if __name__ == "__main__":
    Worker(queues=["hooked"], concurrency=20, transaction=hook).run()
