/* transition_keys.h - unique keys: which job holds which. Part of transition.h.
 *
 * A job holds its key while JOB_FLAG_KEY is set, and jobs.by_key then finds it; no two of a space hold the same
 * one. Who asks for a key looks first whether it is held: nothing here refuses. A job whose time span
 * is over no longer holds the key, but is only taken out of the index when another job wants it, so
 * that no clock is needed. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_KEYS_H
#define KTH_RAFT_FSM_STATE_TRANSITION_KEYS_H

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/state.h"

/* The slot of the job that holds the key that @wanted asks for; SLOT_NONE: none does. A key of the common space is held in
 * another one, too, while its job is in a queue of that: users get spaces while their jobs are there. */
uint32_t keys_holder(const struct fsm *fsm, const struct job_unique *wanted);

/* The job, which another one replaces, no longer holds its key, whatever it was to hold it for. */
void keys_lose(struct fsm *fsm, uint32_t slot);

/* The job that holds the key which a retry of @job would take again; SLOT_NONE: nothing is in its way.
 * A time span begins with the enqueue: a retry does not ask for it again. */
uint32_t keys_rival(const struct fsm *fsm, const struct job *job);

/* Gives a job its key, if it has one: a new job, or with @is_retry one that had finished. Whoever
 * still has it loses it. For transition.c, like those below: @job is being changed. */
void keys_take(struct fsm *fsm, uint32_t slot, struct job *job, bool is_retry);

/* The job, which holds its key, has come into another state: it may lose it by that. */
void keys_settle(struct fsm *fsm, uint32_t slot, struct job *job);

/* The job loses the key that it holds. */
void keys_drop(struct fsm *fsm, uint32_t slot, struct job *job);

/* True if the key of the job, which holds it, leads to that job alone. */
bool keys_has(const struct fsm *fsm, uint32_t slot);

/* Indexes the key of a restored job that holds one. False: another job has it too. */
bool keys_restore(struct fsm *fsm, uint32_t slot);

#endif
