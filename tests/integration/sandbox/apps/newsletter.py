"""Enqueues 20 emails. Usage: newsletter.py QUEUE buggy|corrected"""
import sys

from kathikon import Client, NewJob

client = Client()
emails = [NewJob("mail", {"reader": reader}).with_options(queue=sys.argv[1]) for reader in range(20)]
if sys.argv[2] == "buggy":
    for email in emails:
        client.enqueue(email)
else:
    client.enqueue_many(emails)
