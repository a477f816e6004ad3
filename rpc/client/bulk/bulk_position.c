#include "rpc/client/bulk/bulk_position.h"

#include "raft_fsm/command/fields.h"

/* Raise the version after a change of the fields, the scan's flags or the tables of bulk_passes.c. */
#define VERSION 1u
#define FIELDS(F)                                                                               \
    F(u8, scan_flags), F(u8, pass), F(u8, repeats), F(flag, must_repeat), F(u64, cutoff.order), \
        F(u64, cutoff.seq), F(u64, cutoff.wall_ms), F(u64, pass_order), F(u64, previous_order), \
        F(u64, held), F(id, first_held), F(u64, dependents)

bool bulk_cursor_set(struct bulk_cursor *cursor, struct slice bytes)
{
    if (bytes.size > sizeof cursor->bytes) return false;
    if (bytes.size > 0) memcpy(cursor->bytes, bytes.data, bytes.size);
    cursor->size = bytes.size;
    return true;
}

void bulk_position_encode(struct buffer *to, const struct bulk_position *position)
{
    const struct bulk_position *it = position;
    buffer_put_u8(to, VERSION);
    FIELDS(PUT_FIELD);
    buffer_put_slice16(to, slice_of(it->page.bytes, it->page.size));
}

bool bulk_position_decode(struct slice bytes, struct bulk_position *position_out)
{
    struct bulk_position position = {};
    struct bulk_position *it = &position;
    struct reader reader;
    struct reader *from = &reader;
    reader_init(from, bytes);
    if (read_u8(from) != VERSION) return false;
    FIELDS(GET_FIELD);
    if (!bulk_cursor_set(&it->page, read_slice16(from)) || !reader_done(from)) return false;
    *position_out = position;
    return true;
}
