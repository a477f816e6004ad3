#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"

enum kth_status validate_query_preview(const struct query_preview *query, const char **why)
{
    struct command command;
    const struct preview_totals *totals = &query->totals;
    if (!preview_has_totals(totals) && (totals->new_schedules | totals->schedule_bytes) != 0) {
        return malformed(why);
    }
    switch (command_type_peek(query->command)) {
    case COMMAND_QUEUE_SET:
    case COMMAND_QUEUE_ATTRIBUTES:
    case COMMAND_SCHEDULE_SET:
    case COMMAND_SCHEDULE_DELETE: return command_decode(query->command, &command, why);
    default: return reject("only a change to a queue's settings or a schedule has a preview", why);
    }
}

void preview_decode(const struct query_preview *query, struct command *command_out)
{
    enum kth_status status = command_decode(query->command, command_out, NULL);
    KTH_ASSERT(status == KTH_OK);
}

enum kth_status validate_query_holder(const struct query_holder *query, const char **why)
{
    if (query->queue.size > 0 && !text_is_queue_name(query->queue)) return reject(WHY_QUEUE, why);
    if (query->key.size == 0 || query->key.size > KTH_KEY_MAX) {
        return reject("the unique key must be 1 to 255 bytes", why);
    }
    if (query->task.size > KTH_WORKER_NAME_MAX) {
        return reject("the task name must be 1 to 255 bytes", why);
    }
    return KTH_OK;
}
