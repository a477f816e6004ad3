#include "client/cli/search/scan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/core/client.h"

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
        if (filter_may_match(&scan->filter, &job)) scan->take(scan->context, &job, record);
    }
    if (needs_find(scan)) (void)read_u32(&page); /* Skips the number of matches. */
    return position_read(position, &page);
}

static enum kth_status scan_page(struct scan *scan, struct slice queue, uint8_t state,
                                 struct position *position)
{
    struct call call;
    struct query_find query = {.search = scan->filter.by};
    query.search.queue = queue;
    query.search.state = state;
    query.search.text = filter_text(&scan->filter);
    query.search.limit = scan->page_size;
    query.search.cursor = slice_of(position->cursor, position->size);
    client_query(scan->client, &call);
    if (needs_find(scan)) {
        command_encode_query_find(&call.command, &query);
    } else {
        command_encode_search(&call.command, QUERY_SEARCH, &query.search);
    }
    if (query.search.matches_label) command_match_labels(&call.command);
    enum kth_status status = client_request(scan->client, &call);
    if (status == KTH_OK && !take_page(scan, call.body, position)) {
        status = client_fail_format(scan->client, "a search");
    }
    call_release(&call);
    return status;
}

static enum kth_status scan_queue(struct scan *scan, struct slice queue, uint8_t state)
{
    struct position position = {.size = 0};
    enum kth_status status;
    do {
        status = scan_page(scan, queue, state, &position);
        bool has_existed = scan->pages++ > 0 || scan->filter.by.queue.size == 0;
        if (status == KTH_ERR_NOT_FOUND && has_existed) return KTH_OK;
        if (status == KTH_OK && scan->end_page != NULL) status = scan->end_page(scan->context);
        if (scan->pages % PAGES_PER_NOTICE == 0 && shows_progress(scan)) {
            (void)fprintf(stderr, "\r\033[Ksearching the %s jobs (page %" PRIu64 ")",
                          kth_job_state_text(state), scan->pages);
        }
    } while (status == KTH_OK && position.size > 0);
    return status;
}

/* Scans the queues of the page at @position. */
static enum kth_status scan_queues(struct scan *scan, uint8_t state, struct position *position)
{
    const struct query_page query = {.limit = KTH_PAGE_MAX,
                                     .cursor = slice_of(position->cursor, position->size)};
    struct call call;
    struct reader page;
    struct queue_row row;
    client_query(scan->client, &call);
    if (filter_text(&scan->filter).size > 0) call.accepts_hidden = false;
    command_encode_inspectable_queues(&call.command, &query);
    enum kth_status status = client_request(scan->client, &call);
    reader_init(&page, call.body);
    uint16_t left = read_u16(&page);
    for (; status == KTH_OK && left > 0 && queue_row_next(&page, &row); left--) {
        if (row.counts[state] > 0) status = scan_queue(scan, row.name, state);
    }
    if (status == KTH_OK && (left > 0 || !position_read(position, &page))) {
        status = client_fail_format(scan->client, "a list of queues");
    }
    call_release(&call);
    return status;
}

enum kth_status scan_state(struct scan *scan, uint8_t state)
{
    const struct slice queue = scan->filter.by.queue;
    struct position position = {.size = 0};
    enum kth_status status;
    if ((scan->filter.states >> state & 1) == 0) return KTH_OK;
    do {
        status =
            queue.size > 0 ? scan_queue(scan, queue, state) : scan_queues(scan, state, &position);
    } while (status == KTH_OK && position.size > 0);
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
