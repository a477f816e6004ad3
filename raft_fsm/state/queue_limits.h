/* queue_limits.h - what a queue's settings let out: pause, executing_max and rate limit, and when a queue
 * that they closed is to be looked at again.
 *
 * A queue is open if it is not paused, has fewer than executing_max jobs executing, and its bucket
 * has a claim left. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_QUEUE_LIMITS_H
#define KTH_RAFT_FSM_STATE_QUEUE_LIMITS_H

#include "raft_fsm/state/state.h"

/* True if a job of the queue @slot may be claimed now, if there is one. */
bool gate_is_open(const struct fsm *fsm, uint32_t slot);

/* Notes that a job of the queue became claimable, or that the queue opened. */
void gate_wake(struct fsm *fsm, uint32_t slot);

/* A job of the queue is claimed: takes one from its bucket. */
void gate_claimed(struct fsm *fsm, uint32_t slot);

/* A job of the queue no longer executes; its counters say so already. */
void gate_left(struct fsm *fsm, uint32_t slot);

/* The record of the queue, with digest in step: change it between the two. Settings may be changed;
 * the heaps of the queue are set anew. */
struct queue *gate_change_begin(struct fsm *fsm, uint32_t slot);
void gate_change_end(struct fsm *fsm, uint32_t slot);

/* The first queue that waits for its bucket has its claim again. Requires: it is due. */
void gate_refill(struct fsm *fsm);

/* Puts a restored queue into the heaps. */
void gate_index(struct fsm *fsm, uint32_t slot);

#endif
