/* search.c - GET /v1/jobs/search, which finds jobs across states and queues, sorted by their last
 * change. In this file, a "list" is the jobs of one queue that are in one state. The state machine
 * searches one list at a time, newest or oldest first. This handler merges the results for up to
 * two seconds and keeps the first `limit` jobs. */
#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/bulk/job_list.h"
#include "rpc/api/routes.h"
#include "rpc/client/bulk/job_ranking.h"
#include "rpc/client/os.h"
#include "rpc/client/values/job_match.h"
#include "rpc/json/job_json.h"

#define ROWS_MAX   100u
#define MARK_BYTES 17u

struct search {
    struct api_request *request;
    struct job_filter filter; /* State 0 matches any state. */
    bool counts;
    bool has_mark;
    struct job_rank mark; /* The last row of the previous page. */
    uint64_t until_ms;

    /* The scan position: a page of queues, the current queue, and the current state. */
    struct buffer page;
    struct reader rows;
    uint16_t left;
    struct queue_row queue;
    uint8_t state;
    /* No more rows are needed from this queue and state, only the number of matches. */
    bool counting;
    size_t cursor_size;
    uint8_t cursor[CURSOR_BYTES_MAX];

    uint64_t matches[KTH_JOB_STATE_COUNT];
    struct job_ranking ranking;
};

static void search_free(void *handler_state)
{
    struct search *search = handler_state;
    job_ranking_release(&search->ranking);
    buffer_release(&search->page);
    free(search);
}

/* ---- Merging results ---- */

static void keep(struct search *search, const struct kth_job *job, struct slice record)
{
    const struct job_rank rank = {job_since_ms(job), job->seq};
    if (search->has_mark && !job_ranking_is_before(&search->ranking, search->mark, rank)) return;
    job_ranking_add(&search->ranking, job, rank.at_ms, record);
}

/* Returns true if the result is full and a job with time @at_ms sorts after its last row. The
 * search can then skip the remaining jobs of the current queue and state. */
static bool is_past_last(const struct search *search, uint64_t at_ms)
{
    const struct job_rank *last = job_ranking_last(&search->ranking);
    return last != NULL && (search->ranking.newest ? at_ms < last->at_ms : at_ms > last->at_ms);
}

/* ---- Response ---- */

static void put_counts(const struct search *search, struct json_out *out)
{
    json_add_object(out, "counts");
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        json_add_u64(out, kth_job_state_text(state), search->matches[state]);
    }
    json_close_object(out);
}

static void put_mark(const struct search *search, struct json_out *out)
{
    uint8_t mark[MARK_BYTES] = {search->ranking.newest ? 1 : 0};
    const struct job_rank *last = job_ranking_last(&search->ranking);
    if (last != NULL) {
        put_u64(mark + 1, last->at_ms);
        put_u64(mark + 9, last->seq);
    }
    api_put_cursor(out, slice_of(mark, last != NULL ? sizeof mark : 0));
}

static void respond(struct search *search, bool is_whole)
{
    struct json_out *out = api_object(search->request);
    json_add_array(out, "jobs");
    for (uint32_t i = 0; i < search->ranking.count; i++) {
        struct kth_job job;
        if (!job_ranking_get(&search->ranking, i, &job)) {
            out->to->failed = true;
            break;
        }
        (void)job_json(out, &job, (struct job_json_form){.row = true, .found = true}, NULL);
    }
    json_close_array(out);
    put_mark(search, out);
    if (search->counts) put_counts(search, out);
    json_add_bool(out, "whole", is_whole);
    api_respond_object(search->request, 200);
}

/* ---- Scanning each queue and state ---- */

static void advance(struct search *search);

static void send_query(struct search *search, void (*then)(struct api_request *request))
{
    search->request->handles_errors = true;
    api_call(search->request, then);
}

/* Returns true if the filter has conditions besides queue and state. In that case the search must
 * count the matches, instead of using each queue's job counts. */
