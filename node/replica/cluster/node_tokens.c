/* node_tokens.c - by what each member knows the pass of the others, so that a node may speak for its clients at any of them.
 *
 * A pass lives as long as its process. Nodes of earlier releases do not know the frame and close on it: nothing is
 * said before the feature level has a word for it, nor are there users before. One that comes back to a cluster whose
 * level has risen must still hear so from the leader, and ends then. */
#include "node/replica/replica_internal.h"

/* It is said again so often: a frame may be lost, or come before its reader knew us. */
#define PASS_AGAIN_MS 30000u

#define PASS_ANSWER_MS 1000u /* from the connection on a follower has answered its leader by then */
#define PASS_WAIT_MS   10000u /* and has heard of the level, and ended if it is too high for it */

static bool knows_frame(const struct replica *r, const struct peer *peer)
{
    uint64_t since_ms = r->now.mono_ms - peer->pass.up_ms;
    if (peer->pass.heard_since || peer->id == replica_leader_id(r)) return true;
    /* What it said before it was away is replaced by its first answer. */
    if (replica_is_leader(r)) {
        return since_ms >= PASS_ANSWER_MS && feature_at(peer->level_known, FEATURE_USERS);
    }
    return since_ms >= PASS_WAIT_MS;
}

static bool is_due(const struct replica *r, const struct peer *peer)
{
    uint64_t told_ms = peer->pass.told_ms;
    if (told_ms != 0 && r->now.mono_ms - told_ms < PASS_AGAIN_MS) return false;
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
        if (sent) peer->pass.told_ms = r->now.mono_ms;
    }
}

uint64_t replica_pass_owner(const struct replica *r, const struct peer_pass *pass, bool *sure_out)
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
