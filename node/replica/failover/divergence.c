#include "node/replica/replica_internal.h"

#define SUSPECT_TIMEOUTS 10u /* A difference is reported for this many election timeouts. */

static void send_digest(struct replica *r, uint64_t to, const struct peer_digest *digest)
{
    size_t size = 0;
    uint8_t *frame = peer_encode_digest(digest, &size);
    (void)peer_send(r, to, NET_CHANNEL_RAFT, frame, size);
}

static void report_difference(struct replica *r, const struct peer *peer, uint64_t index)
{
    struct divergence *divergence = &r->divergence;
    divergence->differed_ms = r->now.mono_ms;
    if (r->now.mono_ms < divergence->log_ms) return;
    divergence->log_ms = r->now.mono_ms + LOG_REPEAT_MS;
    replica_log_event(r, 1,
                      "event=state_differs peer=%llu index=%llu text=\"this node and the peer "
                      "hold different data after the same log entry. Keep both data directories, "
                      "and follow the runbook for diverged nodes\"",
                      (unsigned long long)peer->id, (unsigned long long)index);
}

bool divergence_is_suspected(const struct replica *r)
{
    uint64_t differed_ms = r->divergence.differed_ms;
    uint64_t suspect_ms = (uint64_t)SUSPECT_TIMEOUTS * r->options.election_timeout_ms;
    return differed_ms != 0 && r->now.mono_ms - differed_ms < suspect_ms;
}

/* Responds to the request of @peer, if this node has applied the entry that it names. */
static void respond(struct replica *r, struct peer *peer)
{
    uint64_t index = peer->digest_request.index;
    if (index == 0 || index > r->applied_index) return;
    peer->digest_request.index = 0;
    struct peer_digest own = {.index = index, .is_response = true};
    if (index == r->applied_index) {
        own.digest = fsm_digest(r->fsm);
    } else if (r->divergence.recent[index % DIVERGENCE_DIGESTS].index == index) {
        own.digest = r->divergence.recent[index % DIVERGENCE_DIGESTS].digest;
    } else {
        return; /* The peer will ask about a later entry. */
    }
    if (own.digest != peer->digest_request.digest) report_difference(r, peer, index);
    send_digest(r, peer->id, &own);
}

/* A fenced node also applies uncommitted entries, so its digests mean nothing. */
static bool compares(const struct replica *r)
{
    return r->phase == PHASE_RUNNING && !replica_is_fenced(r) && r->peer_count > 0 &&
           !replica_is_loading(r);
}

void divergence_on_applied(struct replica *r)
{
    if (!compares(r)) return;
    r->divergence.recent[r->applied_index % DIVERGENCE_DIGESTS].index = r->applied_index;
    r->divergence.recent[r->applied_index % DIVERGENCE_DIGESTS].digest = fsm_digest(r->fsm);
    for (uint32_t i = 0; i < r->peer_count; i++) {
        respond(r, &r->peers[i]);
    }
}

void divergence_tick(struct replica *r)
{
    struct divergence *divergence = &r->divergence;
    bool has_voters = false;
    if (r->now.mono_ms < divergence->request_ms) return;
    divergence->request_ms = r->now.mono_ms + r->options.election_timeout_ms;
    if (compares(r) && r->applied_index > 0) {
        divergence->request =
            (struct peer_digest){.index = r->applied_index, .digest = fsm_digest(r->fsm)};
        for (uint32_t i = 0; i < r->peer_count; i++) {
            struct peer *peer = &r->peers[i];
            peer->digest_response.index = 0;
            has_voters = has_voters || peer->voter;
            if (peer->voter && peer_is_connected(r, peer->id)) {
                send_digest(r, peer->id, &divergence->request);
            }
        }
    }
    /* A comparison is overdue only if there is a voter to compare with. */
    if (!has_voters || divergence->compared_ms == 0) divergence->compared_ms = r->now.mono_ms;
}

void divergence_receive(struct replica *r, struct peer *peer, const struct peer_digest *received)
{
    const struct peer_digest *own = &r->divergence.request;
    if (!compares(r)) return;
    if (!received->is_response) {
        peer->digest_request = *received;
        respond(r, peer);
        return;
    }
    if (received->index != own->index) return;
    r->divergence.compared_ms = r->now.mono_ms;
    if (received->digest == own->digest) return;
    peer->digest_response = *received;
    report_difference(r, peer, received->index);
    uint32_t alike = 0;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer_digest *other = &r->peers[i].digest_response;
        bool is_alike = other->index == received->index && other->digest == received->digest;
        if (r->peers[i].voter && is_alike) alike++;
    }
    if (alike >= voters_majority(r)) node_fence_diverged(r, received->index);
}
