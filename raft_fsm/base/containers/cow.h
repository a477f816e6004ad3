/* cow.h - what a snapshot still reads must not change: epochs, and memory that waits to be freed.
 *
 * Whatever holds state (a page of records, a blob) carries the epoch in which it was made. Opening a
 * snapshot raises the epoch; what is older than that is shared with the snapshot until it ends: the
 * owner copies it before a change, and hands it here instead of freeing it.
 * Threads: the owner's only. A snapshot writer never looks at an epoch. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_COW_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_COW_H

#include <stdbool.h>
#include <stdint.h>

struct cow_garbage; /* a piece of the list of what waits; opaque */

struct cow {
    uint32_t epoch;
    bool frozen;                 /* a snapshot is open */
    struct cow_garbage *held;    /* read by the open snapshot */
    struct cow_garbage *waiting; /* read by nobody any more; freed a few at a time */
    uint64_t deferred_count;     /* pieces that came since the last of these times */
};

void cow_init(struct cow *cow);

/* Frees all that waits. Requires: no snapshot is open. */
void cow_release(struct cow *cow);

/* Opens or closes a snapshot. Requires: none is open; one is open. */
void cow_freeze(struct cow *cow);
void cow_thaw(struct cow *cow);

/* True if what was made in @epoch is shared with the open snapshot. */
static inline bool cow_shared(const struct cow *cow, uint32_t epoch)
{
    return cow->frozen && epoch < cow->epoch;
}

/* Frees @memory, made in @epoch, now or once the snapshot that reads it has ended. */
void cow_free(struct cow *cow, uint32_t epoch, void *memory);

/* Frees up to @count of what waits, and twice as many as came since the last call: a long list must not cost
 * one command a pause, and must come to an end however much is handed over meanwhile. */
void cow_drain(struct cow *cow, uint32_t count);

#endif
