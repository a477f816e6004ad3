/* paused_queues.h - which queues of a list are paused: lists of queues do not tell, and never change their form. */
#ifndef KTH_CLIENT_LIB_CALLS_PAUSED_QUEUES_H
#define KTH_CLIENT_LIB_CALLS_PAUSED_QUEUES_H

#include "client/lib/core/client.h"

/* Asks for each of them, all at once, and sets @paused_out[i]; one that is gone is not paused. */
enum kth_status paused_find(struct kth_client *client, const struct kth_queue *queues, size_t count,
                            bool *paused_out);

#endif
