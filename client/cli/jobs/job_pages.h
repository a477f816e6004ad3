/* job_pages.h - jobs that match a filter, from as many pages as it takes: the cluster looks at a bounded number of jobs for
 * each, and one among many may lie far behind. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_PAGES_H
#define KTH_CLIENT_CLI_JOBS_JOB_PAGES_H

#include "client/cli/tool.h"

struct job_pages {
    size_t count;
    const struct kth_job **jobs;
    const char *cursor;          /* NULL: there are no more */
    struct kth_job_list **lists; /* hold all that */
    size_t list_count;
};

/* Asks for a page, as kth_find() and kth_dead_list() do. */
typedef enum kth_status job_pages_fn(struct kth_client *client, const void *filter, uint32_t limit,
                                     const char *cursor, struct kth_job_list **list_out);

/* Goes on from found_inout->cursor (NULL: the beginning) until @limit jobs are found or the end is reached; on a terminal
 * it says how far it is. job_pages_free() is needed only after KTH_OK. */
enum kth_status job_pages_fetch(const struct tool *tool, job_pages_fn *page, const void *filter,
                                uint32_t limit, struct job_pages *found_inout);
void job_pages_free(struct job_pages *found);

#endif
