/* view_events.c - Lists events, and decides whether a long poll must wait.
 *
 * One query scans at most SCAN_MAX events, and the cursor lets the next page continue from there.
 * The cost of a query is therefore bounded even if its filter matches few events. */
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

/* The most events that one query scans. For a client that may not see all queues, the limit is
 * VISIBILITY_ROWS_MAX instead. */
#define SCAN_MAX 65536u
/* Scanning this many events counts as one step of work, like visiting one job. Events are cheaper
 * to scan because they are contiguous in memory. */
#define STEP_EVENTS 16u

struct scan {
    const struct fsm *fsm;
    const struct query_events *query;
    const struct fsm_visibility *visible;
    uint32_t queue; /* The queue's slot, or SLOT_NONE for any queue. */
    bool nothing;   /* The requested queue does not exist. */
    uint64_t begin;
    uint64_t seq; /* The last event scanned. */
    uint64_t end;
};

/* Starts a scan. Returns false if events after the cursor have already been overwritten. */
static bool scan_begin(const struct fsm *fsm, const struct query_events *query,
                       const struct fsm_visibility *visible, struct scan *scan_out)
{
    uint64_t scan_max = visible == NULL ? SCAN_MAX : VISIBILITY_ROWS_MAX;
    uint64_t last = fsm->core.event;
    uint64_t oldest = event_ring_oldest(&fsm->events, last);
    uint64_t cursor = query->cursor;
    if (cursor == EVENTS_FROM_NOW) cursor = last;
    if (cursor == 0) cursor = oldest - 1;
    *scan_out = (struct scan){
        .fsm = fsm,
        .query = query,
        .visible = visible,
        .queue = SLOT_NONE,
        .seq = cursor,
    };
    if (cursor + 1 < oldest) {
        scan_out->seq = oldest - 1;
        return false;
    }
    scan_out->begin = cursor;
    scan_out->end = last;
    if (last > cursor && last - cursor > scan_max) scan_out->end = cursor + scan_max;
    if (query->queue.size > 0) {
        scan_out->queue = queue_table_find_any(&fsm->queues, query->queue);
        scan_out->nothing = scan_out->queue == SLOT_NONE;
    }
    return true;
}

/* Returns the next matching event, or NULL once scan->seq has reached scan->end. */
static const struct event *scan_next(struct scan *scan)
{
    const struct query_events *query = scan->query;
    bool any_job = kth_id_is_zero(&query->job);
    while (scan->seq < scan->end) {
        const struct event *event = event_ring_at(&scan->fsm->events, ++scan->seq);
        if (query->state != 0 && event->to != query->state) continue;
        if (scan->queue != SLOT_NONE && event->queue != scan->queue) continue;
        if (!any_job && !kth_id_equal(&event->job, &query->job)) continue;
        if (!visibility_has_queue(scan->visible, scan->fsm, event->queue)) continue;
        if (!scan->nothing) return event;
    }
    return NULL;
}

static void scan_count(const struct scan *scan)
{
    uint64_t count = scan->seq - scan->begin;
    fsm_step(scan->fsm,
             /* Each visibility check reads a queue, so it costs a full step. */
             scan->visible == NULL ? count / STEP_EVENTS : count);
}

static void put_event(const struct fsm *fsm, const struct event *event, struct buffer *out)
{
    struct event_row row = {
        .seq = event->seq,
        .at_ms = event->at_ms,
        .job = event->job,
        .event = event->event,
        .from = event->from,
        .to = event->to,
    };
    if (queue_table_has(&fsm->queues, event->queue) ||
        queue_table_has_expired(&fsm->queues, event->queue)) {
        row.queue = queue_name(&fsm->queues, event->queue);
    }
    event_row_encode(out, &row);
}

void view_events(const struct fsm *fsm, const struct query_events *query,
                 const struct fsm_visibility *visible, struct buffer *out)
{
    struct scan scan;
    if (query->cursor > fsm->core.event && query->cursor != EVENTS_FROM_NOW) {
        result_encode_status(out, QUERY_EVENTS, KTH_ERR_INVALID,
                             "the cursor is ahead of the newest event, so it belongs to another "
                             "cluster; start again without a cursor");
        return;
    }
    struct events_result result = {.behind = !scan_begin(fsm, query, visible, &scan)};
    size_t begin = result_begin(out, QUERY_EVENTS);
    size_t result_at = out->size;
    uint16_t count = 0;
    events_result_encode(out, &result);
    size_t count_at = out->size;
    buffer_put_u16(out, 0);
    while (!result.behind && count < query->limit) {
        const struct event *event = scan_next(&scan);
        if (event == NULL) break;
        put_event(fsm, event, out);
        count++;
    }
    if (!result.behind) scan_count(&scan);
    if (!out->failed) {
        put_u64(out->data + result_at + 1, scan.seq);
        put_u16(out->data + count_at, count);
    }
    result_end(out, begin);
}

void view_wait(const struct fsm *fsm, const struct query_wait *query,
               const struct fsm_visibility *visible, struct buffer *out)
{
    struct query_job job = {.id = query->id, .version = query->version};
    view_job_as(QUERY_WAIT, fsm, &job, visible, out);
}

static bool job_runs(const struct fsm *fsm, const struct kth_id *id)
{
    uint32_t slot = job_table_find(&fsm->jobs, id);
    if (slot == SLOT_NONE) return false;
    const struct job *job = job_at(&fsm->jobs, slot);
    return job->state != JOB_GONE && !job_is_finished(job);
}

static bool batch_runs(const struct fsm *fsm, const struct kth_id *id)
{
    uint32_t slot = batch_table_find(&fsm->batches, id);
    return slot != SLOT_NONE && !batch_has_ended(batch_at(&fsm->batches, slot));
}

static bool no_events(const struct fsm *fsm, const struct query_events *events,
                      const struct fsm_visibility *visible, uint64_t *cursor_out)
{
    struct scan scan;
    if (events->cursor > fsm->core.event && events->cursor != EVENTS_FROM_NOW) return false;
    if (!scan_begin(fsm, events, visible, &scan)) return false;
    bool none = scan_next(&scan) == NULL;
    scan_count(&scan);
    *cursor_out = scan.seq;
    return none;
}

bool fsm_query_waits(const struct fsm *fsm, const struct command *query,
                     const struct fsm_visibility *visible, uint64_t *cursor_out)
{
    *cursor_out = 0;
    if (command_wait_ms(query) == 0) return false;
    fsm_step(fsm, 1);
    struct command seen;
    if (visible != NULL) {
        seen = *query;
        if (!visibility_restrict(visible, fsm, &seen)) return false;
        query = &seen;
    }
    switch (query->type) {
    case QUERY_WAIT: return job_runs(fsm, &query->query_wait.id);
    case QUERY_BATCH: return batch_runs(fsm, &query->query_batch.id);
    case QUERY_EVENTS: return no_events(fsm, &query->query_events, visible, cursor_out);
    default: return false;
    }
}
