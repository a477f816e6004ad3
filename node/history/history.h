/* history.h - what a node remembers of the last two days: of the cluster, its busiest queues and workers.
 *
 * It counts the moves of jobs as the state machine makes them, into the step of the replicated clock, so that all nodes have
 * about the same. How many jobs wait is looked up now and then. After a restart a node has what it reads again of its log.
 * At most 18 MiB. Loop thread. */
#ifndef KTH_NODE_HISTORY_HISTORY_H
#define KTH_NODE_HISTORY_HISTORY_H

#include "node/history/top_names.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"

#define HISTORY_QUEUES  47u
#define HISTORY_WORKERS 48u
#define HISTORY_WAITING 20u /* queues whose first job waits longest */
#define HISTORY_RECENT  30u /* steps of which rows tell: 5 min */

struct history_queue { /* one whose first job waits */
    uint64_t since_ms;
    uint64_t available;
    uint16_t size;
    uint8_t name[KTH_QUEUE_NAME_MAX];
};

struct history_top {
    uint32_t count; /* by since_ms */
    struct history_queue at[HISTORY_WAITING];
};

struct history {
    struct series all;
    struct names queues;
    struct names workers;
    struct history_top top;  /* as the last round of looks found it */
    struct history_top next; /* of the round that is under way */
    uint64_t faded_ms;
    struct series seen; /* of the queues that somebody may see, while he is answered */
};

/* NULL: no memory. */
struct history *history_new(void);
void history_free(struct history *history);

/* For fsm_observe(). */
void history_see(struct history *history, const struct fsm_move *move);

/* A round of looks: begin, each queue, end. */
void history_look_begin(struct history *history, uint64_t wall_ms,
                        const struct stats_result *stats);
void history_look_queue(struct history *history, uint64_t wall_ms, const struct queue_row *row);
void history_look_end(struct history *history, uint64_t wall_ms);

/* Appends the body of the answer to @query, which is of @type: without samples if nothing is kept of that queue or worker.
 * Who may not see all queues by @sight (NULL: he may) gets, for all jobs, those of the busiest that he sees, and no workers. */
void history_put(struct history *history, uint16_t type, const struct query_history *query,
                 const struct fsm_visibility *visible, uint64_t wall_ms, struct buffer *to);

#endif
