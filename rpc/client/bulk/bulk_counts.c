#include "rpc/client/bulk/bulk_counts.h"

void bulk_counts_add(struct bulk_counts *counts, const struct bulk_passes *passes,
                     const struct call *call)
{
    struct moved_result moved;
    struct retry_report report = {};
    if (bulk_passes_sweeping(passes) == SWEEP_STOPPED) {
        counts->given_up++;
        return;
    }
    if (passes->verb == BULK_RETRY) (void)moved_report_decode(call->body, &moved, &report);
    bulk_counts_add_report(counts, 1, &report);
}

void bulk_counts_add_report(struct bulk_counts *counts, uint32_t jobs,
                            const struct retry_report *report)
{
    counts->done += (uint64_t)jobs - report->stopped - report->expired;
    counts->stopped += report->stopped;
    counts->expired += report->expired;
    counts->resumed += report->resumed;
}