static bool has_extra_conditions(const struct search *search)
{
    const struct query_search *by = &search->filter.by;
    return by->worker.size + by->tag.size + by->group.size + by->text.size + by->error.size > 0 ||
           by->since_ms + by->until_ms > 0 || !kth_id_is_zero(&by->session);
}

/* Stops collecting rows from the current queue and state. Then counts the matches there, if that is
 * needed, or moves on to the next state. */
static void end_list(struct search *search)
{
    search->cursor_size = 0;
    bool counts = search->counts && !search->counting && has_extra_conditions(search);
    if (search->counts && !has_extra_conditions(search)) {
        search->matches[search->state] += search->queue.counts[search->state];
    }
    search->counting = counts;
    if (!counts) search->state++;
}

static bool read_found(struct search *search, struct slice body)
{
    struct reader reader;
    struct kth_job job;
    bool ends = false;
    reader_init(&reader, body);
    for (uint16_t left = read_u16(&reader); left > 0; left--) {
        struct slice record = read_slice32(&reader);
        if (kth_job_decode(record.data, record.size, &job) != KTH_OK) return false;
        keep(search, &job, record);
        ends = is_past_last(search, job_since_ms(&job));
    }
    uint32_t matches = read_u32(&reader);
    struct slice cursor = read_slice16(&reader);
    if (!reader_done(&reader) || cursor.size > sizeof search->cursor) return false;
    if (search->counting) search->matches[search->state] += matches;
    search->cursor_size = cursor.size;
    if (cursor.size > 0) memcpy(search->cursor, cursor.data, cursor.size);
    if (cursor.size == 0 || ends) end_list(search);
    return true;
}

static void on_found(struct api_request *request)
{
    struct search *search = request->handler_state;
    const struct call *call = &request->upstream.call;
    if (call->status == KTH_ERR_NOT_FOUND) {
        search->state = KTH_JOB_STATE_COUNT; /* The queue was just deleted. */
    } else if (call->status != KTH_OK) {
        api_reject(request, call->status, NULL, call->message);
        return;
    } else if (!read_found(search, call->body)) {
        api_reject_bad_result(request);
        return;
    }
    advance(search);
}

static void query_list(struct search *search)
{
    struct query_find query = {.search = search->filter.by};
    query.search.limit = search->counting ? 0 : search->ranking.limit;
    query.search.state = search->state;
    query.search.newest = search->ranking.newest;
    query.search.queue = search->queue.name;
    query.search.cursor = slice_of(search->cursor, search->cursor_size);
    uint64_t mark_ms = search->mark.at_ms;
    /* Include jobs with the same time as the cursor. keep() drops those that the previous page
     * returned. */
    if (search->has_mark && !search->counting) {
        uint64_t until_ms = query.search.until_ms;
        if (search->ranking.newest && (until_ms == 0 || mark_ms < until_ms)) {
            query.search.until_ms = mark_ms + 1;
        } else if (!search->ranking.newest && mark_ms > query.search.since_ms) {
            query.search.since_ms = mark_ms;
        }
    }
    command_encode_query_find(api_command(search->request), &query);
    send_query(search, on_found);
}

/* ---- Queues ---- */

static void on_queues(struct api_request *request)
{
    struct search *search = request->handler_state;
    const struct call *call = &request->upstream.call;
    struct queue_result one;
    buffer_clear(&search->page);
    if (api_reject_if_call_failed(request)) return;
    if (search->filter.by.queue.size == 0) {
        buffer_put(&search->page, call->body.data, call->body.size);
    } else if (queue_result_decode(call->body, &one) == KTH_OK) {
        /* Treat the single queue as a page with one row. */
        buffer_put_u16(&search->page, 1);
        queue_row_encode(&search->page, &one.row);
        buffer_put_slice16(&search->page, slice_of(NULL, 0));
    }
    if (search->page.failed || search->page.size == 0) {
        api_reject_bad_result(request);
        return;
    }
    reader_init(&search->rows, buffer_slice(&search->page));
    search->left = read_u16(&search->rows);
    search->state = KTH_JOB_STATE_COUNT;
    advance(search);
}

