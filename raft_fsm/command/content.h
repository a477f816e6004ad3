/* content.h - Compares job content, to distinguish a repeated enqueue from a different job with the
 * same id. */
#ifndef KTH_RAFT_FSM_COMMAND_CONTENT_H
#define KTH_RAFT_FSM_COMMAND_CONTENT_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"

/* Compressed args are decompressed for comparison only if the result has at most CONTENT_RAW_MIN +
 * CONTENT_RAW_TIMES * (compressed size) bytes. This limit keeps the cost of a command proportional
 * to its job count and size. Both values are part of feature level 2 and must not change. */
#define CONTENT_RAW_MIN   (16u * 1024)
#define CONTENT_RAW_TIMES 32u

/* Returns the hash of @content, which is an enqueue item without its id.
 *
 * At feature level 1, the raw bytes are hashed. From level 2, compressed args are expanded first,
 * because different LZ4 builds may compress the same input differently. Args that exceed the limit
 * above or fail to decompress are hashed as they are. Uncompressed args have the same hash at every
 * level. */
uint64_t content_hash_at(struct slice content, uint64_t level);

/* Appends a copy of @content without the trace and namespace options. */
void content_put_untraced(struct buffer *to, struct slice content);

/* Returns true if two job templates (see schedule_job_encode()) are equal under the rules of
 * feature level @level. */
bool content_same(struct slice job, struct slice other, uint64_t level);

#endif
