/* enqueue.h - The parts of an enqueue that other calls and the CLI use. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_H

#include "client/lib/core/public_jobs.h"

/* Works like kth_enqueue_many() for the @jobs that have no outcome yet. A cluster that does not
 * support traces stores jobs with their own ids without the traces. */
enum kth_status enqueue_pending(struct kth_client *client, struct pending_job *jobs, size_t count);

/* Returns how many of the first @count jobs fit in one request of @bytes_max bytes. @count must be
 * positive, and the first job always fits. */
size_t enqueue_fits(const struct pending_job *jobs, size_t count, size_t bytes_max);

/* Encodes the job template of a schedule or callback job, ignoring its scheduled time. @rules may be NULL. On failure,
 * sets the error message and returns its status. */
enum kth_status enqueue_encode_template(struct kth_client *client, struct kth_new_job job,
                                        const struct kth_job_rules *rules, struct buffer *to);

#endif
