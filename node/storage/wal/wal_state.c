/* wal_state.c - Failure reporting and cleanup, shared by log writes and segment work. */
#include <stdlib.h>

#include "node/storage/wal/wal_internal.h"
#include "raft_fsm/base/assert.h"

void wal_log_event(struct wal *wal, const char *text)
{
    if (wal->options.on_note != NULL) wal->options.on_note(wal->options.context, text);
}

void wal_fail(struct wal *wal, const struct error *err)
{
    if (wal->failed) return;
    wal->failed = true;
    wal->failure = *err;
}

void wal_report_failure(struct wal *wal)
{
    if (!wal->failed || wal->failure_reported) return;
    wal->failure_reported = true;
    wal->options.on_fatal(wal->options.context, &wal->failure);
}

void wal_close_finish(struct wal *wal)
{
    KTH_ASSERT(wal->closing);
    if (wal->writing || wal->segment_work.busy) return;
    for (size_t i = 0; i < wal->segment_count; i++) {
        wal_segment_close(wal->disk, &wal->segments[i]);
    }
    free(wal->segments);
    wal_index_release(&wal->index);
    wal_group_release(&wal->groups[0]);
    wal_group_release(&wal->groups[1]);
    free(wal);
}
