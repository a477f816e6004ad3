/* snapshot_send.c - Sends the newest snapshot to a follower that is too far behind for the log.
 *
 * Chunks travel on a separate connection, with a small window of them in flight. snapshot_fetch.c
 * reads them from the file. Each follower has at most one transfer. libraft requests a snapshot
 * after every rejected heartbeat, and these requests are ignored during a transfer (guard j).
 *
 * If the follower goes quiet, the leader resends the begin message as a probe. The follower
 * responds with its offset, and the leader resumes from there. This recovers from both lost frames
 * and a follower restart. The probe interval is short, because the cluster cannot commit while it
 * needs this follower for a majority. */
#include "node/replica/replica_internal.h"

#define ASK_MS     500u  /* Initial probe interval. */
#define ASK_MS_MAX 8000u /* The interval grows to twice the response time, up to this limit. */
#define PAUSE_MS   1000u /* Backoff after a rejection. It doubles with each further one. */
#define PAUSE_MAX  6u    /* Maximum number of doublings. */

void snapshot_send_stop(struct replica *r, struct peer *peer)
{
    const struct fetching *fetching = &r->fetching;
    if (peer->sending.transfer == 0) return;
    bool is_read = fetching->busy && fetching->transfer == peer->sending.transfer;
    /* If a pool thread is using the reader, fetch_done() closes it. */
    if (!is_read) background_free_add(r, NULL, peer->sending.reader);
    peer->sending = (struct sending){.transfer = 0};
}

void snapshot_send_stop_all(struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        snapshot_send_stop(r, &r->peers[i]);
    }
}

/* Ends a transfer that failed because the follower has no space or the local file is corrupt. The
 * leader sends the file without verifying its checksums, and takes a new snapshot if it turns out
 * to be corrupt. libraft's next request is honored after a backoff. */
static void refused(struct replica *r, struct peer *peer, enum kth_status status)
{
    uint32_t doubled = peer->snapshot_refusals < PAUSE_MAX ? peer->snapshot_refusals : PAUSE_MAX;
    snapshot_send_stop(r, peer);
    if (status == KTH_ERR_STATE) return; /* The follower no longer needs a snapshot. */
    peer->snapshot_refusals++;
    peer->snapshot_again_ms = r->now.mono_ms + (PAUSE_MS << doubled);
    bool damaged = status == KTH_ERR_CORRUPT || status == KTH_ERR_FORMAT;
    if (damaged) r->taking.damaged = true;
    replica_log_event(r, 1, "event=snapshot_refused peer=%llu index=%llu why=\"%s\"%s",
                      (unsigned long long)peer->id, (unsigned long long)r->snapshot.index,
                      kth_status_text(status), damaged ? " next=\"a new one is taken\"" : "");
}

static bool send_begin(struct replica *r, struct peer *peer)
{
    struct sending *sending = &peer->sending;
    struct peer_snapshot_begin begin = {
        .transfer = sending->transfer,
        .term = sending->term,
        .last_index = sending->index,
        .last_term = sending->last_term,
        .file_bytes = sending->file_bytes,
    };
    size_t size = 0;
    uint8_t *frame = peer_encode_snapshot_begin(&begin, &size);
    if (!sending->asked) sending->asked_ms = r->now.mono_ms;
    sending->asked = true;
    sending->ask_ms = r->now.mono_ms + sending->patience_ms;
    return peer_send(r, peer->id, NET_CHANNEL_BULK, frame, size);
}

void snapshot_send_start(struct replica *r, struct peer *peer)
{
    struct sending *sending = &peer->sending;
    if (sending->transfer != 0 || r->snapshot.index == 0) return;
    if (r->now.mono_ms < peer->snapshot_again_ms) return;
    if (!r->options.net->ops->connected(r->options.net, peer->id, NET_CHANNEL_BULK)) return;
    uint64_t term = raft_current_term(&r->raft);
    *sending = (struct sending){
        .transfer = term << 32 | ++r->fetching.transfer_last, /* Never reused. */
        .term = term,
        .index = r->snapshot.index,
        .patience_ms = ASK_MS,
    };
    peer->reached_index = sending->index;
    log_retention_note_progress(r, peer);
    snapshot_fetch_next(r);
}

