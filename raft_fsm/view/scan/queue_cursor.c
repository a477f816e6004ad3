#include "raft_fsm/view/scan/queue_cursor.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#define UNNAMED_BYTES 7u

static uint16_t name_mark(struct slice name)
{
    return (uint16_t)XXH3_64bits(name.data, name.size);
}

static bool is_unnamed(struct slice cursor)
{
    return cursor.size >= UNNAMED_BYTES && cursor.data[0] == 0;
}

struct slice queue_cursor_seen(struct slice cursor)
{
    if (!is_unnamed(cursor)) return cursor;
    return slice_of(cursor.data + UNNAMED_BYTES, cursor.size - UNNAMED_BYTES);
}

struct slice queue_cursor_name(const struct fsm *fsm, struct slice cursor)
{
    struct slice name = queue_cursor_seen(cursor);
    if (is_unnamed(cursor) && queue_table_has(&fsm->queues, get_u32(cursor.data + 1))) {
        struct slice passed = queue_name(&fsm->queues, get_u32(cursor.data + 1));
        if (name_mark(passed) == get_u16(cursor.data + 5)) name = passed;
    }
    return name;
}

void queue_cursor_put(const struct fsm *fsm, uint32_t passed, struct slice seen, struct buffer *out)
{
    const struct slice name = queue_name(&fsm->queues, passed);
    if (slice_equal(name, seen)) {
        buffer_put_slice16(out, seen);
        return;
    }
    buffer_put_u16(out, (uint16_t)(UNNAMED_BYTES + seen.size));
    buffer_put_u8(out, 0);
    buffer_put_u32(out, passed);
    buffer_put_u16(out, name_mark(name));
    buffer_put(out, seen.data, seen.size);
}
