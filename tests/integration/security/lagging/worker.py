"""A worker whose jobs run until a file exists. Usage: worker.py FILE"""
import os
import sys
import time

import kathikon


@kathikon.task("hold", queue="python")
def hold():
    for _ in range(10_000):
        if os.path.exists(sys.argv[1]):
            return
        time.sleep(0.1)


kathikon.Worker().run()
