#include "raft_fsm/view/scan/select_scan.h"

#include "raft_fsm/command/result.h"
#include "raft_fsm/view/scan/list_seek.h"
#include "raft_fsm/view/scan/queue_cursor.h"
#include "raft_fsm/view/visibility.h"

#define CURSOR_MARK     0xb1u
#define CURSOR_SIZE_MAX 256u
#define WHY_CURSOR                                                                             \
    "invalid cursor: start again without a cursor, because this one comes from another query " \
    "or from a node of another release"

static const struct job_selection *where_of(const struct select_scan *scan)
{
    return &scan->jobs.select->where;
}

static bool has_state(const struct select_scan *scan, uint8_t state)
{
    return (where_of(scan)->states >> state & 1) != 0;
}

/* --- Queues and states --- */

/* Makes @queue the one whose permissions apply to the next matches. Returns false if it is hidden. */
static bool see_queue(struct select_scan *scan, uint32_t queue)
{
    const struct fsm *fsm = scan->jobs.fsm;
    scan->jobs.queue = queue;
    if (!visibility_has_queue(scan->jobs.visible, fsm, queue)) return false;
    scan->seen = queue_name(&fsm->queues, queue);
    scan->jobs.hides_contents = !visibility_has_contents(scan->jobs.visible, scan->seen);
    bool compares_ids = scan->jobs.hides_contents && scan->search.text.size > 0;
    if (compares_ids && scan->result.hidden_queue.size == 0) scan->result.hidden_queue = scan->seen;
    return true;
}

static bool may_have_kind(const struct queue_side *side, uint8_t kind)
{
    switch (kind) {
    case KIND_DEPENDENT: return side->dependents > 0;
    case KIND_STOPPED: return !slot_list_empty(&side->stopped);
    default: return true;
    }
}

/* Returns true if the query only counts the jobs of whole states. */
static bool counts_all(const struct query_select *query)
{
    const struct job_selection *where = &query->where;
    const struct query_search *by = &where->by;
    return query->rows == ROWS_NONE && where->kind == KIND_ANY && kth_id_is_zero(&by->session) &&
           (where->moved_after | where->seq_max | by->since_ms | by->until_ms) == 0 &&
           by->worker.size + by->tag.size + by->group.size + by->text.size + by->error.size == 0 &&
           where->error_text.size == 0;
}

/* Advances to the next state of the current queue that needs a scan, or past the queue. */
static void next_state(struct select_scan *scan)
{
    const struct queue_side *side = queue_side_at(&scan->jobs.fsm->queues, scan->jobs.queue);
    uint8_t state = scan->search.state;
    while (++state < KTH_JOB_STATE_COUNT && may_have_kind(side, where_of(scan)->kind)) {
        if (!has_state(scan, state) || side->counts[state] == 0) continue;
        if (counts_all(scan->jobs.select)) {
            scan->result.counts[state] += side->counts[state];
            continue;
        }
        scan->search.state = state;
        (void)job_scan_seek(&scan->jobs, state, slice_of(NULL, 0));
        return;
    }
    scan->search.state = 0;
}

static void next_queue(struct select_scan *scan)
{
    uint32_t queue = where_of(scan)->scope == SCOPE_QUEUE
                         ? SLOT_NONE
                         : queue_table_next(&scan->jobs.fsm->queues, &scan->next_queue);
    scan->ended = queue == SLOT_NONE;
    if (scan->ended) return;
    job_scan_charge_steps(&scan->jobs, 1);
    if (see_queue(scan, queue)) next_state(scan);
}

static uint32_t next_in_queues(struct select_scan *scan)
{
    while (!scan->ended) {
        if (scan->search.state != 0) {
            uint32_t slot = job_scan_next(&scan->jobs);
            if (slot != SLOT_NONE || !scan->jobs.ended) return slot;
            next_state(scan);
        } else if (job_scan_has_budget(&scan->jobs) || where_of(scan)->scope == SCOPE_QUEUE) {
            next_queue(scan);
        } else {
            break;
        }
    }
    return SLOT_NONE;
}

