/* usage_queries.h - The query for the cluster's limits and what fills them. Included by command.h.
 *
 * QUERY_USAGE has no body. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_USAGE_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_USAGE_QUERIES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/base/usage.h"

struct usage_result {
    struct usage_report report;
    uint64_t open_batches;
    uint64_t oldest_open_ms; /* When the oldest open batch was opened, or 0. */
};
#define FIELDS_usage_result(F)                                                        \
    F(limits, report), F(flag, report.counts_evictions), F(u64, report.evicted.jobs), \
        F(u64, report.evicted.pinned_jobs), F(u64, report.evicted.batches),           \
        F(u64, report.evicted.finished_ms), F(u64, open_batches), F(u64, oldest_open_ms)

void usage_result_encode(struct buffer *to, const struct usage_result *it);
enum kth_status usage_result_decode(struct slice body, struct usage_result *result_out);

#endif
