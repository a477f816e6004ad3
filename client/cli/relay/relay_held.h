/* relay_held.h - The queues whose rows the relay holds back, to avoid head-of-line blocking.
 *
 * When the cluster rejects a row because its queue is full, the relay skips all rows of that queue.
 * The queue's jobs therefore keep their order, and the rows of other queues pass. After a while,
 * the relay releases all queues and reads its source from the start. This module does no I/O.
 *
 * Timed keys can fill their capacity for days. That holds only the queue's *keyed* rows, which have
 * a timed key and no ordered group. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_HELD_H
#define KTH_CLIENT_CLI_RELAY_RELAY_HELD_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"

#define RELAY_HELD_MAX 256u
#define RELAY_HELD_MS  1000u

/* A zeroed struct holds no queue. */
struct relay_held {
    char queues[RELAY_HELD_MAX][KTH_QUEUE_NAME_MAX + 1]; /* Valid queue names. */
    bool only_keyed[RELAY_HELD_MAX];                     /* The queue's other rows pass. */
    size_t count;
    bool has_grown;      /* The current round has added or widened a hold. */
    uint64_t release_ms; /* When to release the queues, or 0 if that time is not set yet. */
};

/* Returns true if a row with these job @options is keyed. */
bool relay_held_is_keyed(struct slice options);

/* The same test in SQL, for a row of the outbox. It can also be NULL, which means false. */
#define RELAY_KEYED_SQL                                      \
    "options->>'unique_until' NOT IN ('start', 'done') AND " \
    "options->>'group_ordered' IS DISTINCT FROM 'true'"

/* Returns the index of @queue in held->queues, or held->count if a row of that queue passes. An
 * empty name means the default queue. */
size_t relay_held_find(const struct relay_held *held, struct slice queue, bool is_keyed);

/* Holds @queue, or @only_keyed rows of it. Returns false if the name is invalid or RELAY_HELD_MAX
 * other queues are held. */
bool relay_held_add(struct relay_held *held, struct slice queue, bool only_keyed);

/* Ends a round. Returns true if it released the queues. The RELAY_HELD_MS until a release start
 * after the first round that added no queue, so the other queues get that much time however long
 * it takes to skip the held rows. */
bool relay_held_end_round(struct relay_held *held, uint64_t now_ms);

#endif
