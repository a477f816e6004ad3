/* quorum_probe.h - whether a cluster could go on with the voters that it has, asked without starting this node. */
#ifndef KTH_NODE_OFFLINE_QUORUM_PROBE_H
#define KTH_NODE_OFFLINE_QUORUM_PROBE_H

#include "node/config/config.h"
#include "node/replica/cluster/members.h"
#include "node/storage/identity.h"

/* Says hello to the other voters of @members, as the node of @identity. Takes as long as they need to answer, at most some
 * seconds. KTH_OK: most are away. KTH_ERR_REFUSED: most are there, this node being one of them if it has a vote; the words
 * say who, and what to do. Anything else: they cannot be asked with these settings. */
enum kth_status quorum_probe_check(const struct config *config, const struct identity *identity,
                                   const struct members *members, struct error *err);

#endif
