/* wal_upkeep.c - Periodic maintenance of the log. Writes a mark record, which shows that the
 * earlier records are durable, when the log is idle. Also retries after a full disk. */
#include "node/storage/wal/wal_internal.h"

#define IDLE_MS 100u

/* Writes a mark record at the start of the next page. In the same page as the last entries, the
 * mark could be lost together with those entries. An extra mark record with a payload of zeros
 * fills the rest of the current page. */
static void mark_put(struct wal *wal)
{
    static const uint8_t zeros[2 * WAL_PAGE_BYTES];
    uint32_t used = wal_pos_offset(wal->end) % WAL_PAGE_BYTES;
    uint32_t fill = used == 0 ? 0 : WAL_PAGE_BYTES - used;
    if (fill > 0 && fill < WAL_RECORD_BYTES) fill += WAL_PAGE_BYTES;
    struct wal_record record = {.kind = WAL_KIND_MARK};
    if (!wal_fits(wal, (uint64_t)fill + WAL_RECORD_BYTES, WAL_RECORD_BYTES)) fill = 0;
    if (!wal_fits(wal, WAL_RECORD_BYTES, WAL_RECORD_BYTES)) return;
    if (fill > 0) wal_put(wal, &record, slice_of(zeros, fill - WAL_RECORD_BYTES));
    wal_put(wal, &record, slice_of(NULL, 0));
    wal_flush(wal);
}

/* Writes a mark record once the log has been idle for IDLE_MS. Without the mark, recovery could not
 * distinguish damage to the most recent entries from a torn write. */
static void mark_idle(struct wal *wal)
{
    bool quiet = !wal->writing && !wal->stalled && wal->fill->run_count == 0;
    if (!quiet || wal->marked >= wal->content) return;
    if (wal->idle_pos != wal->durable) {
        wal->idle_pos = wal->durable;
        wal->idle_ms = wal->now_ms;
        return;
    }
    if (wal->now_ms - wal->idle_ms >= IDLE_MS) mark_put(wal);
}

void wal_upkeep(struct wal *wal, uint64_t mono_ms)
{
    wal->now_ms = mono_ms;
    if (!wal->failed) {
        wal_retry_stalled(wal);
        mark_idle(wal);
        wal_segment_work_schedule(wal);
    }
    wal_report_failure(wal);
}
