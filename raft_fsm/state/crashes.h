/* crashes.h - Separates jobs that crash together, so that a poison job is discarded alone.
 *
 * A suspect is a job whose last two errors were crashes. Two suspects do not share a worker process
 * if either is on its last attempt. raft_fsm/README.md has the rules. */
#ifndef KTH_RAFT_FSM_STATE_CRASHES_H
#define KTH_RAFT_FSM_STATE_CRASHES_H

#include "raft_fsm/state/state.h"

/* If @reason is the error of a crash, returns the error for a job that keeps crashing in that way.
 * Otherwise returns NULL. */
const char *crash_final_reason(struct slice reason);

/* Returns true if one more failure discards @job or moves it to a dead-letter queue. */
bool job_is_on_last_attempt(const struct fsm *fsm, const struct job *job);

/* Returns true if the claimable suspect @job must not start in the session at slot @session now. */
bool suspect_must_wait(const struct fsm *fsm, const struct job *job, uint32_t session);

/* Returns the next delay of the postponed @job, which grows with the time that the job has waited. */
uint64_t suspect_delay_ms(const struct fsm *fsm, const struct job *job);

#endif
