/* search.c - GET /v1/jobs/search, which finds jobs across states and queues, sorted by their last
 * change. The state machine returns the matches by queue and state, newest or oldest first. This
 * handler merges the pages for up to two seconds and keeps the first `limit` jobs. A second scan
 * counts the matches that the first scan has skipped. */
#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/bulk/job_list.h"
#include "rpc/api/bulk/select_call.h"
#include "rpc/api/routes.h"
#include "rpc/client/bulk/job_ranking.h"
#include "rpc/client/os.h"
#include "rpc/client/values/job_match.h"
#include "rpc/json/job_json.h"

#define ROWS_MAX   100u
#define MARK_BYTES 17u

struct search {
    struct api_request *request;
    struct job_selection where; /* As requested. */
    struct query_select query;  /* The current scan. */
    bool counts;
    bool has_mark;
    struct job_rank mark; /* The last row of the previous page. */
    uint64_t until_ms;
    bool has_page;
    bool is_narrowed;                      /* The first scan has skipped some of the time range. */
    uint64_t found[KTH_JOB_STATE_COUNT];   /* The matches of the first scan. */
    uint64_t counted[KTH_JOB_STATE_COUNT]; /* The matches of the second scan. */
    struct job_ranking ranking;
};

static void search_free(void *handler_state)
{
    struct search *search = handler_state;
    job_ranking_release(&search->ranking);
    free(search);
}

/* ---- Merging results ---- */

static bool keep_rows(struct search *search, struct slice rows)
{
    struct reader reader;
    struct selected_job row;
    struct kth_job job;
    reader_init(&reader, rows);
    while (reader_left(&reader) > 0) {
        if (!selected_job_next(&reader, &row) ||
            kth_job_decode(row.record.data, row.record.size, &job) != KTH_OK) {
            return false;
        }
        const struct job_rank rank = {job_since_ms(&job), job.seq};
        if (!search->has_mark || job_ranking_is_before(&search->ranking, search->mark, rank)) {
            job_ranking_add(&search->ranking, &job, rank.at_ms, row.record);
        }
    }
    return true;
}

/* Excludes the jobs that are older than @at_ms or, unless @excludes_older is set, newer. */
static void narrow(struct search *search, uint64_t at_ms, bool excludes_older)
{
    struct query_search *by = &search->query.where.by;
    if (excludes_older && at_ms > by->since_ms) by->since_ms = at_ms;
    if (!excludes_older && (by->until_ms == 0 || at_ms < by->until_ms)) by->until_ms = at_ms + 1;
    search->is_narrowed = true;
}

/* ---- Response ---- */

static void put_counts(const struct search *search, struct json_out *out)
{
    json_add_object(out, "counts");
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        /* The second scan can have run out of time, or have omitted the state. */
        const uint64_t found = search->found[state];
        const uint64_t counted = search->counted[state];
        json_add_u64(out, kth_job_state_text(state), found > counted ? found : counted);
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

/* ---- Scanning ---- */

/* Prepares the next page of the first scan. Once the ranking is full, the scan leaves each queue and
 * state where its jobs can no longer enter the ranking. */
static void continue_rows(struct search *search)
{
    const struct job_rank *last = job_ranking_last(&search->ranking);
    search->query.limit = KTH_PAGE_MAX;
    if (last == NULL) return;
    narrow(search, last->at_ms, search->ranking.newest);
    search->query.trusts_order = true;
}

/* Prepares the second scan. Returns false if the response needs none. */
static bool begin_counts(struct search *search)
{
    if (!search->counts || search->query.rows == ROWS_NONE) return false;
    search->query = (struct query_select){.where = search->where, .rows = ROWS_NONE};
    search->query.where.states = STATES_ALL & ~(search->is_narrowed ? 0u : search->where.states);
    return search->query.where.states != 0;
}

static void on_page(struct api_request *request)
{
    struct search *search = request->handler_state;
    struct select_result page;
    if (request->upstream.call.status == KTH_ERR_NOT_FOUND && search->has_page) {
        respond(search, true); /* The queue was just deleted. */
        return;
    }
    if (!select_call_read(request, &search->query, &page)) return;
    if (!keep_rows(search, page.rows)) {
        api_reject_bad_result(request);
        return;
    }
    const bool has_rows = search->query.rows != ROWS_NONE;
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        (has_rows ? search->found : search->counted)[state] += page.counts[state];
    }
    search->has_page = true;
    if (has_rows && page.cursor.size > 0) continue_rows(search);
    const bool is_whole = page.cursor.size == 0 && !begin_counts(search);
    if (is_whole || os_now_ms() >= search->until_ms) {
        respond(search, is_whole);
    } else {
        select_call_send(request, &search->query, on_page);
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
    struct job_filter filter;
    struct slice cursor;
    uint32_t limit;
    struct search *search = api_state_alloc(request, sizeof *search, search_free);
    if (search == NULL) return;
    search->request = request;
    job_filter_read(request, &filter, &fault);
    filter.any_case = true;
    api_page(request, &limit, &cursor, &fault);
    if (limit > ROWS_MAX) limit = ROWS_MAX;
    search->counts = api_flag(request, "counts", &fault);
    read_order(search, cursor, &fault);
    if (fault.status == KTH_OK &&
        !job_ranking_init(&search->ranking, limit, search->ranking.newest)) {
        field_error_set(&fault, KTH_ERR_NOMEM, NULL, "out of memory");
    }
    if (api_reject_if_invalid(request, &fault)) return;
    search->where = job_list_selection(request, &filter);
    /* The first page is small, because it usually fills the ranking. */
    search->query = (struct query_select){.where = search->where,
                                          .rows = ROWS_FOUND,
                                          .newest = search->ranking.newest,
                                          .limit = ROWS_MAX};
    /* The jobs with the time of the mark stay, and keep_rows() drops those of the previous page. */
    if (search->has_mark) narrow(search, search->mark.at_ms, !search->ranking.newest);
    search->until_ms = api_run_until(request, API_RUN_MS);
    select_call_send(request, &search->query, on_page);
}
