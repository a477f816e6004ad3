/* messages.h - The retention and the order of SQS messages. raft_fsm/README.md has the rules.
 *
 * Each queue keeps its waiting messages in a heap by age, and has one timer for the oldest. A change
 * of the retention period therefore moves one timer. These indexes are derived, and exist at every
 * feature level, so that raising the level visits no job. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_MESSAGE_MESSAGES_H
#define KTH_RAFT_FSM_STATE_MESSAGE_MESSAGES_H

#include "raft_fsm/state/state.h"

/* Returns false for a job without options, which spares most jobs the calls below. */
static inline bool job_may_be_message(const struct job *job)
{
    return job_may_have_options(job);
}

/* Returns true if the SQS API has sent @job. */
bool job_is_message(const struct job *job);

/* Each function returns true if @job belongs in that member of its queue's struct queue_messages. */
bool message_is_waiting(const struct job *job);
bool message_is_delayed(const struct job *job);
bool message_is_expired(const struct job *job);

/* Returns the wall time from which the retention period of the message @job counts. */
uint64_t message_sent_ms(const struct job *job);

/* Returns when its queue's retention period ends for @job, or 0 if no such period applies. */
uint64_t message_expiry_ms(const struct fsm *fsm, const struct job *job);

/* Returns true if no attempt of @job may start. A retention period overrides the job's own expiry. */
static inline bool fsm_job_has_expired(const struct fsm *fsm, const struct job *job)
{
    uint64_t expiry_ms = job_may_be_message(job) ? message_expiry_ms(fsm, job) : 0;
    return expiry_ms != 0 ? expiry_ms <= fsm->core.wall_ms
                          : job_has_expired(job, fsm->core.wall_ms);
}

/* Returns the limit that replaces a message's default attempt limit in an SQS receive from @queue.
 * @queue is SLOT_NONE for a queue that does not exist yet. */
uint32_t messages_receive_limit(const struct fsm *fsm, uint32_t queue);

/* Returns the oldest delayed FIFO message in the queue of @job, if @job is one too. Otherwise
 * returns SLOT_NONE. @job may be a new job that is in no list yet. */
uint32_t messages_first_delayed(const struct fsm *fsm, const struct job *job);

/* Add any job to the indexes that it belongs in, and remove it from them. */
void messages_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void messages_remove(struct fsm *fsm, uint32_t slot, const struct job *job);

/* Returns when the oldest waiting message of @queue expires, or UINT64_MAX. */
uint64_t messages_queue_due(const struct fsm *fsm, uint32_t queue);

/* Moves the timer of @queue. Call this when the queue's attributes have changed. */
void messages_set_timer(struct fsm *fsm, uint32_t queue);

/* Returns when the next message of any queue expires, or UINT64_MAX. */
static inline uint64_t messages_due(const struct fsm *fsm)
{
    return fsm_has(fsm, FEATURE_MESSAGE_RETENTION) ? timer_heap_due(&fsm->messages) : UINT64_MAX;
}

#endif
