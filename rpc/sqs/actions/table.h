/* table.h - The table of SQS actions. To add an action, add a row and write its handler.
 *
 * ACTION(name, handler, flags)
 *   handler  A void handler(struct sqs_request *request). Later rows with the same handler use AGAIN.
 *   flags    The SQS_ACTION_ flags below. */
#ifndef KTH_RPC_SQS_ACTIONS_TABLE_H
#define KTH_RPC_SQS_ACTIONS_TABLE_H

#include "raft_fsm/base/bytes.h"

/* The request names a queue by its URL. */
#define SQS_ACTION_QUEUE 1u
/* The handler is called with request->settings, which may be up to a second old. */
#define SQS_ACTION_SETTINGS (2u | SQS_ACTION_QUEUE)
/* The action has a list of entries. */
#define SQS_ACTION_BATCH 4u
/* The action ends or renews a lease, so it may use the reserve for urgent requests. */
#define SQS_ACTION_URGENT 8u
#define SQS_ACTION_FINISH (SQS_ACTION_SETTINGS | SQS_ACTION_URGENT)

#define SQS_ACTION_TABLE(ACTION, AGAIN)                                                  \
    ACTION("SendMessage", sqs_send, SQS_ACTION_SETTINGS)                                 \
    AGAIN("SendMessageBatch", sqs_send, SQS_ACTION_SETTINGS | SQS_ACTION_BATCH)          \
    ACTION("ReceiveMessage", sqs_receive, SQS_ACTION_SETTINGS)                           \
    ACTION("DeleteMessage", sqs_delete, SQS_ACTION_FINISH)                               \
    AGAIN("DeleteMessageBatch", sqs_delete, SQS_ACTION_FINISH | SQS_ACTION_BATCH)        \
    ACTION("ChangeMessageVisibility", sqs_change_visibility, SQS_ACTION_FINISH)          \
    AGAIN("ChangeMessageVisibilityBatch", sqs_change_visibility,                         \
          SQS_ACTION_FINISH | SQS_ACTION_BATCH)                                          \
    ACTION("CreateQueue", sqs_create_queue, 0)                                           \
    ACTION("GetQueueUrl", sqs_get_queue_url, 0)                                          \
    ACTION("GetQueueAttributes", sqs_get_queue_attributes, SQS_ACTION_QUEUE)             \
    ACTION("SetQueueAttributes", sqs_set_queue_attributes, SQS_ACTION_QUEUE)             \
    ACTION("ListQueueTags", sqs_list_queue_tags, SQS_ACTION_QUEUE)                       \
    ACTION("TagQueue", sqs_tag_queue, SQS_ACTION_QUEUE)                                  \
    ACTION("UntagQueue", sqs_untag_queue, SQS_ACTION_QUEUE)                              \
    ACTION("ListQueues", sqs_list_queues, 0)                                             \
    ACTION("ListDeadLetterSourceQueues", sqs_list_dead_letter_sources, SQS_ACTION_QUEUE) \
    ACTION("PurgeQueue", sqs_purge_queue, SQS_ACTION_QUEUE)                              \
    ACTION("DeleteQueue", sqs_delete_queue, SQS_ACTION_QUEUE)                            \
    ACTION("AddPermission", sqs_reject_permission, 0)                                    \
    AGAIN("RemovePermission", sqs_reject_permission, 0)                                  \
    ACTION("StartMessageMoveTask", sqs_start_move_task, 0)                               \
    ACTION("ListMessageMoveTasks", sqs_list_move_tasks, 0)                               \
    ACTION("CancelMessageMoveTask", sqs_cancel_move_task, 0)                             \
    ACTION("GetCallerIdentity", sqs_get_caller_identity, 0)                              \
    ACTION("unknown", sqs_reject_unknown, 0) /* Must be the last row. */

struct sqs_request;

struct sqs_action {
    const char *name;
    void (*handler)(struct sqs_request *request);
    unsigned flags;
};

#define AGAIN(...)
#define ACTION(name, handler, flags) void handler(struct sqs_request *request);
SQS_ACTION_TABLE(ACTION, AGAIN)
#undef ACTION
#undef AGAIN

#define ACTION(...) +1
enum { SQS_ACTION_COUNT = SQS_ACTION_TABLE(ACTION, ACTION) };
#undef ACTION

extern const struct sqs_action sqs_actions[SQS_ACTION_COUNT];

/* Returns the action @name, or the row "unknown". */
const struct sqs_action *sqs_action_find(struct slice name);

static inline bool sqs_action_has(const struct sqs_action *action, unsigned flags)
{
    return (action->flags & flags) == flags;
}

#endif
