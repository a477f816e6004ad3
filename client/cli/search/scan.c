#include "client/cli/search/scan.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/search/queue_walk.h"
#include "client/lib/core/client.h"
#include "raft_fsm/base/text.h"

#define PAGES_PER_NOTICE 50u

struct position {
    size_t size; /* 0 before the first page and after the last page. */
    uint8_t cursor[CURSOR_BYTES_MAX];
};

/* Reads the cursor that ends a page. Returns false if the page is malformed. */
static bool position_read(struct position *position, struct reader *page)
{
    const struct slice cursor = read_slice16(page);
    if (!reader_done(page) || cursor.size > sizeof position->cursor) return false;
    position->size = cursor.size;
    if (cursor.size > 0) memcpy(position->cursor, cursor.data, cursor.size);
    return true;
}

static bool shows_progress(const struct scan *scan)
{
    return scan->end_page == NULL && scan->pages >= PAGES_PER_NOTICE && isatty(STDERR_FILENO) == 1;
}

/* ---- Queues with hidden contents ---- */

/* Returns the text that the cluster searches for. */
static struct slice query_text(const struct scan *scan)
{
    return scan->is_hidden ? slice_of(NULL, 0) : filter_text(&scan->filter);
}

/* Returns true if @text is empty, or can be part of an id. */
static bool can_match_hidden(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (isxdigit(text.data[i]) == 0) return false;
    }
    return text.size == 0 || (text.size >= KTH_FIND_ID_MIN && text.size < KTH_ID_TEXT_SIZE);
}

static bool matches(const struct scan *scan, const struct kth_job *job)
{
    char id[KTH_ID_TEXT_SIZE];
    if (!filter_may_match(&scan->filter, job)) return false;
    if (!scan->is_hidden || scan->filter.by.text.size == 0) return true;
    kth_id_format(&job->id, id);
    return text_contains_nocase(slice_text(id), scan->filter.by.text);
}

/* Fails if the user may inspect no queue at all. */
static enum kth_status check_inspects_any(struct kth_client *client)
{
    struct call call;
    client_query(client, &call);
    call.accepts_hidden = false;
    command_encode_query_page(&call.command, QUERY_QUEUES,
                              &(struct query_page){.limit = 1, .only_inspectable = true});
    enum kth_status status = client_request(client, &call);
    call_release(&call);
    return status;
}

static void warn_of_hidden(struct scan *scan, struct slice queue)
{
    const struct slice text = scan->filter.by.text;
    if (text.size == 0 || scan->has_warned) return;
    scan->has_warned = true;
    cli_message("the text search %s the queues that you may not inspect, such as '%.*s'",
                can_match_hidden(text) ? "compared only ids in" : "skipped", (int)queue.size,
                (const char *)queue.data);
}

/* ---- Scanning ---- */

/* Returns true if the scan needs QUERY_FIND. QUERY_SEARCH is cheaper, because the leader reads no
 * arguments from its disk. */
static bool needs_find(const struct scan *scan)
{
    return scan->wants_args || filter_text(&scan->filter).size > 0;
}

static bool take_page(struct scan *scan, struct slice body, struct position *position)
{
    struct reader page;
    struct kth_job job;
    reader_init(&page, body);
    uint16_t count = read_u16(&page);
    if (count > scan->page_size) return false;
    for (; count > 0; count--) {
        const struct slice record = read_slice32(&page);
        if (kth_job_decode(record.data, record.size, &job) != KTH_OK) return false;
        if (matches(scan, &job)) scan->take(scan->context, &job, record);
    }
    if (needs_find(scan)) (void)read_u32(&page); /* Skips the number of matches. */
    return position_read(position, &page);
}

/* Initializes @call with the query for @limit jobs of @queue. */
static void query_init(const struct scan *scan, struct slice queue, struct slice cursor,
                       uint32_t limit, struct call *call)
{
    struct query_find query = {.search = scan->filter.by};
    query.search.queue = queue;
    query.search.state = scan->state;
    query.search.text = query_text(scan);
    if (scan->is_hidden) query.search.deep = false;
    query.search.limit = limit;
    query.search.cursor = cursor;
    client_query(scan->client, call);
    if (needs_find(scan)) {
        command_encode_query_find(&call->command, &query);
    } else {
        command_encode_search(&call->command, QUERY_SEARCH, &query.search);
    }
}

