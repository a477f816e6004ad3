/* job_pages.h - Collects the jobs that match a filter across several pages.
 *
 * The cluster scans a bounded number of jobs per page, so a page can be empty even though later
 * pages have matches. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_PAGES_H
#define KTH_CLIENT_CLI_JOBS_JOB_PAGES_H

#include "client/cli/table.h"
#include "raft_fsm/base/limits.h"

struct job_pages {
    size_t count;
    const struct kth_job **jobs;
    const char *cursor;          /* NULL if there are no more jobs. */
    struct kth_job_list **lists; /* The pages, which own the jobs and the cursor. */
    size_t list_count;
};

/* Fetches one page, like kth_find() and kth_dead_list(). */
typedef enum kth_status job_pages_fn(struct kth_client *client, const void *filter, uint32_t limit,
                                     const char *cursor, struct kth_job_list **list_out);

/* Fetches pages from found_inout->cursor (NULL for the start) until it has @limit jobs or reaches
 * the end. Shows the progress on a terminal. After KTH_OK, the caller must call
 * job_pages_free(). */
enum kth_status job_pages_fetch(const struct cli *cli, job_pages_fn *page, const void *filter,
                                uint32_t limit, struct job_pages *found_inout);
void job_pages_free(struct job_pages *found);

/* The rows of a table whose arguments must be fetched, in ascending order. */
struct missing_args {
    size_t count;
    size_t rows[KTH_PAGE_MAX];
    struct kth_id ids[KTH_PAGE_MAX];
};

/* Adds the @job in @row, unless its contents are hidden or the output is not a terminal. */
void missing_args_add(struct missing_args *missing, size_t row, const struct kth_job *job);

/* Fetches the arguments into @column of @table. A job that cannot be fetched keeps its cell. */
void missing_args_fetch(const struct missing_args *missing, struct kth_client *client,
                        struct table *table, size_t column);

/* Prints a table of the jobs. @add_cells appends all cells of a row except the last, which has the
 * job's arguments. Lists omit the arguments, so they are fetched, but only for a terminal. */
typedef void job_cells_fn(struct table *table, const struct kth_job *job);
void job_pages_print(const struct cli *cli, const struct job_pages *found, const char *headings,
                     job_cells_fn *add_cells);

#endif
