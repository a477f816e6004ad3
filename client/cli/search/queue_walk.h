/* queue_walk.h - Visits the queues whose jobs the user may list. */
#ifndef KTH_CLIENT_CLI_SEARCH_QUEUE_WALK_H
#define KTH_CLIENT_CLI_SEARCH_QUEUE_WALK_H

#include "client/cli/cli.h"
#include "raft_fsm/command/result.h"

/* The unread rows of a page of queues. */
struct queue_page {
    struct reader rows;
    uint16_t left;
    uint8_t state;
};

/* Reads the next queue that has jobs in the page's state. Returns false if there is none. */
bool queue_page_next(struct queue_page *page, struct queue_row *queue_out);

/* Calls @visit for each page of queues, which @visit must read to its end unless it fails. Stops at the
 * first error, and returns it. */
enum kth_status queue_walk_pages(struct kth_client *client, uint8_t state,
                                 enum kth_status (*visit)(void *context, struct queue_page *page),
                                 void *context);

/* Does the same for each queue that has jobs in @state. */
enum kth_status queue_walk(struct kth_client *client, uint8_t state,
                           enum kth_status (*visit)(void *context, const struct queue_row *queue),
                           void *context);

#endif
