/* bulk_scan.h - Decides when an action by filter handles each job.
 *
 * The scan skips the jobs that belong to another pass (bulk_passes.h), and sorts a cancel's cleanups.
 * A retry overrides nothing. It must reach a dependency before its dependents, which would otherwise
 * stop again, and the job that blocked an ordered group before the rest of the group. It therefore
 * defers some jobs, and then scans the matches again.
 * For each page of matches, the caller:
 *
 * 1. Passes the jobs to bulk_scan_add(). If they land in the window, the caller adds further pages,
 *    and then moves the jobs to the plan as dependent_window.h describes.
 * 2. Fetches each bulk_scan_next_lookup(), and calls bulk_scan_defer() if the filter may match it.
 * 3. Sorts the plan, sends its jobs, and calls bulk_scan_progress() if a retry succeeds.
 *
 * After the last pass, bulk_scan_next() decides whether another scan follows. */
#ifndef KTH_RPC_CLIENT_BULK_BULK_SCAN_H
#define KTH_RPC_CLIENT_BULK_BULK_SCAN_H

#include "rpc/client/bulk/bulk_passes.h"
#include "rpc/client/bulk/dependent_window.h"

struct bulk_scan {
    uint8_t flags; /* Opaque. The flags suffice to resume the scan. */
    bool is_retry;
    size_t next_lookup;
    struct dependent_window window;
    struct action_plan plan; /* The jobs of the current page. */
};

/* Starts the first scan in the zeroed @scan. Returns false if memory runs out. */
bool bulk_scan_init(struct bulk_scan *scan, bool is_retry);
void bulk_scan_release(struct bulk_scan *scan);

/* Continues with the untrusted @flags of an earlier run. */
void bulk_scan_resume(struct bulk_scan *scan, uint8_t flags);

/* Adds @job to the plan, which must not be full, or to the window. Skips a job that belongs to
 * another @pass, or that an earlier scan has handled. Returns false if memory runs out. */
bool bulk_scan_add(struct bulk_scan *scan, const struct bulk_pass *pass, const struct kth_job *job);

/* Returns the next dependency that is not in the plan, or NULL. */
const struct planned_dependency *bulk_scan_next_lookup(struct bulk_scan *scan);

/* Leaves the plan's row @dependent to the next scan, because its dependency has yet to be retried. */
void bulk_scan_defer(struct bulk_scan *scan, size_t dependent);

/* Returns the flags of a retry by filter, which require `reports`. */
uint8_t bulk_retry_flags(const struct planned_job *job);

/* Records that a job was retried. */
void bulk_scan_progress(struct bulk_scan *scan);

/* Empties the plan. */
void bulk_scan_end_page(struct bulk_scan *scan);

/* Bypasses the window for the rest of the current scan. */
void bulk_scan_stop_merging(struct bulk_scan *scan);

/* Starts another scan and returns true if the finished scan has deferred a job. */
bool bulk_scan_next(struct bulk_scan *scan);

#endif
