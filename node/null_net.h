/* null_net.h - the net of a cluster of one: nobody is there. */
#ifndef KTH_NODE_NULL_NET_H
#define KTH_NODE_NULL_NET_H

#include "node/interfaces/net.h"

/* Never NULL; there is one for the whole process, and it holds nothing. */
struct net *no_net(void);

#endif
