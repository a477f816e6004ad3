/* weights.h - Stride scheduling between the queues of a weighted claim.
 *
 * Each queue's record has a virtual time, `served`. Claiming a job at weight w adds WEIGHT_SCALE /
 * w, and the queue with the lowest value is served next. The value belongs to the queue, so the
 * weights are respected across all sessions, even short-lived ones.
 *
 * The gap between competing queues is capped at the cost of one job at the lowest weight. A queue
 * that was empty for a long time is therefore served first, but cannot starve the others. `served`
 * may wrap around, because only differences matter. The functions are pure. */
#ifndef KTH_RAFT_FSM_QUEUE_WEIGHTS_H
#define KTH_RAFT_FSM_QUEUE_WEIGHTS_H

#include <stdint.h>

#define WEIGHT_SCALE 1000000u

struct weighted_queue { /* A queue that has a claimable job and a nonzero weight. */
    uint16_t weight;
    uint64_t served;
};

/* Picks the least-served queue, or the first such queue in a tie, and returns its index. Charges
 * that queue for one job, and caps the values of queues that are too far ahead. @count must not be
 * 0. */
uint32_t weights_pick(struct weighted_queue *candidates, uint32_t count);

#endif
