/* finished_jobs.h - The indexes that find the next finished job to remove.
 *
 * A queue lists its finished jobs from oldest to newest. Two cursors move along each list, one for
 * the retention and one for eviction. Most jobs are classified only when a cursor arrives. If
 * the job must stay, it joins the heap of its class and the cursor moves on, so no job is scanned
 * twice. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_FINISHED_JOBS_H
#define KTH_RAFT_FSM_STATE_RETENTION_FINISHED_JOBS_H

#include "raft_fsm/state/state.h"

struct expiring_job {
    uint64_t due_ms; /* UINT64_MAX if there is no such job. */
    uint32_t slot;
    bool spares_pins; /* False only for a limit that a queue has set, below feature level 10. */
};

/* Returns the job of @queue whose retention ends first. */
struct expiring_job finished_jobs_expiring(const struct fsm *fsm, uint32_t queue);

/* Returns the oldest job in @state, completed or cancelled, that the eviction cursor has not
 * passed, or SLOT_NONE. */
uint32_t finished_jobs_unpassed(const struct fsm *fsm, uint8_t state);

/* Returns the oldest job of an evictable @tier, or SLOT_NONE. Completed jobs count as history until
 * they are classified. With @needs_payload, only jobs that may free a payload count. */
uint32_t finished_jobs_oldest(const struct fsm *fsm, enum tier tier, bool needs_payload);

/* Stores the class of a job. If the job is at an eviction cursor, or has just become overdue, that
 * cursor moves on. */
void finished_jobs_keep(struct fsm *fsm, uint32_t slot, enum job_class job_class, bool is_overdue);

#endif
