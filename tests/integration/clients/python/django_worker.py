"""Tests `python3 -m kathikon` in a Django project."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kathikon import Client, NewJob

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
TASKS = """
from django.apps import apps
from django.db import connection
from kathikon import task

apps.check_apps_ready()

@task("shop.age", queue="age")
def age() -> bool:
    fresh = connection.connection is None
    connection.ensure_connection()
    connection.close_at = 0  # The connection has exceeded CONN_MAX_AGE.
    return fresh
"""


class WorkerTest(unittest.TestCase):
    def test_django_is_set_up_first_and_its_old_connections_are_closed(self):
        directory, client = self.enterContext(tempfile.TemporaryDirectory()), self.enterContext(Client())
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{directory}/database"}
        Path(directory, "shop_settings.py").write_text(f"DATABASES = {{'default': {database}}}\n")
        Path(directory, "shop_tasks.py").write_text(TASKS)
        worker = self.enterContext(subprocess.Popen([sys.executable, "-B", "-m", "kathikon", "shop_tasks", "--concurrency", "1"],
                                                    cwd=directory, env={**os.environ, "DJANGO_SETTINGS_MODULE": "shop_settings"}))
        self.addCleanup(worker.kill)
        for _ in range(2):
            job = client.enqueue(NewJob("shop.age", {}).with_options(queue="age", max_attempts=1))
            self.assertIs(job.result(DEADLINE), True)
        worker.terminate()
        self.assertEqual(worker.wait(DEADLINE), 0)


if __name__ == "__main__":
    unittest.main()
