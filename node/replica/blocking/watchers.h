/* watchers.h - Indexes the queries that block on the leader until an event occurs or they time out.
 *
 * Queries are grouped by a hash of what they wait for. Even a million blocked queries cost only
 * memory, and waking a group takes constant time regardless of its size. A hash collision causes a
 * spurious wakeup, so the caller must check whether a woken query has to block again.
 *
 * Use only on the event-loop thread. This module does not depend on the log or the state machine.
 * The process aborts if allocation fails. */
#ifndef KTH_NODE_REPLICA_BLOCKING_WATCHERS_H
#define KTH_NODE_REPLICA_BLOCKING_WATCHERS_H

#include <stdint.h>

#include "node/replica/blocking/due_heap.h"
#include "node/replica/log/proposal_list.h"
#include "raft_fsm/base/containers/chunks.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/job_id.h"

enum watch_kind {
    WATCH_END,    /* A job finishes. */
    WATCH_BATCH,  /* A batch finishes. */
    WATCH_JOB,    /* Any event of one job. */
    WATCH_EVENTS, /* Any event, optionally filtered by queue and by new job state. */
    WATCH_KINDS,
};

struct watch {
    enum watch_kind kind;
    uint64_t hash;
};

struct watch watch_id(enum watch_kind kind, const struct kth_id *id);
/* Returns the key for waiting on the events of @queue that move a job to @state. An empty @queue
 * matches any queue. A @state of 0 matches any state. */
struct watch watch_events(struct slice queue, uint8_t state);

struct watchers {
    uint32_t count;
    uint32_t count_max;
    uint32_t counts[WATCH_KINDS];
    uint64_t number_last;
    struct due_heap deadlines;
    struct hash_index by_hash; /* Used only for lookups. */
    struct chunks watched;     /* Records of type struct watched (see watchers.c). */
    uint32_t watched_count;    /* Number of slots allocated so far. */
    uint32_t free_first;
    struct slot_list woken; /* Woken records, oldest first. Each has at least one query. */
};

void watchers_init(struct watchers *watchers, uint32_t count_max);

/* Frees all memory. There must be no blocked queries left. */
void watchers_release(struct watchers *watchers);

static inline bool watchers_is_full(const struct watchers *watchers)
{
    return watchers->count >= watchers->count_max;
}

static inline bool watchers_has_woken(const struct watchers *watchers)
{
    return !slot_list_empty(&watchers->woken);
}

/* Blocks @proposal until the event @watch occurs or the deadline in proposal->own.due passes. The
 * proposal must not be in a list. */
void watchers_add(struct watchers *watchers, struct proposal *proposal, const struct watch *watch);
void watchers_remove(struct watchers *watchers, struct proposal *proposal);

/* Wakes the queries that wait on @watch. @seq is the sequence number of the event. */
void watchers_wake(struct watchers *watchers, const struct watch *watch, uint64_t seq);

/* These functions remove and return a woken query, an expired query and any query, respectively.
 * They return NULL if there is none. *@seq_out is set to the sequence number of the event that woke
 * the query, or to 0 if no such event occurred. */
struct proposal *watchers_take_woken(struct watchers *watchers, uint64_t *seq_out);
struct proposal *watchers_take_expired(struct watchers *watchers, uint64_t now_ms,
                                       uint64_t *seq_out);
struct proposal *watchers_take_any(struct watchers *watchers);

#endif
