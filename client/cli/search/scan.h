/* scan.h - Visits the jobs that match a filter, in every queue that the user may inspect or
 * operate. Without `inspect`, a text matches only ids, and the scan prints a warning.
 *
 * A scan holds one page of queues and one page of jobs, so its memory does not depend on the number
 * of jobs. It is not a snapshot, so a job that changes meanwhile can be missed or visited twice. */
#ifndef KTH_CLIENT_CLI_SEARCH_SCAN_H
#define KTH_CLIENT_CLI_SEARCH_SCAN_H

#include "client/cli/search/filter.h"
#include "rpc/client/bulk/lookahead.h"

struct scan {
    struct kth_client *client;
    struct filter filter; /* The callbacks may narrow its time range. */
    uint32_t page_size;   /* 1 to KTH_PAGE_MAX. */
    bool wants_args;      /* The jobs include the start of their arguments. */
    void *context;
    /* Receives each match, and its encoded @record. Both are valid only during the call. */
    void (*take)(void *context, const struct kth_job *job, struct slice record);
    /* Runs after each page, and stops the scan by returning an error. If it is NULL, a slow scan
     * shows its progress on a terminal instead. */
    enum kth_status (*end_page)(void *context);
    /* Set by the scan. */
    uint64_t pages;
    uint8_t state;
    bool is_hidden; /* The cluster does not search the current queue for a text. */
    bool has_warned;
    struct lookahead lookahead;
};

/* Visits the matches in @state, unless the filter excludes that state. On failure, returns the status
 * and sets the client's error message. */
enum kth_status scan_state(struct scan *scan, uint8_t state);

/* Calls scan_state() for all states, in the order in which jobs usually pass through them. */
enum kth_status scan_all(struct scan *scan);

#endif
