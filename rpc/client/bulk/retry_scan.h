/* retry_scan.h - Decides when a retry by filter handles each job.
 *
 * A retry must reach a dependency before its dependents, and the job that blocked an ordered group
 * before the rest of the group. It therefore defers some jobs, and then scans the matches again.
 * For each page of matches, the caller:
 *
 * 1. Passes the jobs to retry_scan_add(). If they land in the window, the caller adds further pages,
 *    and then moves the jobs to the plan as retry_window.h describes.
 * 2. Fetches each retry_scan_next_lookup(), and passes the job to retry_scan_found().
 * 3. Sorts the plan, sends its jobs, and calls retry_scan_progress() if a retry succeeds.
 *
 * After the last page, retry_scan_next() decides whether another scan follows. Without
 * retry_scan_start(), there is one scan that defers nothing, which also suits the other actions. */
#ifndef KTH_RPC_CLIENT_BULK_RETRY_SCAN_H
#define KTH_RPC_CLIENT_BULK_RETRY_SCAN_H

#include "rpc/client/bulk/retry_window.h"

struct retry_scan {
    uint8_t flags;      /* Opaque. The flags and the cutoff time suffice to resume a scan. */
    uint64_t cutoff_ms; /* The caller skips the jobs that have changed after this cluster time. */
    size_t next_lookup;
    struct retry_window window;
    struct action_plan plan; /* The jobs of the current page. */
};

/* Initializes the zeroed @scan. Returns false if memory runs out. */
bool retry_scan_init(struct retry_scan *scan, bool is_retry);
void retry_scan_release(struct retry_scan *scan);

/* Starts the first scan of a retry. */
void retry_scan_start(struct retry_scan *scan);

/* Adds @job to the plan, which must not be full, or to the window. Skips a job that an earlier scan
 * has handled. Returns false if memory runs out. */
bool retry_scan_add(struct retry_scan *scan, const struct kth_job *job);

/* Returns the next dependency that is not in the plan, or NULL. */
const struct planned_dependency *retry_scan_next_lookup(struct retry_scan *scan);

/* Records the @dependency of the plan's row @dependent. @is_selected means that the retry's filter
 * may match the dependency. */
void retry_scan_found(struct retry_scan *scan, size_t dependent, const struct kth_job *dependency,
                      bool is_selected);

/* Records that a job was retried. */
void retry_scan_progress(struct retry_scan *scan);

/* Empties the plan. */
void retry_scan_end_page(struct retry_scan *scan);

/* Bypasses the window for the rest of the current scan. */
void retry_scan_stop_merging(struct retry_scan *scan);

/* Starts another scan and returns true if the finished scan has deferred a job. */
bool retry_scan_next(struct retry_scan *scan);

#endif
