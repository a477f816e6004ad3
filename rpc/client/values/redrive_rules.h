/* redrive_rules.h - In which order, and with which command, jobs leave a dead-letter queue. The
 * library's redrive and the move tasks of the SQS API share these rules. */
#ifndef KTH_RPC_CLIENT_VALUES_REDRIVE_RULES_H
#define KTH_RPC_CLIENT_VALUES_REDRIVE_RULES_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"

/* The states whose jobs move, in order. Retryable jobs were claimed from the head of the queue, so
 * they keep their place this way. */
#define REDRIVE_STATES KTH_JOB_RETRYABLE, KTH_JOB_AVAILABLE, KTH_JOB_SCHEDULED

/* Returns true if @job arrived after the redrive began at @start_ms. The first pass skips such a job,
 * which may have failed again and would move instead of a job with a lower priority or a group. Later
 * passes skip nothing, so a clock that is behind the cluster's leaves no job in the queue. */
bool redrive_is_late(const struct kth_job *job, uint64_t start_ms);

/* Returns the queue @to or, if @to is empty, the source queue of @job. The result can be empty. */
struct slice redrive_target(const struct kth_job *job, struct slice to);

/* Appends the command that moves @job to that target. Returns false and appends nothing if the job has
 * no target. */
bool redrive_encode(const struct kth_job *job, struct slice to, struct buffer *command);

/* Returns true if that command's @status means that the job was claimed, finished or removed after
 * it was listed. KTH_ERR_STATE can also mean that an earlier job of the ordered group must move first.
 * That job may come later in the lists, so a redrive then needs another pass. */
static inline bool redrive_is_taken(enum kth_status status)
{
    return status == KTH_ERR_EXECUTING || status == KTH_ERR_STATE || status == KTH_ERR_NOT_FOUND;
}

#endif
