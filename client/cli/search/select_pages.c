#include "client/cli/search/select_pages.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "client/cli/search/filter.h"

#define PAGES_PER_NOTICE 50u
#define CLEAR_LINE       "\r\033[K"

static bool has_notice(const struct select_pages *pages)
{
    return pages->shows_progress && pages->count >= PAGES_PER_NOTICE && isatty(STDERR_FILENO) == 1;
}

static void warn_of_hidden(struct select_pages *pages)
{
    const struct slice queue = pages->page.hidden_queue;
    if (queue.size == 0 || pages->has_warned) return;
    pages->has_warned = true;
    if (has_notice(pages)) (void)fputs(CLEAR_LINE, stderr);
    filter_warn_of_hidden(&(struct filter){.by = pages->query.where.by}, queue);
}

bool select_pages_next(struct select_pages *pages)
{
    const bool is_first = pages->count == 0;
    struct call next;
    if (pages->status != KTH_OK || (!is_first && pages->page.cursor.size == 0)) return false;
    pages->query.cursor = pages->page.cursor;
    client_query(pages->client, &next);
    command_encode_query_select(&next.command, &pages->query);
    if (!is_first) call_release(&pages->call); /* The previous page has owned the cursor. */
    pages->call = next;
    pages->count++;
    pages->page = (struct select_result){};
    enum kth_status status = client_request(pages->client, &pages->call);
    if (status == KTH_ERR_NOT_FOUND && !is_first) return false; /* The queue was deleted. */
    if (status == KTH_OK && select_result_decode(pages->call.body, &pages->page) != KTH_OK) {
        status = client_fail_format(pages->client, "a search");
    }
    pages->status = status;
    if (status != KTH_OK) return false;
    reader_init(&pages->rows, pages->page.rows);
    warn_of_hidden(pages);
    if (pages->count % PAGES_PER_NOTICE == 0 && has_notice(pages)) {
        (void)fprintf(stderr, CLEAR_LINE "searching the jobs (page %" PRIu64 ")", pages->count);
    }
    return true;
}

bool select_pages_job(struct select_pages *pages, struct kth_job *job_out, struct slice *record_out)
{
    struct selected_job row;
    if (pages->status != KTH_OK || reader_left(&pages->rows) == 0) return false;
    if (!selected_job_next(&pages->rows, &row) ||
        kth_job_decode(row.record.data, row.record.size, job_out) != KTH_OK) {
        pages->status = client_fail_format(pages->client, "a search");
        return false;
    }
    *record_out = row.record;
    return true;
}

enum kth_status select_pages_end(struct select_pages *pages)
{
    if (has_notice(pages)) (void)fputs(CLEAR_LINE, stderr);
    if (pages->count > 0) call_release(&pages->call);
    return pages->status;
}
