/* view_dead.c - Lists the dead-letter set, page by page. */
#include "raft_fsm/view/scan/dead_scan.h"
#include "raft_fsm/view/view.h"

#define SCAN_MAX 20000u
/* A page ends once it reaches this many bytes, but always has at least one row. */
#define PAGE_BYTES (4u * 1024 * 1024)

void view_dead(const struct fsm *fsm, const struct query_dead *query,
               const struct fsm_visibility *visible, struct buffer *out)
{
    struct dead_scan scan = {
        .fsm = fsm, .filter = &query->filter, .visible = visible, .budget = SCAN_MAX};
    if (!dead_scan_begin(&scan, query->cursor)) {
        result_encode_status(out, QUERY_DEAD, KTH_ERR_INVALID,
                             "invalid cursor: use the cursor from the previous page of this query");
        return;
    }
    dead_scan_seek(&scan);
    size_t begin = result_begin(out, QUERY_DEAD);
    size_t count_at = out->size;
    buffer_put_u16(out, 0);
    uint32_t rows = 0;
    while (rows < query->limit && out->size - count_at <= PAGE_BYTES) {
        uint32_t slot = dead_scan_next(&scan);
        if (slot == SLOT_NONE) break;
        view_job_row_put(fsm, slot, query->version, visible, out);
        dead_scan_advance(&scan, slot);
        rows++;
    }
    uint8_t cursor[DEAD_CURSOR_BYTES];
    dead_scan_cursor(&scan, cursor);
    buffer_put_slice16(out, slice_of(cursor, scan.ended ? 0 : sizeof(cursor)));
    if (!out->failed) put_u16(out->data + count_at, (uint16_t)rows);
    result_end(out, begin);
}
