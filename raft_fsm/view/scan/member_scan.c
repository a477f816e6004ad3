#include "raft_fsm/view/scan/member_scan.h"

bool member_scan_begin(struct member_scan *scan, const struct fsm *fsm, const struct batch *batch,
                       uint32_t steps, struct slice cursor)
{
    struct slice place = slice_of(NULL, 0);
    *scan = (struct member_scan){
        .jobs = {.fsm = fsm, .batch = batch, .steps_left = steps, .bytes_left = 1},
        .query = {.state = KTH_JOB_SCHEDULED},
    };
    scan->jobs.query = &scan->query;
    if (cursor.size != 0) {
        if (cursor.size != MEMBER_CURSOR_BYTES) return false;
        scan->jobs.queue = get_u32(cursor.data);
        scan->query.state = cursor.data[4];
        if (scan->query.state < KTH_JOB_SCHEDULED || scan->query.state >= KTH_JOB_STATE_COUNT) {
            return false;
        }
        place = slice_of(cursor.data + 5, JOB_CURSOR_BYTES);
    }
    return job_scan_seek(&scan->jobs, scan->query.state, place);
}

bool member_cursor_is_at_finished(struct slice cursor)
{
    return cursor.size == MEMBER_CURSOR_BYTES && cursor.data[4] >= KTH_JOB_COMPLETED;
}

/* Returns true if the current queue exists and has jobs. */
static bool should_scan_queue(const struct member_scan *scan)
{
    const struct queue_table *queues = &scan->jobs.fsm->queues;
    uint32_t queue = scan->jobs.queue;
    return queue_table_has(queues, queue) && queue_side_has_jobs(queue_side_at(queues, queue));
}

static void next_state_or_queue(struct member_scan *scan, bool to_next_queue)
{
    scan->query.state++;
    if (to_next_queue || scan->query.state > KTH_JOB_RETRYABLE) {
        scan->query.state = KTH_JOB_SCHEDULED;
        scan->jobs.queue++;
    }
    (void)job_scan_seek(&scan->jobs, scan->query.state, slice_of(NULL, 0));
}

static bool has_queue(const struct member_scan *scan)
{
    return scan->jobs.queue < scan->jobs.fsm->queues.records.slot_count;
}

uint32_t member_scan_next(struct member_scan *scan)
{
    while (has_queue(scan) && scan->jobs.steps_left > 0) {
        bool scans = should_scan_queue(scan);
        uint32_t slot = scans ? job_scan_next(&scan->jobs) : SLOT_NONE;
        if (slot != SLOT_NONE) return slot;
        if (scans && !scan->jobs.ended) break;
        if (!scans) scan->jobs.steps_left--;
        next_state_or_queue(scan, !scans);
    }
    return SLOT_NONE;
}

size_t member_scan_end(struct member_scan *scan, uint8_t cursor[MEMBER_CURSOR_BYTES])
{
    if (!has_queue(scan)) return 0;
    put_u32(cursor, scan->jobs.queue);
    cursor[4] = scan->query.state;
    job_scan_cursor(&scan->jobs, cursor + 5);
    return MEMBER_CURSOR_BYTES;
}
