/* select_pages.h - Iterates over the pages of a QUERY_SELECT, and over the jobs of each page.
 *
 * Only one page is in memory. The pages are not a snapshot, so a job that changes meanwhile can be missed
 * or visited twice. */
#ifndef KTH_CLIENT_CLI_SEARCH_SELECT_PAGES_H
#define KTH_CLIENT_CLI_SEARCH_SELECT_PAGES_H

#include "client/lib/core/client.h"
#include "raft_fsm/command/queries/select_queries.h"

/* Set the first three members, and zero the others. */
struct select_pages {
    struct kth_client *client;
    struct query_select query; /* The limit and the time range may change between pages. */
    bool shows_progress;       /* A slow scan prints its page number on a terminal. */
    enum kth_status status;    /* The caller may set an error, which ends the iteration. */
    uint64_t count;            /* The pages so far. */
    struct select_result page;
    struct reader rows;
    struct call call;
    bool has_warned;
};

/* Fetches the next page. Returns false after the last page or an error. Prints one warning if the user
 * may not search the contents of some queue for the text. */
bool select_pages_next(struct select_pages *pages);

/* Reads the page's next job and its record, which are valid until the next page. Returns false at the
 * end of the page. */
bool select_pages_job(struct select_pages *pages, struct kth_job *job_out,
                      struct slice *record_out);

/* Frees the last page, and returns the status. After a failure, the client has the error message. */
enum kth_status select_pages_end(struct select_pages *pages);

#endif
