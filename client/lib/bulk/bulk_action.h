/* bulk_action.h - Runs an action by filter (bulk_run.h) through a blocking client handle. */
#ifndef KTH_CLIENT_LIB_BULK_BULK_ACTION_H
#define KTH_CLIENT_LIB_BULK_BULK_ACTION_H

#include "client/lib/core/client.h"
#include "rpc/client/bulk/bulk_run.h"

/* Sends the rounds of the started @run, and calls @on_round, unless it is NULL, after each. Continues after
 * a rejection that concerns only one job or queue, and stops at any other error. Returns that error, and
 * sets the client's message. */
enum kth_status client_run_bulk(struct kth_client *client, struct bulk_run *run,
                                void (*on_round)(const struct bulk_run *run));

/* Works like kth_queue_redrive(), and adds to all of the counts. */
enum kth_status client_redrive(struct kth_client *client, const char *queue, const char *to,
                               struct bulk_counts *counts_inout);

#endif
