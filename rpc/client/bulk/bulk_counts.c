#include "rpc/client/bulk/bulk_counts.h"

void bulk_counts_add_report(struct bulk_counts *counts, uint32_t jobs,
                            const struct retry_report *report)
{
    counts->done += (uint64_t)jobs - report->stopped - report->expired;
    counts->stopped += report->stopped;
    counts->expired += report->expired;
    counts->resumed += report->resumed;
}
