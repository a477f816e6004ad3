/* claimable.h - the jobs of one queue that can be claimed: one bucket for each priority in use.
 *
 * A bucket has two lists in the order in which the jobs became claimable: available ones, and
 * retryable ones whose time has come. Apart, so that a page of one state needs no search; a claim
 * takes whichever of the two first jobs has the lower order stamp. Derived; one thread. */
#ifndef KTH_RAFT_FSM_QUEUE_CLAIMABLE_H
#define KTH_RAFT_FSM_QUEUE_CLAIMABLE_H

#include "raft_fsm/base/containers/slot_list.h"

struct bucket {
    uint16_t priority;
    struct slot_list available;
    struct slot_list due; /* retryable */
};

struct claimable {
    struct bucket *bucket; /* none is empty; by rising priority, so that the next to claim from is
                            * the last one and goes away without moving others */
    uint32_t count;
    uint32_t capacity;
};

void claimable_release(struct claimable *claimable);

/* Appends @slot to a list of its priority. A new priority costs a move of those above it: at most
 * 65,535 buckets of 20 bytes. */
void claimable_add(struct claimable *claimable, struct slot_links links, uint16_t priority,
                   bool due, uint32_t slot);

/* Requires: it is there. */
void claimable_remove(struct claimable *claimable, struct slot_links links, uint16_t priority,
                      bool due, uint32_t slot);

/* The bucket of the highest priority, or NULL. */
const struct bucket *claimable_top(const struct claimable *claimable);

/* The place of the bucket with the highest priority that is at most @priority; false: none. */
bool claimable_find(const struct claimable *claimable, uint16_t priority, uint32_t *place_out);

#endif
