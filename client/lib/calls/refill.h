/* refill.h - Checks the jobs that a program adds to a batch which an earlier attempt has closed. */
#ifndef KTH_CLIENT_LIB_CALLS_REFILL_H
#define KTH_CLIENT_LIB_CALLS_REFILL_H

#include "client/lib/core/client.h"
#include "client/lib/core/pending_job.h"

#define REFILL_NO_MEMORY "not enough memory to check the jobs of the closed batch"

/* Sets the status of each job that would be sent: KTH_ERR_EXISTS if @batch has the job,
 * KTH_ERR_DUPLICATE if the batch has skipped the job's unique key, and otherwise KTH_ERR_STATE. As
 * many unknown jobs count as existing as the batch has removed members. Returns the call's status.
 * Only one thread at a time may check a batch. */
enum kth_status refill_check(struct kth_client *client, const struct kth_id *batch,
                             struct pending_job *jobs, size_t count);

/* Frees what the client remembers about the refill of @batch. */
void refill_forget(struct kth_client *client, const struct kth_id *batch);

#endif