/* Handles the result of opening the snapshot file. */
static void opened(struct replica *r, struct peer *peer, struct fetching *fetching)
{
    struct sending *sending = &peer->sending;
    enum kth_status status = fetching->status;
    if (status == KTH_ERR_CORRUPT) {
        refused(r, peer, status);
        return;
    }
    bool is_old = status == KTH_ERR_NOT_FOUND && r->snapshot.index != sending->index;
    if (status == KTH_ERR_NOMEM || is_old) { /* libraft will retry. */
        snapshot_send_stop(r, peer);
        return;
    }
    if (status != KTH_OK) {
        replica_fail(r, &fetching->err);
        return;
    }
    sending->reader = fetching->reader;
    sending->last_term = fetching->meta.term;
    sending->file_bytes = fetching->meta.file_bytes;
    if (!send_begin(r, peer)) {
        snapshot_send_stop(r, peer);
        return;
    }
    replica_log_event(r, 2, "event=snapshot_send peer=%llu index=%llu bytes=%llu",
                      (unsigned long long)peer->id, (unsigned long long)sending->index,
                      (unsigned long long)sending->file_bytes);
}

void snapshot_send_fetched(struct replica *r, struct peer *peer)
{
    struct fetching *fetching = &r->fetching;
    struct sending *sending = &peer->sending;
    if (sending->reader == NULL) {
        opened(r, peer, fetching);
    } else if (fetching->status == KTH_ERR_NOMEM) {
        sending->flows = false; /* Pause until the next probe. */
    } else if (fetching->status != KTH_OK) {
        replica_fail(r, &fetching->err);
        /* Otherwise the chunk is no longer needed. */
    } else if (fetching->offset == sending->offset_sent) {
        sending->flows =
            peer_send(r, peer->id, NET_CHANNEL_BULK, fetching->frame, fetching->frame_size);
        fetching->frame = NULL; /* peer_send() took ownership. */
        if (sending->flows) sending->offset_sent += fetching->size;
    }
}

/* Raises the probe interval to twice the observed response time. If probes were sent faster than
 * the follower responds, a late response would be mistaken for the loss of the chunks in flight. */
static void learn_patience(struct replica *r, struct sending *sending)
{
    uint64_t patience_ms = 2 * (r->now.mono_ms - sending->asked_ms);
    if (patience_ms > ASK_MS_MAX) patience_ms = ASK_MS_MAX;
    if (patience_ms > sending->patience_ms) sending->patience_ms = patience_ms;
}

void snapshot_send_ack(struct replica *r, struct peer *peer, const struct peer_snapshot_ack *ack)
{
    struct sending *sending = &peer->sending;
    if (sending->transfer == 0 || ack->transfer != sending->transfer) return;
    if (ack->status != KTH_OK || ack->offset > sending->file_bytes) {
        refused(r, peer, (enum kth_status)ack->status);
        return;
    }
    bool goes_on = ack->offset > sending->offset_acked;
    if (!goes_on && !sending->asked) return; /* A late acknowledgment. */
    /* A probe response without progress means that the chunks sent before the probe were lost. */
    if (!goes_on || ack->offset > sending->offset_sent) sending->offset_sent = ack->offset;
    sending->offset_acked = ack->offset;
    if (sending->asked) learn_patience(r, sending);
    sending->asked = false;
    sending->ask_ms = r->now.mono_ms + sending->patience_ms;
    bool installs = ack->offset == sending->file_bytes; /* Installation has no time limit. */
    if (goes_on || installs) log_retention_note_progress(r, peer);
    sending->flows = true;
    snapshot_fetch_next(r);
}

void snapshot_send_connected(struct peer *peer)
{
    peer->sending.asked = false;
    peer->sending.ask_ms = 0;
    peer->sending.patience_ms = ASK_MS;
}

void snapshot_send_heard(struct replica *r, struct peer *peer, uint64_t last_index)
{
    const struct sending *sending = &peer->sending;
    bool all = sending->reader != NULL && sending->offset_acked == sending->file_bytes;
    if (sending->transfer == 0 || !all || last_index != sending->index) return;
    peer->snapshot_refusals = 0;
    snapshot_send_stop(r, peer);
}

static bool is_over(struct replica *r, const struct peer *peer)
{
    const struct sending *sending = &peer->sending;
    if (!replica_is_leader(r) || raft_current_term(&r->raft) != sending->term) return true;
    raft_index match = 0;
    if (raft_match_index(&r->raft, peer->id, &match) == 0 && match >= sending->index) return true;
    return log_retention_is_abandoned(r, peer);
}

void snapshot_send_check(struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        struct peer *peer = &r->peers[i];
        const struct sending *sending = &peer->sending;
        if (sending->transfer == 0) continue;
        if (is_over(r, peer)) {
            snapshot_send_stop(r, peer);
        } else if (sending->reader != NULL && r->now.mono_ms >= sending->ask_ms) {
            (void)send_begin(r, peer);
        }
    }
}
