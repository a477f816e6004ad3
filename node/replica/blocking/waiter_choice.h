/* waiter_choice.h - Chooses the waiting claim that gets a job.
 *
 * The claim that has waited longest wins, among those whose sessions suit the job best. A session that
 * has declared the task therefore gets the job before one that takes all tasks, and might requeue it. */
#ifndef KTH_NODE_REPLICA_BLOCKING_WAITER_CHOICE_H
#define KTH_NODE_REPLICA_BLOCKING_WAITER_CHOICE_H

#include "node/replica/blocking/waiters.h"
#include "raft_fsm/fsm.h"

/* Returns a waiter of @queue that may know @task, or NULL. An empty @task stands for the queue's next
 * job. @queue may be NULL. A waiter can be overlooked if the queue has very many task lists. */
struct waiter *waiter_for_task(const struct fsm *fsm, struct waiter_queue *queue,
                               struct slice task);

/* Starts a round of proposals for @queue, and returns how many jobs its waiters can probably get. */
int64_t waiter_round_begin(const struct fsm *fsm, struct waiter_queue *queue);

/* Returns the next waiter to propose in the round, or NULL. With @exceeds_estimate, a waiter is also
 * returned if the earlier ones are expected to take all of its jobs. */
struct waiter *waiter_round_next(const struct fsm *fsm, const struct waiter_queue *queue,
                                 bool exceeds_estimate);

#endif
