/* weights.h - Stride scheduling between the queues of a weighted claim.
 *
 * Each queue's record has a virtual time, `served`. Claiming a job from a queue of weight w
 * advances that time by one stride, which is WEIGHT_SCALE / w. The queue with the lowest virtual
 * time is served next. The virtual time is stored in the queue instead of the session, so the
 * weights are respected across all sessions, even short-lived sessions.
 *
 * No competing queue may be further ahead of another than the largest stride among them. A queue
 * that was empty for a long time is therefore served first, but cannot starve the other queues.
 * `served` may wrap around, because only differences matter. The functions are pure. */
#ifndef KTH_RAFT_FSM_QUEUE_WEIGHTS_H
#define KTH_RAFT_FSM_QUEUE_WEIGHTS_H

#include <stdint.h>

#define WEIGHT_SCALE 1000000u

struct weighted_queue { /* A queue that has a claimable job and a nonzero weight. */
    uint16_t weight;
    uint64_t served;
};

/* Picks the queue with the lowest virtual time, or the first such queue in a tie, and returns its
 * index. Advances that queue's virtual time by one stride. Also lowers the virtual time of any
 * queue that is more than the largest stride ahead. @count must not be 0. */
uint32_t weights_pick(struct weighted_queue *candidates, uint32_t count);

#endif
