/* paused_queues.h - Finds out which queues are paused. The public struct kth_queue has no paused
 * flag, and cannot gain one without breaking the ABI. */
#ifndef KTH_CLIENT_LIB_CALLS_PAUSED_QUEUES_H
#define KTH_CLIENT_LIB_CALLS_PAUSED_QUEUES_H

#include "client/lib/core/client.h"

/* Queries all @queues concurrently and sets @paused_out[i]. A deleted queue counts as not
 * paused. */
enum kth_status paused_queues_fetch(struct kth_client *client, const struct kth_queue *queues,
                                    size_t count, bool *paused_out);

#endif
