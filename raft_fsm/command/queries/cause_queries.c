#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

enum kth_status validate_query_cause(const struct query_cause *query, const char **why)
{
    return validate_query_job_row(&(struct query_job_row){.id = query->id}, why);
}

enum kth_status validate_query_causes(const struct query_causes *query, const char **why)
{
    if (query->queue.size > 0 && !text_is_queue_name(query->queue)) return reject(WHY_QUEUE, why);
    return validate_query_page(&(struct query_page){.limit = query->limit, .cursor = query->cursor},
                               why);
}

ROW_CODEC(cause_row, it->queue.size > 0 && it->name.size <= KTH_WORKER_NAME_MAX)