static enum kth_status scan_page(struct scan *scan, struct slice queue, struct position *position)
{
    struct call call;
    query_init(scan, queue, slice_of(position->cursor, position->size), scan->page_size, &call);
    enum kth_status status = client_request(scan->client, &call);
    if (position->size == 0 && !scan->is_hidden) lookahead_count(&scan->lookahead, &call);
    if (status == KTH_OK && !take_page(scan, call.body, position)) {
        status = client_fail_format(scan->client, "a search");
    }
    call_release(&call);
    return status;
}

/* Replaces the first page of @queue after the cluster has refused to search it for a text. */
static enum kth_status scan_hidden(struct scan *scan, struct slice queue, struct position *position)
{
    enum kth_status status = KTH_ERR_REFUSED;
    scan->is_hidden = true;
    if (can_match_hidden(scan->filter.by.text)) {
        status = scan_page(scan, queue, position);
    } else if (scan->filter.by.queue.size == 0) {
        status = check_inspects_any(scan->client);
    }
    if (status == KTH_OK) warn_of_hidden(scan, queue);
    return status;
}

static enum kth_status scan_queue(struct scan *scan, struct slice queue)
{
    struct position position = {.size = 0};
    enum kth_status status;
    scan->is_hidden = false;
    do {
        status = scan_page(scan, queue, &position);
        if (status == KTH_ERR_REFUSED && position.size == 0 && query_text(scan).size > 0) {
            status = scan_hidden(scan, queue, &position);
        }
        bool has_existed = scan->pages++ > 0 || scan->filter.by.queue.size == 0;
        if (status == KTH_ERR_NOT_FOUND && has_existed) return KTH_OK;
        if (status == KTH_OK && scan->end_page != NULL) status = scan->end_page(scan->context);
        if (scan->pages % PAGES_PER_NOTICE == 0 && shows_progress(scan)) {
            (void)fprintf(stderr, "\r\033[Ksearching the %s jobs (page %" PRIu64 ")",
                          kth_job_state_text(scan->state), scan->pages);
        }
    } while (status == KTH_OK && position.size > 0);
    return status;
}

/* Probes the next queues of @page, if probes are due. Fails only if the cluster does not respond. */
static enum kth_status look_ahead(struct scan *scan, struct queue_page page)
{
    uint32_t width = lookahead_open(&scan->lookahead);
    struct call *probes = width > 0 ? calloc(width, sizeof *probes) : NULL;
    if (probes == NULL) return KTH_OK;
    uint32_t indexes[LOOKAHEAD_QUEUES_MAX];
    size_t count = 0;
    struct queue_row queue;
    scan->is_hidden = false;
    for (uint32_t i = 0; i < width && queue_page_next(&page, &queue); i++) {
        if (queue.counts[scan->state] > LOOKAHEAD_JOBS_MAX) continue;
        query_init(scan, queue.name, slice_of(NULL, 0), 1, &probes[count]);
        indexes[count++] = i;
    }
    client_run_all(scan->client, probes, count, client_deadline_ms(scan->client, 0));
    enum kth_status status = KTH_OK;
    for (size_t i = 0; i < count; i++) {
        lookahead_record(&scan->lookahead, indexes[i], &probes[i]);
        if (probes[i].status == KTH_ERR_TIMEOUT || probes[i].status == KTH_ERR_UNAVAILABLE) {
            status = client_fail(scan->client, probes[i].status, "%s", probes[i].message);
        }
        call_release(&probes[i]);
    }
    free(probes);
    return status;
}

static enum kth_status scan_queues(void *context, struct queue_page *page)
{
    struct scan *scan = context;
    struct queue_row queue;
    enum kth_status status;
    lookahead_close(&scan->lookahead);
    while ((status = look_ahead(scan, *page)) == KTH_OK && queue_page_next(page, &queue)) {
        if (!lookahead_skips(&scan->lookahead)) status = scan_queue(scan, queue.name);
        if (status != KTH_OK) break;
    }
    return status;
}

enum kth_status scan_state(struct scan *scan, uint8_t state)
{
    const struct slice queue = scan->filter.by.queue;
    if ((scan->filter.states >> state & 1) == 0) return KTH_OK;
    scan->state = state;
    enum kth_status status = queue.size > 0
                                 ? scan_queue(scan, queue)
                                 : queue_walk_pages(scan->client, state, scan_queues, scan);
    if (shows_progress(scan)) (void)fputs("\r\033[K", stderr);
    return status;
}

enum kth_status scan_all(struct scan *scan)
{
    enum kth_status status = KTH_OK;
    for (uint8_t state = 1; state < KTH_JOB_STATE_COUNT && status == KTH_OK; state++) {
        status = scan_state(scan, state);
    }
    return status;
}
