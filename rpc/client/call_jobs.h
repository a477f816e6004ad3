/* call_jobs.h - Reads and filters the jobs in an ENQUEUE, BATCH_ADD or IMPORT, for call_sequence.h.
 * Any other command counts as having no jobs.
 *
 * A key is a 64-bit hash of an ordered group or of a unique key. A set of keys is a buffer that
 * holds them in ascending order. */
#ifndef KTH_RPC_CLIENT_CALL_JOBS_H
#define KTH_RPC_CLIENT_CALL_JOBS_H

#include "rpc/client/call.h"

/* Returns the key of the ordered group of a job in @queue with @options, or 0 if it has none. */
uint64_t call_jobs_group(struct slice queue, struct slice options);

/* Sets `keys` and `has_dependencies` in call->order. Returns false if memory runs out. */
bool call_jobs_read_keys(struct call *call);

bool call_jobs_keys_overlap(const struct buffer *a, const struct buffer *b);

/* Returns true if @status rejects a job for lack of capacity. */
static inline bool call_jobs_is_full(enum kth_status status)
{
    return status == KTH_ERR_LIMIT || status == KTH_ERR_MEMORY || status == KTH_ERR_NOSPACE ||
           status == KTH_ERR_QUEUES;
}

/* Finds the ordered jobs that the result of @call rejects for lack of capacity. Adds their groups
 * to the set @blocked, and stores the last such rejection in *@status_out. */
void call_jobs_block_groups(const struct call *call, struct buffer *blocked,
                            enum kth_status *status_out);

/* Removes the jobs of the @blocked groups from the command. Returns false and sets call->status if
 * the command must not be sent. */
bool call_jobs_withhold(struct call *call, const struct buffer *blocked);

/* Puts any removed jobs back in the command, and adds a row with @status for each to the result. */
void call_jobs_restore(struct call *call, enum kth_status status);

#endif
