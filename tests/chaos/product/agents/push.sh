#!/bin/sh
# The worker that uses `kathikon work --url`. Its handlers are in endpoint.py.
exec kathikon work --queue "$QUEUES" --concurrency "${SLOTS-4}" --grace 1s --url "$URL" --secret-file secret --time-limit "$TIME_LIMIT"
