/* node_tokens.c - Exchanges the hashes of the nodes' local admin tokens, so that a node can forward
 * its clients' requests to any other member.
 *
 * A node generates a new token each time it starts. Older releases close the connection when they
 * receive a token hash, so no hash is sent until the cluster's feature level supports users. A node
 * of an older release may also reconnect after the level was raised. No hash is sent right after a
 * peer connects, so that such a node has time to learn the level from the leader and exit. */
#include "node/replica/replica_internal.h"

/* Resend interval. A frame may be lost, or may arrive before the receiver knows this node. */
#define TOKEN_RESEND_MS 30000u

/* A follower responds to its leader within this time after connecting. */
#define FIRST_RESPONSE_MS 1000u
/* Within this time after connecting, a node learns the cluster's feature level, and exits if it
 * does not support that level. */
#define LEVEL_KNOWN_MS 10000u

static bool knows_frame(const struct replica *r, const struct peer *peer)
{
    uint64_t since_ms = r->now.mono_ms - peer->pass.up_ms;
    if (peer->pass.heard_since_connect || peer->id == replica_leader_id(r)) return true;
    /* The peer may have restarted with another release, so wait until its first response has
     * updated its feature level. */
    if (replica_is_leader(r)) {
        return since_ms >= FIRST_RESPONSE_MS && feature_at(peer->level_known, FEATURE_USERS);
    }
    return since_ms >= LEVEL_KNOWN_MS;
}

static bool is_due(const struct replica *r, const struct peer *peer)
{
    uint64_t sent_ms = peer->pass.sent_ms;
    if (sent_ms != 0 && r->now.mono_ms - sent_ms < TOKEN_RESEND_MS) return false;
    return peer_is_connected(r, peer->id) && knows_frame(r, peer);
}

void node_tokens_send(struct replica *r)
{
    if (!r->options.has_pass || r->fsm == NULL) return;
    if (!feature_at(fsm_level(r->fsm), FEATURE_USERS)) return;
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
