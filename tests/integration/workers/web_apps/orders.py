"""Posts orders to the shops in turn at a steady rate until the file UNTIL exists, retrying each order until it is accepted.

    orders.py RATE UNTIL URL...

Prints the number of orders per shop, and the slowest order's duration in seconds.
"""
import http.client
import itertools
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlsplit

rate, until, shops = float(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:]
HANG_S = 120 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
took = []


def order(shop, number):
    began = time.monotonic()
    tried = []
    while True:
        connection = http.client.HTTPConnection(urlsplit(shop).netloc, timeout=20)
        try:
            connection.request("POST", f"/orders/{number}")
            answer = connection.getresponse()
            status = answer.status
            tried.append(f"{time.monotonic() - began:.1f} s: {status} {answer.read(200).decode()}")
        except (OSError, http.client.HTTPException) as error:
            status = 503  # it was killed just now
            tried.append(f"{time.monotonic() - began:.1f} s: {error!r}")
        finally:
            connection.close()
        if status == 202:
            took.append(time.monotonic() - began)
            return
        if status != 503 or time.monotonic() > began + HANG_S:
            print(f"order {number} at {shop}:", *tried, sep="\n", file=sys.stderr, flush=True)
            os._exit(1)
        time.sleep(0.2)


with ThreadPoolExecutor(200) as customers:
    began = time.monotonic()
    for count in itertools.count():
        if until.exists():
            break
        customers.submit(order, shops[count % len(shops)], count // len(shops))
        time.sleep(max(0.0, began + (count + 1) / rate - time.monotonic()))
print(*((count + len(shops) - 1 - shop) // len(shops) for shop in range(len(shops))), round(max(took)))
