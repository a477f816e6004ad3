/* cow.h - Copy-on-write epochs and deferred freeing, which keep an open snapshot consistent.
 *
 * An epoch is the period between opening two snapshots, identified by a counter. Each allocation
 * that holds state, such as a page of records or a blob, records the epoch in which it was created.
 * While a snapshot is open, it shares all allocations from earlier epochs with the live state. The
 * state machine must copy a shared allocation before modifying it, and must call cow_free() instead
 * of free().
 *
 * Only the state machine's thread uses this module. The snapshot writer never reads an epoch. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_COW_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_COW_H

#include <stdint.h>

struct cow_garbage; /* Opaque node in a list of allocations waiting to be freed. */

struct cow {
    uint32_t epoch;
    bool frozen; /* A snapshot is open. */
    /* Allocations that the live state has discarded but the open snapshot still reads. */
    struct cow_garbage *held;
    struct cow_garbage *waiting; /* Unused allocations, which are freed a few at a time. */
    uint64_t deferred_count;     /* Frees deferred since the last cow_drain(). */
};

void cow_init(struct cow *cow);

/* Frees all deferred allocations. No snapshot may be open. */
void cow_release(struct cow *cow);

/* cow_freeze() opens a snapshot and cow_thaw() closes it. Only one snapshot can be open at a
 * time. */
void cow_freeze(struct cow *cow);
void cow_thaw(struct cow *cow);

/* Returns true if an allocation created in @epoch is shared with the open snapshot. */
static inline bool cow_shared(const struct cow *cow, uint32_t epoch)
{
    return cow->frozen && epoch < cow->epoch;
}

/* Frees @memory, which was allocated in @epoch. If the open snapshot shares the memory, the free is
 * deferred until that snapshot has closed. */
void cow_free(struct cow *cow, uint32_t epoch, void *memory);

/* Frees up to @count deferred allocations, plus two for each cow_free() that was deferred since the
 * last call. The limit keeps a large backlog from stalling one command. The two extra frees ensure
 * that the backlog shrinks, however fast allocations are added to it. */
void cow_drain(struct cow *cow, uint32_t count);

#endif
