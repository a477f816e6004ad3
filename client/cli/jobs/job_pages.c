#include "client/cli/jobs/job_pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "client/lib/calls/job_details.h"
#include "raft_fsm/command/queries/operate.h"

#define PAGE_JOBS 20000u /* The most jobs that a page scans. See kth_find(). */

/* On a terminal, shows that @pages pages have been scanned and @count jobs have matched. */
static void print_progress(uint64_t pages, size_t count)
{
    if (isatty(STDERR_FILENO) != 1) return;
    (void)fprintf(stderr, "\r\033[Kscanned up to %llu jobs, found %zu",
                  (unsigned long long)pages * PAGE_JOBS, count);
    (void)fflush(stderr);
}

static void clear_progress(uint64_t pages)
{
    if (pages > 1 && isatty(STDERR_FILENO) == 1) (void)fputs("\r\033[K", stderr);
}

/* Appends a page to @found. An empty page is needed only for its cursor, so it is freed when the
 * next page arrives. */
static void append_page(struct job_pages *found, struct kth_job_list *list)
{
    if (found->list_count > 0 && found->lists[found->list_count - 1]->count == 0) {
        kth_job_list_free(found->lists[--found->list_count]);
    }
    found->lists[found->list_count++] = list;
    for (size_t i = 0; i < list->count; i++) {
        found->jobs[found->count++] = &list->jobs[i];
    }
    found->cursor = list->cursor;
}

enum kth_status job_pages_fetch(const struct cli *cli, job_pages_fn *page, const void *filter,
                                uint32_t limit, struct job_pages *found_inout)
{
    struct job_pages found = {.cursor = found_inout->cursor};
    enum kth_status status = KTH_OK;
    uint64_t pages = 0;
    found.jobs = output_check_alloc(calloc(limit, sizeof(*found.jobs)));
    found.lists = output_check_alloc(calloc((size_t)limit + 1, sizeof(struct kth_job_list *)));
    do {
        struct kth_job_list *list = NULL;
        uint32_t left = limit - (uint32_t)found.count;
        if (pages > 0) print_progress(pages, found.count);
        status = page(cli->client, filter, left, found.cursor, &list);
        if (status == KTH_OK) append_page(&found, list);
        pages++;
    } while (status == KTH_OK && found.cursor != NULL && found.count < limit);
    clear_progress(pages);
    if (status == KTH_OK) {
        *found_inout = found;
    } else {
        job_pages_free(&found);
    }
    return status;
}

void job_pages_free(struct job_pages *found)
{
    for (size_t i = 0; i < found->list_count; i++) {
        kth_job_list_free(found->lists[i]);
    }
    free(found->lists);
    free(found->jobs);
}

struct job_rows {
    struct table table;
    const struct job_pages *found;
    job_cells_fn *add_cells;
    size_t count;
};

/* Appends the rows up to that of @full, or all remaining rows if @full is NULL. The arguments of
 * the other jobs are hidden or could not be fetched. */
static void rows_add(struct job_rows *rows, const struct kth_job *full)
{
    while (rows->count < rows->found->count) {
        const struct kth_job *job = rows->found->jobs[rows->count++];
        rows->add_cells(&rows->table, job);
        if (full != NULL && kth_id_equal(&job->id, &full->id)) {
            table_args(&rows->table, full);
            return;
        }
        table_cell(&rows->table, "%s", job_is_hidden(job) ? "Hidden" : "?");
    }
}

static enum kth_status on_details(void *rows, const struct job_export *export)
{
    rows_add(rows, &export->job);
    return KTH_OK;
}

void job_pages_print(const struct cli *cli, const struct job_pages *found, const char *headings,
                     job_cells_fn *add_cells)
{
    struct job_rows rows = {.found = found, .add_cells = add_cells};
    table_init(&rows.table, headings);
    if (output_columns() != 0 && found->count > 0) {
        struct kth_id *ids = output_check_alloc(calloc(found->count, sizeof(*ids)));
        size_t count = 0;
        for (size_t i = 0; i < found->count; i++) {
            if (!job_is_hidden(found->jobs[i])) ids[count++] = found->jobs[i]->id;
        }
        if (job_details_get(cli->client, ids, count, on_details, &rows) != KTH_OK) {
            cli_message("warning: cannot show all arguments: %s", kth_client_error(cli->client));
        }
        free(ids);
    }
    rows_add(&rows, NULL);
    table_print(&rows.table);
}
