/* dead_queues.h - Counts and retries the dead letters of all queues for a user whose permissions cover
 * only some queues. The cluster accepts such a user's COMMAND_DEAD only for a named queue. */
#ifndef KTH_CLIENT_CLI_SEARCH_DEAD_QUEUES_H
#define KTH_CLIENT_CLI_SEARCH_DEAD_QUEUES_H

#include "client/lib/core/client.h"
#include "rpc/client/bulk/bulk_counts.h"

/* Counts the discarded jobs that the user may list. */
enum kth_status dead_queues_count(struct kth_client *client, uint64_t *count_out);

struct dead_queues {
    struct kth_client *client;
    struct command_dead command; /* The first command, without a queue. */
    struct bulk_counts *counts;
    bool has_skipped; /* Set if a queue has matches that the user may only inspect. */
};

/* Runs the command in each queue that has matches. The commands for a page of jobs share commits. */
enum kth_status dead_queues_retry(struct dead_queues *retry);

#endif
