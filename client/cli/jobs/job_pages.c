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

void missing_args_add(struct missing_args *missing, size_t row, const struct kth_job *job)
{
    if (output_columns() == 0 || job_is_hidden(job) || missing->count == KTH_PAGE_MAX) return;
    missing->rows[missing->count] = row;
    missing->ids[missing->count++] = job->id;
}

struct args_fetch {
    const struct missing_args *missing;
    struct table *table;
    size_t column;
    size_t next;
};

static enum kth_status on_details(void *context, const struct job_export *export)
{
    struct args_fetch *fetch = context;
    while (fetch->next < fetch->missing->count) {
        size_t at = fetch->next++;
        if (!kth_id_equal(&fetch->missing->ids[at], &export->job.id)) continue; /* Deleted. */
        table_replace_args(fetch->table, fetch->missing->rows[at], fetch->column, &export->job);
        break;
    }
    return KTH_OK;
}

void missing_args_fetch(const struct missing_args *missing, struct kth_client *client,
                        struct table *table, size_t column)
{
    struct args_fetch fetch = {.missing = missing, .table = table, .column = column};
    if (job_details_get(client, missing->ids, missing->count, on_details, &fetch) != KTH_OK) {
        cli_message("warning: cannot show all arguments: %s", kth_client_error(client));
    }
}

void job_pages_print(const struct cli *cli, const struct job_pages *found, const char *headings,
                     job_cells_fn *add_cells)
{
    struct table table;
    static struct missing_args missing; /* Too large for the stack. */
    table_init(&table, headings);
    for (size_t i = 0; i < found->count; i++) {
        add_cells(&table, found->jobs[i]);
        table_cell(&table, "%s", job_is_hidden(found->jobs[i]) ? "Hidden" : "?");
        missing_args_add(&missing, i, found->jobs[i]);
    }
    missing_args_fetch(&missing, cli->client, &table, table.columns - 1);
    table_print(&table);
}
