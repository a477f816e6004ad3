/* null_net.h - A network implementation that does nothing, for a node without a peer port. */
#ifndef KTH_NODE_NULL_NET_H
#define KTH_NODE_NULL_NET_H

#include "node/interfaces/net.h"

/* Returns the single shared instance of this network, which has no state. */
struct net *null_net(void);

#endif
