#include "client/cli/relay/relay_watermark.h"

void relay_mark_init(struct relay_mark *mark, uint64_t now_ms)
{
    *mark = (struct relay_mark){.due_ms = now_ms + RELAY_MARK_MS, .sweeps = true};
}

uint64_t relay_mark_from(struct relay_mark *mark, uint64_t now_ms)
{
    if (now_ms >= mark->due_ms) {
        /* The mark can also move down, because a restored or truncated table may restart at 1. */
        if (mark->before != 0) mark->mark = mark->before;
        mark->before = mark->seen;
        mark->seen = 0;
        mark->due_ms = now_ms + RELAY_MARK_MS;
        mark->sweeps = true;
    }
    return mark->sweeps ? 0 : mark->mark;
}

void relay_mark_sweep(struct relay_mark *mark)
{
    mark->sweeps = true;
}

void relay_mark_saw(struct relay_mark *mark, uint64_t first, uint64_t last)
{
    if (last > mark->seen) mark->seen = last;
    if (first == 0 || first > mark->mark) mark->sweeps = false;
}
