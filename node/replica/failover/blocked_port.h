/* blocked_port.h - Replaces a leader whose client port the other nodes cannot reach.
 *
 * Such a leader still replicates, so Raft sees no fault. A node that cannot forward requests therefore
 * broadcasts a notice, which makes idle nodes try the port too. The leader transfers leadership
 * unless the voters that can forward, including itself, form a majority. One notice is thus enough
 * if there are two voters, or if one of three is down.
 *
 * An incident lasts until there has been no notice for a minute. During an incident, every node
 * remembers which leaders were blocked, and none of those is chosen again. Transfers are a minute
 * apart. If all ports are blocked, each voter therefore leads once, and the last one stays.
 *
 * A notice travels as node statistics. */
#ifndef KTH_NODE_REPLICA_FAILOVER_BLOCKED_PORT_H
#define KTH_NODE_REPLICA_FAILOVER_BLOCKED_PORT_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"

struct peer;
struct replica;

struct blocked_port {
    uint64_t until_ms;    /* When the incident ends, or 0 if there is none. */
    uint64_t transfer_ms; /* This node starts no transfer before this time. */
    uint64_t probe_term;  /* The term whose leader this node has probed during the incident. */
    uint64_t probe_ms;    /* When the next probe of that leader is due. */
    uint32_t probes_left;
};

/* Returns true if the node statistics @bytes were a notice, which is then processed. */
bool blocked_port_receive(struct replica *r, struct peer *from, struct slice bytes);
void blocked_port_tick(struct replica *r); /* Call every UPKEEP_MS. */

#endif
