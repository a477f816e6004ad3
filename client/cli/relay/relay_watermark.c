#include "client/cli/relay/relay_watermark.h"

void relay_watermark_init(struct relay_watermark *mark, uint64_t now_ms)
{
    *mark = (struct relay_watermark){.due_ms = now_ms + RELAY_FULL_SCAN_MS};
}

uint64_t relay_watermark_scan_start(struct relay_watermark *mark, uint64_t now_ms)
{
    if (now_ms >= mark->due_ms) {
        /* The watermark can also decrease, because the sequence numbers of a restored or truncated
         * table may restart at 1. */
        if (mark->before != 0 && mark->before_horizon != 0) {
            mark->mark = mark->before;
            mark->horizon = mark->before_horizon;
            uint64_t slot = mark->past_count++ % RELAY_PAST_MARKS;
            mark->past[slot].mark = mark->mark;
            mark->past[slot].horizon = mark->horizon;
        }
        mark->before_horizon = 0;
        mark->before = mark->seen;
        mark->seen = 0;
        mark->due_ms = now_ms + RELAY_FULL_SCAN_MS;
        mark->from = 0;
    }
    return mark->from;
}

void relay_watermark_force_full_scan(struct relay_watermark *mark)
{
    mark->from = 0;
}

/* Moves the start of the scans back to a watermark from before transaction @id began. */
static void rewind_to(struct relay_watermark *mark, uint64_t id)
{
    for (uint64_t age = 1; age <= mark->past_count && age <= RELAY_PAST_MARKS; age++) {
        uint64_t slot = (mark->past_count - age) % RELAY_PAST_MARKS;
        if (mark->past[slot].mark < mark->from) mark->from = mark->past[slot].mark;
        if (mark->past[slot].horizon <= id) return;
    }
    mark->from = 0;
}

void relay_watermark_observe_transactions(struct relay_watermark *mark, uint64_t next_id,
                                          const struct relay_transactions *open)
{
    if (mark->before_horizon == 0) mark->before_horizon = next_id;
    if (open->count != mark->open.count) {
        /* If all listed transactions are still open, one has ended that is newer than the last. */
        unsigned ended = 0;
        while (ended < RELAY_OPEN_IDS - 1 && open->ids[ended] == mark->open.ids[ended]) {
            ended++;
        }
        rewind_to(mark, mark->open.ids[ended]);
    }
    mark->open = *open;
}

void relay_watermark_observe(struct relay_watermark *mark, uint64_t first, uint64_t last)
{
    if (last > mark->seen) mark->seen = last;
    if (first == 0 || first > mark->mark) mark->from = mark->mark;
}
