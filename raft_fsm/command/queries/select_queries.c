#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

#define UUID_SIZE 36u

/* Returns an error message if @where is invalid, or NULL. */
static const char *selection_error(const struct job_selection *where)
{
    const struct slice queue = where->by.queue;
    if (where->scope > SCOPE_BATCH) return "the value of 'scope' is unknown; it must be 0 to 2";
    if (where->kind > KIND_ORDERED) return "the value of 'kind' is unknown; it must be 0 to 3";
    if (where->states == 0 || (where->states & ~STATES_ALL) != 0) {
        return "'states' must be a set of the states 1 to 7, and must not be empty";
    }
    if ((where->scope == SCOPE_QUEUE || queue.size > 0) && !text_is_queue_name(queue)) {
        return WHY_QUEUE;
    }
    if (where->scope == SCOPE_ALL_QUEUES && queue.size > 0) {
        return "a selection of all queues cannot name a queue";
    }
    if (where->scope != SCOPE_BATCH && !kth_id_is_zero(&where->batch)) {
        return "only a selection of a batch can name a batch";
    }
    if (where->error_text.size > KTH_SEARCH_TEXT_MAX) {
        return "the text to find in errors is longer than 255 bytes";
    }
    return search_conditions_error(&where->by);
}

enum kth_status validate_query_select(const struct query_select *query, const char **why)
{
    const char *reason = selection_error(&query->where);
    if (query->rows > ROWS_ERROR_TYPES) {
        reason = "the value of 'rows' is unknown; it must be 0 to 5";
    }
    if (query->rows < ROWS_NONE && (query->limit < 1 || query->limit > KTH_PAGE_MAX)) {
        reason = "limit is out of range; it must be 1 to 1000";
    }
    return reason == NULL ? KTH_OK : reject(reason, why);
}

bool select_text_may_be_id(struct slice text)
{
    static const char digits[] = "0123456789abcdefABCDEF-";
    for (size_t i = 0; i < text.size; i++) {
        if (memchr(digits, text.data[i], sizeof digits - 1) == NULL) return false;
    }
    return text.size >= KTH_FIND_ID_MIN && text.size <= UUID_SIZE;
}

ROW_CODEC(selected_job, it->dependents.size % KTH_ID_BYTES == 0)
RESULT_CODEC(select_result, true)
