/* cluster.h - Cluster administration for the CLI. The public functions are in kathikon.h. */
#ifndef KTH_CLIENT_LIB_CALLS_CLUSTER_H
#define KTH_CLIENT_LIB_CALLS_CLUSTER_H

#include "client/lib/core/client.h"

/* Works like kth_cluster_add(), but the new member does not become a voter. Call kth_cluster_role()
 * afterwards, because an existing member keeps its role. */
enum kth_status client_add_standby(struct kth_client *client, uint64_t id, const char *address,
                                   bool *changed_out);

#endif
