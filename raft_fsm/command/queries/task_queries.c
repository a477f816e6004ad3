#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

enum kth_status validate_query_tasks(const struct query_tasks *query, const char **why)
{
    if (query->period_ms < TASKS_PERIOD_MS_MIN || query->period_ms > TASKS_PERIOD_MS_MAX) {
        return reject("period_ms must be between 60000 (a minute) and 86400000 (a day)", why);
    }
    if (query->queue.size > KTH_QUEUE_NAME_MAX || query->worker.size > KTH_WORKER_NAME_MAX) {
        return reject("queue must be at most 128 bytes, and worker at most 255 bytes", why);
    }
    return KTH_OK;
}

ROW_CODEC(tasks_head, it->step_ms != 0)
ROW_CODEC(task_runs, true)
ROW_CODEC(task_row, true)
