/* slow_link.h - Keeps a leader in office while a large entry crosses a slow link (guard w in
 * ../README.md).
 *
 * Heartbeats wait behind the entry on the same connection. If the transfer takes longer than an
 * election timeout, the followers would start an election and the leader would step down. The next
 * leader would then send the entry again.
 *
 * A follower therefore treats the arriving bytes as a heartbeat. It restarts its election timer,
 * and sends a response that acknowledges nothing. The response only tells the leader, of any
 * release, that this node still follows it, so no entry can commit because of it.
 *
 * A follower does this for at most SLOW_LINK_TIMEOUTS after the last complete message. Otherwise a
 * leader with a nearly dead link could block a majority that would work without it. The same limit
 * applies to a leader that hangs or steps down while its kernel is still sending an entry. */
#ifndef KTH_NODE_REPLICA_FAILOVER_SLOW_LINK_H
#define KTH_NODE_REPLICA_FAILOVER_SLOW_LINK_H

#include <stdint.h>

#define SLOW_LINK_TIMEOUTS 10u

struct replica;

struct slow_link {
    uint64_t message_ms; /* When the last complete AppendEntries from a current leader arrived. */
    uint64_t part_ms;    /* When a part of a message from the leader last arrived. */
};

/* Returns how long this follower has been receiving the leader's next message, or 0. */
uint64_t slow_link_wait_ms(const struct replica *r);

/* Returns true if this follower has received part of a message within the last election timeout. */
bool slow_link_is_busy(const struct replica *r);

#endif
