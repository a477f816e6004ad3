#!/bin/sh -e
# The plain HTTP client of test_clients.py.
post() { # PATH BODY [FLAG...]
  path=$1
  shift
  curl -s --retry 10 --retry-all-errors -H 'Content-Type: application/json' "${KATHIKON_URL%%,*}/v1/$path" -d "$@"
}

count=0
while read -r _; do
  count=$((count + 1))
  post jobs "{\"worker\": \"mail\", \"queue\": \"$1\"}" -H "Idempotency-Key: $1-$count" >/dev/null
  echo enqueued
done
while lease=$(post jobs/claim "{\"queues\": [\"$1\"]}" | jq -er '.jobs[0] | values | "\(.id) \(.token)"'); do
  echo ran
  post "jobs/${lease% *}/complete" "{\"token\": \"${lease#* }\"}" >/dev/null
done
exec sleep 600
