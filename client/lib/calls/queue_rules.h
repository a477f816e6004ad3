/* queue_rules.h - Reads and writes all attributes of a queue, including those of the SQS API. */
#ifndef KTH_CLIENT_LIB_CALLS_QUEUE_RULES_H
#define KTH_CLIENT_LIB_CALLS_QUEUE_RULES_H

#include "client/lib/core/client.h"

/* Fetches the attributes of @queue, which point into @call_out. The caller must release
 * @call_out, even on failure. */
enum kth_status queue_attributes_get(struct kth_client *client, const char *queue,
                                     struct call *call_out,
                                     struct queue_attributes *attributes_out);

/* Works like queue_attributes_get(), but also fetches the queue's settings and job counts. */
enum kth_status queue_facts_get(struct kth_client *client, const char *queue, struct call *call_out,
                                struct queue_facts *facts_out);

/* Changes the attributes that @parts selects, whatever their revision. */
enum kth_status queue_attributes_set(struct kth_client *client, const char *queue, uint8_t parts,
                                     const struct queue_attributes *attributes);

#endif