static void query_queues(struct search *search, struct slice cursor)
{
    const struct query_page page = {
        .limit = KTH_PAGE_MAX, .cursor = cursor, .only_inspectable = true};
    const struct command_queue_name one = {.queue = search->filter.by.queue};
    struct buffer *command = api_command(search->request);
    if (one.queue.size > 0) {
        command_encode_queue_name(command, QUERY_QUEUE, &one);
    } else {
        command_encode_query_page(command, QUERY_QUEUES, &page);
    }
    send_query(search, on_queues);
}

/* Returns true if the search needs the jobs of the current queue and state, not only their
 * number. */
static bool needs_rows(const struct search *search)
{
    uint8_t state = search->filter.by.state;
    return state == 0 || state == search->state;
}

/* Advances to the next queue and state that has any jobs. Returns false at the end of the page of
 * queues. */
static bool next_list(struct search *search)
{
    for (;;) {
        for (; search->state < KTH_JOB_STATE_COUNT; search->state++) {
            bool has_jobs = search->queue.counts[search->state] > 0;
            if (has_jobs && (needs_rows(search) || search->counts)) return true;
        }
        if (search->left == 0 || !queue_row_next(&search->rows, &search->queue)) return false;
        search->left--;
        search->state = 1;
        search->cursor_size = 0;
        search->counting = false;
    }
}

static void advance(struct search *search)
{
    while (next_list(search)) {
        if (os_now_ms() >= search->until_ms) {
            respond(search, false);
            return;
        }
        if (needs_rows(search) || search->counting) {
            query_list(search);
            return;
        }
        end_list(search); /* Only the count is needed. */
    }
    struct slice cursor = read_slice16(&search->rows);
    if (!reader_done(&search->rows)) {
        api_reject_bad_result(search->request);
    } else if (cursor.size > 0) {
        query_queues(search, cursor);
    } else {
        respond(search, true);
    }
}

/* ---- Parsing ---- */

static void read_order(struct search *search, struct slice cursor, struct field_error *fault)
{
    struct slice order = api_text(search->request, "order");
    search->ranking.newest = !slice_equal(order, slice_text("oldest"));
    if (order.size > 0 && search->ranking.newest && !slice_equal(order, slice_text("newest"))) {
        field_error_set(fault, KTH_ERR_INVALID, "order", "order: expected newest or oldest");
    }
    if (cursor.size == 0) return;
    if (cursor.size != MARK_BYTES || cursor.data[0] != (search->ranking.newest ? 1 : 0)) {
        field_error_set(fault, KTH_ERR_INVALID, "cursor",
                        "cursor: expected the cursor of the previous page of this search");
        return;
    }
    search->has_mark = true;
    search->mark.at_ms = get_u64(cursor.data + 1);
    search->mark.seq = get_u64(cursor.data + 9);
}

void jobs_search(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct slice cursor;
    uint32_t limit;
    struct search *search = api_state_alloc(request, sizeof *search, search_free);
    if (search == NULL) return;
    search->request = request;
    buffer_init(&search->page, KTH_RESULT_BYTES_MAX);
    job_filter_read(request, &search->filter, &fault);
    api_page(request, &limit, &cursor, &fault);
    if (limit > ROWS_MAX) limit = ROWS_MAX;
    search->counts = api_flag(request, "counts", &fault);
    read_order(search, cursor, &fault);
    if (fault.status == KTH_OK &&
        !job_ranking_init(&search->ranking, limit, search->ranking.newest)) {
        field_error_set(&fault, KTH_ERR_NOMEM, NULL, "out of memory");
    }
    if (api_reject_if_invalid(request, &fault)) return;
    if (search->filter.by.text.size > 0) request->upstream.call.accepts_hidden = false;
    search->until_ms = api_run_until(request, API_RUN_MS);
    query_queues(search, slice_of(NULL, 0));
}
