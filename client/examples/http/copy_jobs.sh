#!/usr/bin/env bash
# Copies queues, schedules and jobs to another cluster. docs/reference/http.md lists the limits.
#
#   copy_jobs.sh http://old:7680 http://new:7680
set -e
old=${1:?missing the URL of the old cluster} new=${2:?missing the URL of the new cluster}
rows=$(mktemp)
get() { curl -fsS -G -H 'Accept: application/x-ndjson' -d whole=true "$old/v1/$1"; }
put() {
  result=$(curl -sS -H 'Content-Type: application/x-ndjson' --data-binary "@$2" "$new/v1/$1")
  printf '%s\n' "$result"
  printf '%s\n' "$result" | jq -e '.refused == 0' >/dev/null
}
for what in queues schedules; do
  get "$what" >"$rows"
  put "$what?import=true" "$rows"
done
for state in completed cancelled discarded available retryable executing scheduled; do
  get "jobs?state=$state" >"$rows"
  put 'jobs?import=true&finished=true' "$rows"
done
rm "$rows"
