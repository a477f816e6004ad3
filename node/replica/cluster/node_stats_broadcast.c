/* node_stats_broadcast.c - Broadcasts this node's statistics, so that every node can display them.
 * A lost message is harmless. */
#include "node/replica/replica_internal.h"

void replica_broadcast_vitals(struct replica *r, struct slice vitals)
{
    if (r->phase != PHASE_RUNNING) return;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        uint64_t id = r->peers[i].id;
        size_t size = 0;
        if (!peer_is_connected(r, id)) continue;
        uint8_t *frame = peer_encode_vitals(&(struct peer_vitals){.bytes = vitals}, &size);
        (void)peer_send(r, id, NET_CHANNEL_RAFT, frame, size);
    }
}
