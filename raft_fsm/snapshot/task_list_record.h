/* task_list_record.h - Restores the task lists, and the sessions' references to them. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_TASK_LIST_RECORD_H
#define KTH_RAFT_FSM_SNAPSHOT_TASK_LIST_RECORD_H

#include "raft_fsm/state/state.h"

enum kth_status task_list_record_restore(struct fsm *fsm, struct slice fields);

/* Sets the list of @session, which is the preceding record. @session is NULL if there is none. */
enum kth_status session_tasks_record_restore(const struct fsm *fsm, struct slice fields,
                                             struct session *session);

/* Returns true if a session refers to every restored list. */
bool task_list_records_are_used(const struct fsm *fsm);

#endif
