"""A worker with the manual's transaction hook. Its job writes a row in each attempt, and fails once."""
import os

from django.db import connection, transaction
from kathikon import Worker, current, task


@task("book", queue="short")
def book():
    connection.cursor().execute("INSERT INTO bookings VALUES (%s)", [current().attempt])
    if current().attempt == 1:
        raise ConnectionError("interrupted")


Worker(**eval(f"dict({os.environ['HOOK']})", {"transaction": transaction})).run()
