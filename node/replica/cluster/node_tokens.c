/* node_tokens.c - Exchanges the hashes of the nodes' local admin tokens, so that a node can forward
 * its clients' requests to any other member.
 *
 * A node generates a new token each time it starts. */
#include "node/replica/replica_internal.h"

/* Resend interval. A frame may be lost, or may arrive before the receiver knows this node. */
#define TOKEN_RESEND_MS 30000u

static bool is_due(const struct replica *r, const struct peer *peer)
{
    uint64_t sent_ms = peer->pass.sent_ms;
    if (sent_ms != 0 && r->now.mono_ms - sent_ms < TOKEN_RESEND_MS) return false;
    return peer_is_connected(r, peer->id);
}

void node_tokens_send(struct replica *r)
{
    if (!r->options.has_pass || r->fsm == NULL) return;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        struct peer *peer = &r->peers[i];
        if (!is_due(r, peer)) continue;
        size_t size;
        uint8_t *frame = peer_encode_pass(&r->options.pass, &size);
        if (frame == NULL) return;
        bool sent = peer_send(r, peer->id, NET_CHANNEL_RAFT, frame, size);
        if (sent) peer->pass.sent_ms = r->now.mono_ms;
    }
}

uint64_t replica_token_owner(const struct replica *r, const struct peer_pass *pass, bool *sure_out)
{
    *sure_out = true;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        bool same = memcmp(peer->pass.hash, pass->hash, sizeof(pass->hash)) == 0;
        if (peer->pass.heard && same) return peer->id;
        if (peer->pass.heard || !peer_is_connected(r, peer->id)) continue;
        *sure_out = false;
    }
    return 0;
}
