/* backlogs.h - Indexes the claimable, ungrouped jobs of each queue by task, so that a claim finds the
 * first job of its session's tasks without visiting the other jobs.
 *
 * A queue with several backlogs keeps them in a heap, in the claim order of their first jobs. A search
 * visits only the unknown tasks that are ahead of its result. If those outnumber the session's tasks,
 * the search looks up the session's tasks instead.
 *
 * A @list is a slot of the task list table, or SLOT_NONE for all tasks. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_TASK_BACKLOGS_H
#define KTH_RAFT_FSM_STATE_TASK_BACKLOGS_H

#include "raft_fsm/state/state.h"

/* Add and remove the claimable, ungrouped @job, which is at @slot. */
void backlogs_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void backlogs_remove(struct fsm *fsm, uint32_t slot, const struct job *job);

/* Returns the backlog of @task in @queue, or SLOT_NONE. */
uint32_t backlogs_find(const struct fsm *fsm, uint32_t queue, struct slice task);

/* Returns the backlog at @index, which is below the queue's count. The oldest ones tend to be first. */
uint32_t backlogs_nth(const struct fsm *fsm, uint32_t queue, uint32_t index);

/* Returns the first job of @backlog. */
uint32_t backlog_first_job(const struct fsm *fsm, uint32_t backlog);

/* Returns the timer by which @backlog is ordered in its queue's heap. */
struct timer backlog_timer(const struct fsm *fsm, uint32_t backlog);

/* Returns the backlog with the first job of @queue among the tasks of @list, or SLOT_NONE. @list must
 * not be SLOT_NONE. */
uint32_t backlogs_first(const struct fsm *fsm, uint32_t queue, uint32_t list);

/* Returns the job that a session with @list would claim next from @queue, or SLOT_NONE. A grouped job
 * can be of any task. Ignores the queue's own limits. */
uint32_t backlogs_next_job(const struct fsm *fsm, uint32_t queue, uint32_t list);

#endif
