/* view_usage.c - Reports the limits, what fills them, and the open batches. */
#include "raft_fsm/view/view.h"

/* Visits the batches from the newest to the oldest unfinished one, so at most batches_max. */
static void count_open_batches(const struct fsm *fsm, struct usage_result *result)
{
    const struct batch_table *table = &fsm->batches;
    uint32_t left =
        table->records.used - fsm->ended.count - fsm->ended_work.count - fsm->ended_pinned.count;
    for (uint32_t slot = table->by_number.last; left > 0 && slot != SLOT_NONE;
         slot = batch_side_at(table, slot)->by_number.prev) {
        const struct batch *batch = batch_at(table, slot);
        fsm_step(fsm, 1);
        if (!batch_has_ended(batch)) left--;
        if (batch->state != BATCH_OPEN) continue;
        result->open_batches++;
        result->oldest_open_ms = batch->opened_ms;
    }
}

void view_usage(const struct fsm *fsm, const struct command_plain *query,
                const struct fsm_visibility *visible, struct buffer *out)
{
    (void)query;
    (void)visible;
    struct usage_result result = {.report = fsm_usage_report(fsm)};
    count_open_batches(fsm, &result);
    size_t begin = result_begin(out, QUERY_USAGE);
    usage_result_encode(out, &result);
    result_end(out, begin);
}
