/* queue_walk.h - Visits the queues whose jobs the user may list. */
#ifndef KTH_CLIENT_CLI_SEARCH_QUEUE_WALK_H
#define KTH_CLIENT_CLI_SEARCH_QUEUE_WALK_H

#include "client/cli/cli.h"
#include "raft_fsm/command/result.h"

/* Calls @visit for each queue that has jobs in @state. Stops at the first error, and returns it. */
enum kth_status queue_walk(struct kth_client *client, uint8_t state,
                           enum kth_status (*visit)(void *context, const struct queue_row *queue),
                           void *context);

#endif
