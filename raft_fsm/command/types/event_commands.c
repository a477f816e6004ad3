#include "raft_fsm/command/types/event_commands.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/job.h"

static_assert(KTH_WAIT_MS_MAX == 600000 && KTH_PAGE_MAX == 1000, "texts");
static_assert(KTH_QUEUE_NAME_MAX == 128, "texts");

#define WHY_WAIT "wait_ms is out of range; it must be at most 600000"

enum kth_status validate_query_wait(const struct query_wait *wait, const char **why)
{
    if (kth_id_is_zero(&wait->id)) return reject(WHY_ID, why);
    return wait->wait_ms > KTH_WAIT_MS_MAX ? reject(WHY_WAIT, why) : KTH_OK;
}

enum kth_status validate_query_events(const struct query_events *events, const char **why)
{
    if (events->limit < 1 || events->limit > KTH_PAGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    if (events->wait_ms > KTH_WAIT_MS_MAX) return reject(WHY_WAIT, why);
    if (events->state > KTH_JOB_DISCARDED) {
        return reject("the value of 'state' is unknown; it must be 1 to 7, or 0 for any", why);
    }
    if (events->queue.size > 0 && !text_is_queue_name(events->queue)) {
        return reject("invalid queue name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]", why);
    }
    return KTH_OK;
}

void query_events_set_cursor(uint8_t *query, uint64_t cursor)
{
    uint16_t type = command_type_peek(slice_of(query, COMMAND_HEADER_BYTES));
    KTH_ASSERT(type == QUERY_EVENTS);
    put_u64(query + COMMAND_HEADER_BYTES, cursor); /* The cursor is the first field. */
}

ROW_CODEC(events_result, true)
ROW_CODEC(event_row, true)
