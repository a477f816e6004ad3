/* classes.h - Classifies finished records by what would be lost with them. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_CLASSES_H
#define KTH_RAFT_FSM_STATE_RETENTION_CLASSES_H

#include "raft_fsm/state/retention.h"

/* Returns the current class of the finished job in @slot. If its retention has ended
 * (@is_overdue), returns JOB_CLASS_NONE unless the job is still needed. */
enum job_class classify_job(const struct fsm *fsm, uint32_t slot, bool is_overdue);

/* Returns the tier of @job if it has @job_class. The key of an SQS message is a deduplication id,
 * which is evicted like a needed result. */
enum tier class_tier(const struct job *job, enum job_class job_class);

/* Returns the tier with which the records of @tier are evicted. */
static inline enum tier eviction_tier(const struct fsm *fsm, enum tier tier)
{
    return tier == TIER_KEYS && !fsm_has(fsm, FEATURE_KEPT_KEYS) ? TIER_PINNED : tier;
}

/* Returns true if a job of this class is in the heap of its tier. */
static inline bool class_is_evictable(enum job_class job_class)
{
    return job_class != JOB_CLASS_NONE && job_class != JOB_CLASS_WORK &&
           job_class != JOB_CLASS_CAUSE && job_class != JOB_CLASS_STOPPED_WORK;
}

/* Returns true if a job of this class has a timer in pins.h. */
static inline bool class_ends(enum job_class job_class)
{
    return job_class >= JOB_CLASS_CAUSE;
}

/* Returns true if that timer is the one of the job's batch. */
static inline bool class_ends_with_batch(enum job_class job_class)
{
    return job_class == JOB_CLASS_MEMBER || job_class == JOB_CLASS_REPAIR;
}

/* Returns the dependents that keep a job of this class. */
static inline enum dependents class_dependents(enum job_class job_class)
{
    if (job_class == JOB_CLASS_CAUSE) return DEPENDENTS_CANCELLED;
    return job_class == JOB_CLASS_DEAD_INPUT ? DEPENDENTS_DEAD : DEPENDENTS_UNFINISHED;
}

/* Returns true if a finished job keeps its dependencies for a retry. A job that stays only as such a
 * dependency does not, because reused ids can form a cycle, which would never be removed. */
static inline bool job_keeps_inputs(const struct job *job)
{
    return job->state != KTH_JOB_COMPLETED && job->kept.as != JOB_CLASS_DEAD_INPUT &&
           retention_own_class(job) == JOB_CLASS_WORK;
}

/* Returns the tier under which a finished job is counted. */
static inline enum tier finished_job_tier(const struct job *job)
{
    if (job->kept.as != JOB_CLASS_NONE) return class_tier(job, job->kept.as);
    return job->state == KTH_JOB_COMPLETED ? TIER_HISTORY
                                           : class_tier(job, retention_own_class(job));
}

/* Returns true if a classified job has a payload, or may keep a cancelled dependency that has one. */
bool job_may_free_payload(const struct job *job);

/* Returns true if @job holds a unique key whose time span has not ended. */
bool job_holds_timed_key(const struct fsm *fsm, const struct job *job);

/* Returns true if the callback job of a finished batch is unfinished or a dead letter. */
bool batch_is_pinned(const struct fsm *fsm, const struct batch *batch);

/* Returns true if a retry can still reopen @batch, because a failed member is within its retention, or
 * the job that has caused one of the latest failures is. */
bool batch_can_be_repaired(const struct fsm *fsm, const struct batch *batch);

/* These functions return the wall time at which a pin ends. That is 0 if there is no such pin, and
 * UINT64_MAX if the time is unknown. @reason is a class that ends, but not with a batch. */
uint64_t job_pin_end_ms(const struct fsm *fsm, const struct job *job, enum job_class reason);
uint64_t member_pin_end_ms(const struct fsm *fsm, const struct kth_id *batch_id);

/* Like member_pin_end_ms(), but for JOB_CLASS_REPAIR. That class always ends later. */
uint64_t repair_pin_end_ms(const struct fsm *fsm, const struct kth_id *batch_id);

#endif
