/* mover.h - Runs a move task on the node that has started it, with the permissions of its user.
 *
 * The mover works in rounds of at most a second. A round lists the next page of the queue if necessary,
 * updates the task's record, and moves the listed messages in order.
 * The mover stops once the record is no longer running. Only the mover marks a task as completed. */
#ifndef KTH_RPC_SQS_ACTIONS_MOVER_H
#define KTH_RPC_SQS_ACTIONS_MOVER_H

#include "rpc/sqs/actions/request.h"

/* Prepares @request to move the messages of request->queue to the queue @to, which may be empty.
 * @rate is as in struct sqs_move. Rejects the request and returns false on failure. */
bool sqs_mover_init(struct sqs_request *request, struct slice to, uint32_t rate);

/* Returns the record of the new task, without its destination. @facts are those of its queue. */
struct sqs_move sqs_mover_record(const struct sqs_request *request,
                                 const struct queue_facts *facts);

/* Responds with the task's handle, and runs the task. Its record must have been stored. */
void sqs_mover_start(struct sqs_request *request);

/* Stores the changed records of @queue and calls @then. The call fails with KTH_ERR_CONFLICT if the
 * queue has changed since @facts were read. */
void sqs_store_moves(struct sqs_request *request, const struct sqs_queue *queue,
                     const struct queue_facts *facts, void (*then)(struct sqs_request *request));

#endif
