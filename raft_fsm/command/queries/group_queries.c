#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/job_rules.h"

static_assert(KTH_PAGE_MAX == 1000, "texts");

enum kth_status validate_query_groups(const struct query_groups *query, const char **why)
{
    if (!text_is_queue_name(query->queue)) return reject(WHY_QUEUE, why);
    if (query->limit < 1 || query->limit > KTH_PAGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    const char *reason = query->group.size == 0 ? NULL : job_group_key_error(query->group);
    return reason == NULL ? KTH_OK : reject(reason, why);
}

ROW_CODEC(group_totals, true)
ROW_CODEC(group_row, it->key.size > 0 && it->block <= GROUP_BLOCK_RATE)
