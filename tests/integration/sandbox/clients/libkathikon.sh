#!/bin/sh -e
# The libkathikon client of test_clients.py. The CLI uses the library's client and worker.
while read -r _; do
  kathikon enqueue mail --queue "$1" >/dev/null
  echo enqueued
done
exec kathikon work --queue "$1" --exec "echo ran >/proc/$$/fd/1"
