/* idempotency_key.h - the id of what is made under an Idempotency-Key: who sends the request again names the same job. */
#ifndef KTH_RPC_API_PARSE_IDEMPOTENCY_KEY_H
#define KTH_RPC_API_PARSE_IDEMPOTENCY_KEY_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

#define KEY_BYTES_MAX 255u

/* The first 16 bytes of the SHA-256 of @key, marked as a UUID of version 8; anybody can work it out. @line: of a
 * stream, from 1; a zero byte and its digits follow the key then. 0: it is none. */
struct kth_id key_id(struct slice key, uint64_t line);

#endif
