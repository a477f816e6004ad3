/* bulk_counts.h - Adds up the outcomes of an action on many jobs. */
#ifndef KTH_RPC_CLIENT_BULK_BULK_COUNTS_H
#define KTH_RPC_CLIENT_BULK_BULK_COUNTS_H

#include "raft_fsm/command/result.h"

/* Each handled job is in one of the first four counts. */
struct bulk_counts {
    uint64_t done;
    uint64_t given_up; /* Stopped jobs that will no longer resume. */
    uint64_t stopped;  /* For the last three counts, see struct retry_report. */
    uint64_t expired;
    uint64_t resumed;
};

/* Counts the @jobs that a successful command has handled. */
void bulk_counts_add_report(struct bulk_counts *counts, uint32_t jobs,
                            const struct retry_report *report);

static inline uint64_t bulk_counts_handled(const struct bulk_counts *counts)
{
    return counts->done + counts->given_up + counts->stopped + counts->expired;
}

#endif
