#include "raft_fsm/snapshot/task_list_record.h"

#include "raft_fsm/command/types/session_commands.h"
#include "raft_fsm/state/transition_session.h"

enum kth_status task_list_record_restore(struct fsm *fsm, struct slice fields)
{
    if (!fsm_has(fsm, FEATURE_TASK_LISTS) || fsm->task_lists.records.used >= KTH_SESSIONS_MAX ||
        task_names_count(fields) == 0 ||
        task_list_find(&fsm->task_lists, task_list_id(fields)) != SLOT_NONE) {
        return KTH_ERR_CORRUPT;
    }
    (void)transition_task_list_add(fsm, fields);
    return KTH_OK;
}

enum kth_status session_tasks_record_restore(const struct fsm *fsm, struct slice fields,
                                             struct session *session)
{
    if (session == NULL || session->tasks != 0 || fields.size != sizeof(session->tasks)) {
        return KTH_ERR_FORMAT;
    }
    session->tasks = get_u64(fields.data);
    return task_list_find(&fsm->task_lists, session->tasks) == SLOT_NONE ? KTH_ERR_CORRUPT : KTH_OK;
}

bool task_list_records_are_used(const struct fsm *fsm)
{
    for (uint32_t slot = 0; slot < fsm->task_lists.records.slot_count; slot++) {
        if (task_list_side_at(&fsm->task_lists, slot)->sessions == 0) return false;
    }
    return true;
}
