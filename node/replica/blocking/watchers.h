/* watchers.h - queries that are held at the leader until something happens to what they ask for, or until
 * their time is over.
 *
 * They stand under a hash of what they wait for, so that a million of them cost memory and nothing else until
 * something happens to just that; with any number of them to wake one hash costs the same. Another thing with
 * the same hash wakes them for nothing: whoever takes one looks if it has to wait on. Loop thread only; knows
 * neither the log nor the state machine. Memory running out ends the process. */
#ifndef KTH_NODE_REPLICA_BLOCKING_WATCHERS_H
#define KTH_NODE_REPLICA_BLOCKING_WATCHERS_H

#include <stdbool.h>
#include <stdint.h>

#include "node/replica/blocking/due_heap.h"
#include "node/replica/log/proposal_list.h"
#include "raft_fsm/base/containers/chunks.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/job_id.h"

enum watch_kind {
    WATCH_END,    /* of a job */
    WATCH_BATCH,  /* its end */
    WATCH_JOB,    /* the events of one job */
    WATCH_EVENTS, /* of one queue or of any; all, or the moves into one state */
    WATCH_KINDS,
};

struct watch {
    enum watch_kind kind;
    uint64_t hash;
};

struct watch watch_id(enum watch_kind kind, const struct kth_id *id);
struct watch watch_events(struct slice queue, uint8_t state); /* empty: any; 0: any */

struct watchers {
    uint32_t count;
    uint32_t count_max;
    uint32_t counts[WATCH_KINDS];
    uint64_t number_last;
    struct due_heap deadlines;
    struct hash_index by_hash; /* for finding only */
    struct chunks watched;     /* struct watched, see watchers.c */
    uint32_t watched_count;    /* that were ever in use */
    uint32_t free_first;
    struct slot_list woken; /* in the order in which they were; somebody waits for each */
};

void watchers_init(struct watchers *watchers, uint32_t count_max);

/* Requires: there is none left. */
void watchers_release(struct watchers *watchers);

static inline bool watchers_is_full(const struct watchers *watchers)
{
    return watchers->count >= watchers->count_max;
}

static inline bool watchers_has_woken(const struct watchers *watchers)
{
    return !slot_list_empty(&watchers->woken);
}

/* @proposal waits for @watch from now on, until its own.due.due_ms. Requires: it is in no list. */
void watchers_add(struct watchers *watchers, struct proposal *proposal, const struct watch *watch);
void watchers_remove(struct watchers *watchers, struct proposal *proposal);

/* That happened to @watch, by event @seq. */
void watchers_wake(struct watchers *watchers, const struct watch *watch, uint64_t seq);

/* Takes out one that was woken, one whose time is over, or any; NULL: there is none. *@seq_out is the first
 * event of what it waits for; 0: there was none. */
struct proposal *watchers_take_woken(struct watchers *watchers, uint64_t *seq_out);
struct proposal *watchers_take_expired(struct watchers *watchers, uint64_t now_ms,
                                       uint64_t *seq_out);
struct proposal *watchers_take_any(struct watchers *watchers);

#endif