/* Returns false if the rest of the @cursor is invalid. A named queue is already the current one. */
static bool seek_queue(struct select_scan *scan, struct reader *cursor)
{
    const struct fsm *fsm = scan->jobs.fsm;
    const uint8_t state = read_u8(cursor);
    const struct slice passed = read_slice16(cursor);
    const struct slice place = read_slice(cursor, reader_left(cursor));
    const struct slice seen = queue_cursor_seen(passed);
    bool is_named = where_of(scan)->scope == SCOPE_QUEUE;
    if (cursor->failed || state >= KTH_JOB_STATE_COUNT || seen.size > KTH_QUEUE_NAME_MAX) {
        return false;
    }
    if (is_named && (state == 0 || !slice_equal(passed, scan->seen))) return false;
    scan->seen = seen;
    scan->next_queue = queue_table_after(&fsm->queues, queue_cursor_name(fsm, passed));
    if (state == 0) return place.size == 0;
    if (!has_state(scan, state) || !job_scan_seek(&scan->jobs, state, place)) return false;
    uint32_t queue = queue_table_find(&fsm->queues, passed);
    if (queue != SLOT_NONE && see_queue(scan, queue)) scan->search.state = state;
    return true;
}

/* --- Members of a batch --- */

static bool is_in_queue(const struct select_scan *scan, const struct job *job)
{
    const struct slice name = where_of(scan)->by.queue;
    return name.size == 0 || slice_equal(name, queue_name(&scan->jobs.fsm->queues, job->queue));
}

static void pass_member(struct select_scan *scan)
{
    const struct fsm *fsm = scan->jobs.fsm;
    scan->member_seq = job_at(&fsm->jobs, scan->jobs.at)->seq;
    scan->jobs.at = slot_list_next(batch_job_links(&fsm->batches), scan->jobs.at);
}

static uint32_t next_member(struct select_scan *scan)
{
    struct job_scan *jobs = &scan->jobs;
    while (jobs->at != SLOT_NONE && job_scan_has_budget(jobs) && !jobs->full) {
        const struct job *job = job_at(&jobs->fsm->jobs, jobs->at);
        job_scan_charge_steps(jobs, 1);
        if (has_state(scan, job->state) && is_in_queue(scan, job) && see_queue(scan, job->queue) &&
            job_scan_matches(jobs, job)) {
            return jobs->at;
        }
        if (!jobs->is_cut) pass_member(scan);
    }
    scan->ended = jobs->at == SLOT_NONE;
    return SLOT_NONE;
}

/* --- Scanning --- */

/* Returns the reason why the scan cannot start, or NULL. */
static const char *find_scope(struct select_scan *scan, uint32_t *batch_out)
{
    const struct fsm *fsm = scan->jobs.fsm;
    const struct job_selection *where = where_of(scan);
    if (where->scope == SCOPE_BATCH) {
        *batch_out = batch_table_find(&fsm->batches, &where->batch);
        if (*batch_out == SLOT_NONE) return "no batch has that id";
        scan->jobs.batch = batch_at(&fsm->batches, *batch_out);
    } else if (where->scope == SCOPE_QUEUE) {
        uint32_t queue = queue_table_find(&fsm->queues, where->by.queue);
        if (queue == SLOT_NONE || !see_queue(scan, queue)) return "no queue has that name";
    }
    return NULL;
}

