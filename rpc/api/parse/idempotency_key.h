/* idempotency_key.h - Derives an id from the Idempotency-Key header, so that a retried request
 * refers to the same job. */
#ifndef KTH_RPC_API_PARSE_IDEMPOTENCY_KEY_H
#define KTH_RPC_API_PARSE_IDEMPOTENCY_KEY_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

#define IDEMPOTENCY_KEY_BYTES_MAX 255u

/* Returns the first 16 bytes of the SHA-256 of @key, marked as a version 8 UUID. Clients can
 * compute the same id. For a bulk request, @line is the 1-based line number, and a zero byte and
 * the number's decimal digits are appended to the key. Otherwise @line is 0. */
struct kth_id idempotency_key_id(struct slice key, uint64_t line);

#endif
