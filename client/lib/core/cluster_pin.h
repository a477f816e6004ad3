/* cluster_pin.h - Pins a handle to one cluster, so that a caller that sends several requests gets
 * all responses from the same cluster.
 *
 * After a forced recovery, a node list may contain nodes of both the old and the new cluster. A
 * pinned handle skips nodes of other clusters. Its calls fail with KTH_ERR_CONFLICT if no listed
 * node belongs to the pinned cluster. */
#ifndef KTH_CLIENT_LIB_CORE_CLUSTER_PIN_H
#define KTH_CLIENT_LIB_CORE_CLUSTER_PIN_H

#include "client/lib/core/client.h"
#include "rpc/client/cluster_survey.h"

/* Determines how long pin_survey() waits for unresponsive nodes. */
enum pin_purpose {
    PIN_FOR_COMMAND, /* A quarter of the handle's timeout, capped at its connect timeout. */
    /* Half of the handle's timeout, capped at 15 s. A backup waits longer than a command, because a
     * backup of the wrong cluster may go unnoticed until it is restored. */
    PIN_FOR_BACKUP,
};

/* Fetches the cluster id of every listed node, unless only one node is listed. Afterwards the
 * handle tries unresponsive nodes last. */
enum kth_status pin_survey(struct kth_client *client, enum pin_purpose purpose,
                           struct cluster_survey *survey_out);

/* Pins the handle to @cluster_id. With 0, pins the first cluster that responds to a call. */
void pin_set(struct kth_client *client, uint64_t cluster_id);

/* Pins the cluster of the connected node, unless a cluster is pinned already. */
void pin_connected(struct kth_client *client);

/* Returns the pinned cluster, or 0 if there is none yet. */
uint64_t pin_get(struct kth_client *client);

#endif
