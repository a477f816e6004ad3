/* node_time.h - Reads the system clocks for the replica, which reads no clock itself. */
#ifndef KTH_NODE_SERVICE_NODE_TIME_H
#define KTH_NODE_SERVICE_NODE_TIME_H

#include "node/replica/replica.h"

/* Returns the current monotonic and wall-clock times. */
struct replica_time node_time(void);

#endif
