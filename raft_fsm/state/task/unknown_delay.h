/* unknown_delay.h - Backs off the jobs that workers keep requeueing because they lack the task.
 *
 * The delay of the previous snooze is read from the job's history, so the rule stores nothing. */
#ifndef KTH_RAFT_FSM_STATE_TASK_UNKNOWN_DELAY_H
#define KTH_RAFT_FSM_STATE_TASK_UNKNOWN_DELAY_H

#include "raft_fsm/state/state.h"

/* Returns true if a snooze of @delay_ms means that the worker had no handler for the task. */
bool unknown_delay_matches(uint64_t delay_ms);

/* Returns the delay of the executing @job, whose worker asks for a snooze of @delay_ms. That delay
 * changes only if it is UNKNOWN_TASK_SNOOZE_MS, the job's previous lease also found no handler, the job
 * is ten minutes old, and no session declares its task. The previous delay is then doubled. */
uint64_t unknown_delay_ms(const struct fsm *fsm, const struct job *job, uint64_t delay_ms);

#endif
