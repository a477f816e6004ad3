/* transition_keys.h - Tracks which job holds each unique key. Part of transition.h.
 *
 * A job holds its key while JOB_FLAG_KEY is set, and is then indexed in jobs.by_key. Within a
 * namespace, each key has at most one holder. The caller must check for a holder before taking a
 * key.
 *
 * A job whose time span has expired no longer blocks the key. It stays in the index until another
 * job takes the key, so no timer is needed. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_KEYS_H
#define KTH_RAFT_FSM_STATE_TRANSITION_KEYS_H

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/state.h"

/* Returns the slot of the job that holds the key in @wanted, or SLOT_NONE. A key in the shared
 * namespace also blocks any namespace that matches its job's queue. This covers jobs that were
 * enqueued before their user had a namespace. */
uint32_t keys_holder(const struct fsm *fsm, const struct job_unique *wanted);

/* Releases the key of a job that is being replaced, regardless of how long it was to be held. */
void keys_revoke(struct fsm *fsm, uint32_t slot);

/* Returns the slot of the job whose unique key blocks a retry of @job, or SLOT_NONE. A time span
 * starts at the enqueue, so a retry does not reacquire such a key. */
uint32_t keys_retry_blocker(const struct fsm *fsm, const struct job *job);

/* Acquires the unique key, if any, for a new job or (with @is_retry) a finished job. Takes the key
 * from any previous holder. This function and the next two run in the middle of a transition, so
 * @job is the writable record. */
void keys_take(struct fsm *fsm, uint32_t slot, struct job *job, bool is_retry);

/* Releases the key that the job holds if the job's new state requires it. */
void keys_on_state_change(struct fsm *fsm, uint32_t slot, struct job *job);

/* Releases the key that the job holds. */
void keys_drop(struct fsm *fsm, uint32_t slot, struct job *job);

/* Returns true if looking up the job's key finds this job. */
bool keys_has(const struct fsm *fsm, uint32_t slot);

/* Indexes the key held by a restored job. Returns false if another job holds the same key. */
bool keys_restore(struct fsm *fsm, uint32_t slot);

#endif
