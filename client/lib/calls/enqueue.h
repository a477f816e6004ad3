/* enqueue.h - new jobs as users give them, checked and put into the form of a command. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_H

#include <kathikon/kathikon.h>

#include "raft_fsm/command/command.h"

/* Room that enqueue_spec() takes at most for the job's options and packed arguments. */
size_t enqueue_memory(const struct kth_new_job *job);

/* How many of the @count jobs, from the first on, one request takes. Requires: @count > 0; each has a worker. */
size_t enqueue_fits(const struct kth_new_job *jobs, size_t count);

/* Encodes a job that the cluster makes later, whatever its own time is. Else why not, with words. */
enum kth_status enqueue_later(struct kth_client *client, struct kth_new_job job, struct buffer *to);

/* The job as a command has it. It points into @job and into @memory, which must have room for
 * enqueue_memory(job) bytes more: reserve for all jobs first. */
struct job_spec enqueue_spec(const struct kth_new_job *job, struct buffer *memory);

#endif
