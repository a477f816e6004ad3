/* history.h - In-memory time series of the last two days, for the whole cluster and for the busiest
 * queues and tasks. The code calls a task name a "worker", as the API does.
 *
 * The history counts job state transitions as the state machine applies them. It takes the time
 * from the log entries, so all nodes have about the same data. The number of waiting jobs is
 * sampled periodically. The history is not saved, so after a restart it covers only the log entries
 * that the node replayed. It uses at most 18 MiB, plus the task table. Loop thread only. */
#ifndef KTH_NODE_HISTORY_HISTORY_H
#define KTH_NODE_HISTORY_HISTORY_H

#include "node/history/task_table.h"
#include "node/history/top_names.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"

#define HISTORY_QUEUES  47u
#define HISTORY_WORKERS 48u
#define HISTORY_WAITING 20u /* How many queues to keep in the ranking by longest wait. */
#define HISTORY_RECENT  30u /* The recent totals cover this many 10-second steps (5 minutes). */

struct history_queue { /* A queue with waiting jobs. */
    uint64_t since_ms;
    uint64_t available;
    uint16_t size;
    uint8_t name[KTH_QUEUE_NAME_MAX];
};

struct history_top {
    uint32_t count; /* Number of queues in `at`, which is sorted with the longest wait first. */
    struct history_queue at[HISTORY_WAITING];
};

struct history_pending { /* Equal transitions in a row that are not counted yet. */
    uint32_t times;
    struct fsm_transition move; /* Its names point to the arrays below. */
    uint8_t queue[KTH_WORKER_NAME_MAX];
    uint8_t worker[KTH_WORKER_NAME_MAX];
    uint8_t label[KTH_WORKER_NAME_MAX];
};

struct history {
    struct series all;
    struct top_names queues;
    struct top_names workers;
    struct history_top top;  /* Result of the last complete scan. */
    struct history_top next; /* Result of the scan in progress. */
    struct task_table tasks;
    /* Whether the node has caught up. Until then, transitions are not added to the totals, because
     * Prometheus would see a replayed log as a burst of new work. */
    bool is_current;
    uint64_t decayed_ms;
    struct series seen; /* Scratch space for the sum of the queues that a caller may see. */
    struct history_pending pending;
};

/* Returns an empty history, or NULL if the allocation fails. */
struct history *history_new(void);
void history_free(struct history *history);

/* Counts a job state transition. */
void history_record(struct history *history, const struct fsm_transition *move);

/* Like history_record(), but counts equal transitions in a row together, as a bulk request causes
 * them. Call this function with NULL at the end of each log entry, before any other use of @history. */
void history_observe(struct history *history, const struct fsm_transition *move);

/* Records that the node has skipped transitions, because it received a snapshot. */
void history_record_gap(struct history *history);

/* These functions record one scan of the queues. Call history_scan_begin(), then
 * history_scan_queue() for each queue, then history_scan_end(). */
void history_scan_begin(struct history *history, uint64_t wall_ms,
                        const struct stats_result *stats);
void history_scan_queue(struct history *history, uint64_t wall_ms, const struct queue_row *row);
void history_scan_end(struct history *history, uint64_t wall_ms);

/* Appends the result body for @query, whose type is @type. The body has no samples if the requested
 * queue or task is not tracked.
 *
 * @visible decides which queues the caller may see, and NULL allows all queues. If some queues are
 * hidden, the cluster-wide history sums only the visible queues that are tracked, and lists no
 * tasks. */
void history_put(struct history *history, uint16_t type, const struct query_history *query,
                 const struct fsm_visibility *visible, uint64_t wall_ms, struct buffer *to);

#endif
