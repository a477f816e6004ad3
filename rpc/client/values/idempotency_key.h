/* idempotency_key.h - Derives an id from the Idempotency-Key header, so that a retried request
 * refers to the same job. */
#ifndef KTH_RPC_CLIENT_VALUES_IDEMPOTENCY_KEY_H
#define KTH_RPC_CLIENT_VALUES_IDEMPOTENCY_KEY_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

#define IDEMPOTENCY_KEY_BYTES_MAX 255u

/* Returns the first 16 bytes of the SHA-256 of @key, marked as a version 8 UUID. Clients can
 * compute the same id. @line is 0 for a single job, and the 1-based line number in a bulk
 * request. A nonzero @line is appended to the key before hashing, as a zero byte followed by
 * decimal digits. */
struct kth_id idempotency_key_id(struct slice key, uint64_t line);

#endif
