/* queue_command.h - The command that stores an SQS queue. The SQS API and the CLI both send it. */
#ifndef KTH_RPC_SQS_FORMAT_QUEUE_COMMAND_H
#define KTH_RPC_SQS_FORMAT_QUEUE_COMMAND_H

#include "raft_fsm/command/command.h"
#include "rpc/sqs/format/queue.h"

/* Returns true if the queue has neither jobs nor SQS attributes. */
bool sqs_is_unused(const struct queue_facts *facts);

/* Gives a new queue the behavior of SQS: a message is visible again as soon as its timeout ends, and
 * can be received any number of times. Deleted and expired messages are not kept for long. The
 * rules that an operator has set in @old stay. */
void sqs_set_behavior(const struct kth_queue_settings *old,
                      struct command_queue_attributes *command);

/* Appends @command to @encoded, with @queue as its data. */
void sqs_queue_encode_command(const struct sqs_queue *queue,
                              struct command_queue_attributes *command, struct buffer *encoded);

#endif
