/* claimers.h - Records which sessions claim from which queues, so that operators can find a queue
 * that has no worker. The table also recognizes delayed copies of claims that have ended.
 *
 * The table has one row for each pair of session and queue. It exists only in the leader's memory,
 * and a new leader starts with an empty table. Times are monotonic milliseconds. Use only on the
 * event-loop thread. */
#ifndef KTH_NODE_REPLICA_BLOCKING_CLAIMERS_H
#define KTH_NODE_REPLICA_BLOCKING_CLAIMERS_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/fsm.h"

#define CLAIMERS_MAX 65536u /* Maximum number of rows. A row takes 200 bytes. */

/* Every idle worker sends a claim at least this often. A new leader's table is therefore complete
 * after this long. */
#define CLAIMERS_WARMUP_MS 5000u

/* A client that sends more stale claims than this without a new number reuses its numbers on purpose. */
#define CLAIMERS_STALE_MAX 16u

struct claimer;

struct claimers {
    struct claimer *rows;
    uint32_t count;
    uint32_t capacity;
    uint32_t sweep_at;    /* The next row to check for eviction. */
    uint64_t complete_ms; /* Until this time, the table may lack recent claims. */
    struct hash_index index;
};

void claimers_init(struct claimers *claimers);
void claimers_release(struct claimers *claimers);

/* Empties the table. Call when this node becomes the leader. */
void claimers_reset(struct claimers *claimers, uint64_t now_ms);

/* Records that @claim is active from @now_ms until its deadline. Ignores an unknown session. If the
 * table is full or memory is short, skips the new rows and reports the table as incomplete.
 *
 * Returns false if the claim is stale, so that no client would receive its jobs. A claim is stale if a
 * claim with at least its number has ended empty, and a claim with a higher number has arrived. */
bool claimers_record(struct claimers *claimers, const struct fsm *fsm,
                     const struct command_claim *claim, uint64_t now_ms);

/* Records that @claim got an empty response. */
void claimers_end_empty(struct claimers *claimers, const struct fsm *fsm,
                        const struct command_claim *claim);

/* Records that @claim stopped waiting at @now_ms, which may be before its deadline. */
void claimers_end_wait(struct claimers *claimers, const struct command_claim *claim,
                       uint64_t now_ms);

/* Returns the row at @index, which must be less than claimers->count. */
struct fsm_claim claimers_at(const struct claimers *claimers, uint32_t index, uint64_t now_ms);

/* Writes the complete result of a QUERY_CLAIMERS to @result. Returns the number of rows examined.
 * If rows are evicted between two pages, a row may be skipped. */
uint32_t claimers_respond(const struct claimers *claimers, const struct fsm *fsm,
                          const struct query_page *page, uint64_t now_ms, struct buffer *result);

#endif
