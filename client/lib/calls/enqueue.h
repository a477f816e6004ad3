/* enqueue.h - Validates a struct kth_new_job and converts it to the command format. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_H

#include <kathikon/groups.h>

#include "raft_fsm/command/command.h"

/* Returns an upper bound on the bytes that enqueue_spec() needs for options and compressed
 * arguments. */
size_t enqueue_memory(const struct kth_new_job *job);

/* Returns how many of the first @count jobs fit in one request. @count must be positive, and each
 * job must have a task name. */
size_t enqueue_fits(const struct kth_new_job *jobs, size_t count);

/* Encodes the job template of a schedule or callback job, ignoring its scheduled time. @rules may be NULL. On failure,
 * sets the error message and returns its status. */
enum kth_status enqueue_encode_template(struct kth_client *client, struct kth_new_job job,
                                        const struct kth_job_rules *rules, struct buffer *to);

/* Converts @job to the command format, with @rules unless it is NULL, and with the call time
 * @called_ms unless it is 0. The result points into @job and @memory, which needs
 * enqueue_memory(job) free bytes, and RULES_BYTES_MAX more for rules. Reserve memory for all jobs
 * first, so that the buffer never moves. */
struct job_spec enqueue_spec(const struct kth_new_job *job, const struct kth_job_rules *rules,
                             uint64_t called_ms, struct buffer *memory);

#endif
