#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/job_rules.h"

static_assert(KTH_PAGE_MAX == 1000 && KTH_DEAD_MAX == 1000, "texts");
static_assert(KTH_DEAD_TEXT_MAX == 255, "texts");

/* Returns an error message if @filter is invalid, or NULL. For a name, only the length is checked,
 * because a malformed name simply matches no job. */
static const char *filter_error(const struct dead_filter *filter)
{
    if (filter->error.size > KTH_DEAD_TEXT_MAX) return "error filter is longer than 255 bytes";
    if (filter->queue.size > KTH_QUEUE_NAME_MAX) return "queue filter is longer than 128 bytes";
    if (filter->worker.size > KTH_WORKER_NAME_MAX) return "worker filter is longer than 255 bytes";
    return filter->group.size > 0 ? job_group_key_error(filter->group) : NULL;
}

enum kth_status validate_query_dead(const struct query_dead *query, const char **why)
{
    if (query->limit < 1 || query->limit > KTH_PAGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    const char *fault = filter_error(&query->filter);
    if (fault != NULL) return reject(fault, why);
    return KTH_OK;
}

enum kth_status validate_dead(const struct command_dead *dead, const char **why)
{
    if (dead->action != DEAD_RETRY && dead->action != DEAD_DELETE) {
        return reject("the value of 'action' is unknown; it must be 1 (retry) or 2 (delete)", why);
    }
    if (dead->keep_attempts > 1) return reject("keep_attempts must be 0 or 1", why);
    if (dead->limit < 1 || dead->limit > KTH_DEAD_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    const char *fault = filter_error(&dead->filter);
    if (fault != NULL) return reject(fault, why);
    return KTH_OK;
}