/* Returns false if the query's cursor is invalid. */
static bool seek(struct select_scan *scan, uint32_t batch)
{
    const struct fsm *fsm = scan->jobs.fsm;
    struct reader cursor;
    reader_init(&cursor, scan->jobs.select->cursor);
    bool resumes = reader_left(&cursor) > 0;
    if (resumes && read_u8(&cursor) != CURSOR_MARK) return false;
    if (batch != SLOT_NONE) {
        scan->member_seq = resumes ? read_u64(&cursor) : 0;
        uint32_t hint = resumes ? read_u32(&cursor) : SLOT_NONE;
        if (!reader_done(&cursor)) return false;
        scan->jobs.at = list_seek_member(fsm, batch, scan->member_seq, hint);
        return true;
    }
    if (resumes) return seek_queue(scan, &cursor);
    scan->next_queue = queue_table_after(&fsm->queues, slice_of(NULL, 0));
    if (where_of(scan)->scope == SCOPE_QUEUE) next_state(scan);
    return true;
}

bool select_scan_begin(struct select_scan *scan, const struct fsm *fsm,
                       const struct query_select *query, const struct fsm_visibility *visible,
                       struct buffer *out)
{
    uint32_t batch = SLOT_NONE;
    *scan = (struct select_scan){
        .search = query->where.by,
        .result.position = {fsm->core.order, fsm->core.seq, fsm->core.wall_ms},
    };
    scan->search.newest = query->newest;
    scan->search.version = OPTIONS_VERSION_LINKS;
    job_scan_init(&scan->jobs, fsm, &scan->search, visible);
    scan->jobs.select = query;
    scan->jobs.shows_args = query->rows == ROWS_FOUND;
    const char *missing = find_scope(scan, &batch);
    if (missing == NULL && seek(scan, batch)) return true;
    result_encode_status(out, QUERY_SELECT, missing != NULL ? KTH_ERR_NOT_FOUND : KTH_ERR_INVALID,
                         missing != NULL ? missing : WHY_CURSOR);
    return false;
}

uint32_t select_scan_next(struct select_scan *scan)
{
    return where_of(scan)->scope == SCOPE_BATCH ? next_member(scan) : next_in_queues(scan);
}

void select_scan_advance(struct select_scan *scan)
{
    scan->result.counts[job_at(&scan->jobs.fsm->jobs, scan->jobs.at)->state]++;
    if (where_of(scan)->scope == SCOPE_BATCH) {
        pass_member(scan);
    } else {
        job_scan_advance(&scan->jobs);
    }
}

bool select_scan_may_match(struct select_scan *scan, const struct job *job)
{
    const struct slice queue = queue_name(&scan->jobs.fsm->queues, job->queue);
    return has_state(scan, job->state) && is_in_queue(scan, job) &&
           job_scan_may_match(&scan->jobs, job, visibility_has_contents(scan->jobs.visible, queue));
}

static void put_cursor(const struct select_scan *scan, struct buffer *to)
{
    uint8_t place[JOB_CURSOR_BYTES];
    buffer_put_u8(to, CURSOR_MARK);
    if (where_of(scan)->scope == SCOPE_BATCH) {
        buffer_put_u64(to, scan->member_seq);
        buffer_put_u32(to, scan->jobs.at);
        return;
    }
    buffer_put_u8(to, scan->search.state);
    queue_cursor_put(scan->jobs.fsm, scan->jobs.queue, scan->seen, to);
    job_scan_cursor(&scan->jobs, place);
    if (scan->search.state != 0) buffer_put(to, place, sizeof place);
}

void select_scan_end(struct select_scan *scan, const struct buffer *rows, struct buffer *out)
{
    struct buffer cursor;
    buffer_init(&cursor, CURSOR_SIZE_MAX);
    if (!scan->ended) put_cursor(scan, &cursor);
    scan->result.rows = buffer_slice(rows);
    scan->result.cursor = buffer_slice(&cursor);
    scan->result.splits_queue = scan->search.state != 0;
    size_t begin = result_begin(out, QUERY_SELECT);
    select_result_encode(out, &scan->result);
    result_end(out, begin);
    if (rows->failed || cursor.failed) out->failed = true;
    buffer_release(&cursor);
    job_scan_release(&scan->jobs);
}
