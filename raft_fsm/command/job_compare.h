/* job_compare.h - Compares job content, to distinguish a repeated enqueue from a different job with
 * the same id. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_COMPARE_H
#define KTH_RAFT_FSM_COMMAND_JOB_COMPARE_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"

/* Compressed args are decompressed for comparison only if the result has at most
 * JOB_COMPARE_RAW_MIN + JOB_COMPARE_RAW_TIMES * (compressed size) bytes. This limit keeps the cost
 * of a command proportional to its job count and size. Both values are part of feature level 2 and
 * must not change. */
#define JOB_COMPARE_RAW_MIN   (16u * 1024)
#define JOB_COMPARE_RAW_TIMES 32u

/* Returns the hash of @content, which is an enqueue item without its id.
 *
 * At feature level 1, the raw bytes are hashed. From level 2, compressed args are expanded first,
 * because different LZ4 builds may compress the same input differently. Args that exceed the limit
 * above or fail to decompress are hashed as they are. Uncompressed args have the same hash at every
 * level. */
uint64_t job_compare_hash(struct slice content, uint64_t level);

/* Appends a copy of @content without the options that job_options_content() omits. */
void job_compare_put_content(struct buffer *to, struct slice content);

/* Returns true if two job templates (see schedule_job_encode()) are equal under the rules of
 * feature level @level. */
bool job_compare_templates(struct slice job, struct slice other, uint64_t level);

#endif
