/* cluster_pin.h - ties a handle to one cluster, for callers that combine several answers.
 *
 * After a forced recovery a node list may name nodes of the old cluster and of the new one. A pinned handle skips the nodes of
 * other clusters, and its calls fail with KTH_ERR_CONFLICT if no other node is listed. */
#ifndef KTH_CLIENT_LIB_CORE_CLUSTER_PIN_H
#define KTH_CLIENT_LIB_CORE_CLUSTER_PIN_H

#include "client/lib/core/client.h"
#include "rpc/client/survey.h"

/* Decides how long a survey waits for silent nodes. */
enum pin_purpose {
    PIN_FOR_COMMAND, /* a quarter of the handle's timeout, and at most its connect timeout */
    PIN_FOR_BACKUP,  /* half of it, and at most 15 s: a wrong backup is noticed too late */
};

/* Asks all listed nodes for their cluster id, unless only one node is listed. The handle then tries silent nodes last. */
enum kth_status pin_survey(struct kth_client *client, enum pin_purpose purpose,
                           struct survey *survey_out);

/* Pins the handle to @cluster_id. With 0, the first cluster that answers a call is pinned. */
void pin_set(struct kth_client *client, uint64_t cluster_id);

/* Returns the pinned cluster, or 0 if there is none yet. */
uint64_t pin_get(struct kth_client *client);

#endif
