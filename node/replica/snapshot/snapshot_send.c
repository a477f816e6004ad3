/* snapshot_send.c - Sends the newest snapshot to a follower that needs entries that were already
 * compacted.
 *
 * Chunks travel on a separate connection, and only a few are in flight at a time. snapshot_fetch.c
 * reads them from the file. Each follower has at most one transfer. libraft requests a snapshot
 * after every rejected heartbeat, and these requests are ignored during a transfer (guard j).
 *
 * If the follower stops responding, the leader probes it by resending the message that began the
 * transfer. The follower responds with its offset, and the leader resumes from there. This recovers
 * from both lost frames and a follower restart. The probe interval is short, because the cluster
 * may be unable to commit entries until this follower has caught up. */
#include "node/replica/replica_internal.h"

#define PROBE_MS 500u /* Initial probe interval. */
/* Maximum probe interval. The interval grows to twice the follower's response time. */
#define PROBE_MS_MAX          8000u
#define BACKOFF_MS            1000u /* Backoff after a rejection. Doubles with each rejection. */
#define BACKOFF_DOUBLINGS_MAX 6u    /* Maximum number of doublings. */

void snapshot_send_stop(struct replica *r, struct peer *peer)
{
    const struct snapshot_fetch *fetch = &r->fetch;
    if (peer->outgoing.transfer == 0) return;
    bool is_read = fetch->busy && fetch->transfer == peer->outgoing.transfer;
    /* If a pool thread is using the reader, snapshot_fetch.c closes it. */
    if (!is_read) {
        bundle_close(peer->outgoing.bundle);
        background_free_add(r, NULL, peer->outgoing.reader);
    }
    peer->outgoing = (struct snapshot_outgoing){.transfer = 0};
}

void snapshot_send_stop_all(struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        snapshot_send_stop(r, &r->peers[i]);
    }
}

/* Ends a transfer that failed because the follower has no space or the local file is corrupt. The
 * leader sends the file without verifying its checksums, and takes a new snapshot if the follower
 * finds the file corrupt. The next transfer to this follower starts only after a backoff. */
static void on_rejected(struct replica *r, struct peer *peer, enum kth_status status)
{
    uint32_t doubled = peer->snapshot_rejections < BACKOFF_DOUBLINGS_MAX ? peer->snapshot_rejections
                                                                         : BACKOFF_DOUBLINGS_MAX;
    snapshot_send_stop(r, peer);
    if (status == KTH_ERR_STATE) return; /* The follower needs no more of this transfer. */
    peer->snapshot_rejections++;
    peer->snapshot_retry_ms = r->now.mono_ms + (BACKOFF_MS << doubled);
    bool damaged = status == KTH_ERR_CORRUPT || status == KTH_ERR_FORMAT;
    if (damaged) r->snapshot_task.damaged_index = r->snapshot.index;
    replica_log_event(r, 1, "event=snapshot_refused peer=%llu index=%llu why=\"%s\"%s",
                      (unsigned long long)peer->id, (unsigned long long)r->snapshot.index,
                      kth_status_text(status), damaged ? " next=\"taking a new snapshot\"" : "");
}

static bool send_begin(struct replica *r, struct peer *peer)
{
    struct snapshot_outgoing *outgoing = &peer->outgoing;
    struct peer_snapshot_begin begin = {
        .transfer = outgoing->transfer,
        .term = outgoing->term,
        .last_index = outgoing->index,
        .last_term = outgoing->last_term,
        .file_bytes = outgoing->file_bytes,
        .payload_bytes = outgoing->total_bytes - outgoing->file_bytes,
    };
    size_t size = 0;
    uint8_t *frame = peer_encode_snapshot_begin(&begin, &size);
    if (!outgoing->probed) outgoing->probed_ms = r->now.mono_ms;
    outgoing->probed = true;
    outgoing->probe_ms = r->now.mono_ms + outgoing->probe_interval_ms;
    return peer_send(r, peer->id, NET_CHANNEL_BULK, frame, size);
}

void snapshot_send_start(struct replica *r, struct peer *peer)
{
    struct snapshot_outgoing *outgoing = &peer->outgoing;
    if (outgoing->transfer != 0 || r->snapshot.index == 0) return;
    if (r->now.mono_ms < peer->snapshot_retry_ms) return;
    if (early_sweep_affects(r, r->snapshot.index)) return; /* A new snapshot is already due. */
    if (!r->options.net->ops->connected(r->options.net, peer->id, NET_CHANNEL_BULK)) return;
    uint64_t term = raft_current_term(&r->raft);
    *outgoing = (struct snapshot_outgoing){
        .transfer = term << 32 | ++r->fetch.transfer_last, /* Transfer ids are never reused. */
        .term = term,
        .index = r->snapshot.index,
        .probe_interval_ms = PROBE_MS,
    };
    peer->reached_index = outgoing->index;
    log_retention_note_progress(r, peer);
    snapshot_fetch_next(r);
}

/* Handles the result of opening the snapshot file. */
static void on_opened(struct replica *r, struct peer *peer, struct snapshot_fetch *fetch)
{
    struct snapshot_outgoing *outgoing = &peer->outgoing;
    enum kth_status status = fetch->status;
    if (status == KTH_ERR_CORRUPT) {
        on_rejected(r, peer, status);
        return;
    }
    /* Either a newer snapshot has replaced the file, or another program has deleted the file. */
    if (status == KTH_ERR_NOT_FOUND) replica_replace_snapshot(r, outgoing->index);
    if (status == KTH_ERR_NOMEM || status == KTH_ERR_NOT_FOUND) { /* libraft will retry. */
        snapshot_send_stop(r, peer);
        return;
    }
    if (status != KTH_OK) {
        replica_fail(r, &fetch->err);
        return;
    }
    outgoing->reader = fetch->reader;
    outgoing->bundle = fetch->bundle;
    outgoing->last_term = fetch->meta.term;
    outgoing->file_bytes = fetch->meta.file_bytes;
    outgoing->total_bytes = fetch->meta.file_bytes + fetch->meta.payloads.bytes;
    if (!send_begin(r, peer)) {
        snapshot_send_stop(r, peer);
        return;
    }
    replica_log_event(r, 2, "event=snapshot_send peer=%llu index=%llu bytes=%llu",
                      (unsigned long long)peer->id, (unsigned long long)outgoing->index,
                      (unsigned long long)outgoing->file_bytes);
}

void snapshot_send_fetched(struct replica *r, struct peer *peer)
{
    struct snapshot_fetch *fetch = &r->fetch;
    struct snapshot_outgoing *outgoing = &peer->outgoing;
    if (outgoing->reader == NULL) {
        on_opened(r, peer, fetch);
    } else if (fetch->status == KTH_ERR_NOMEM) {
        outgoing->streaming = false; /* Pause until the next probe. */
    } else if (fetch->status == KTH_ERR_CORRUPT) {
        on_rejected(r, peer, fetch->status); /* The manifest is damaged. */
    } else if (fetch->status != KTH_OK) {
        replica_fail(r, &fetch->err);
        /* Send the chunk only if the transfer still needs this offset. */
    } else if (fetch->offset == outgoing->offset_sent) {
        outgoing->streaming =
            peer_send(r, peer->id, NET_CHANNEL_BULK, fetch->frame, fetch->frame_size);
        fetch->frame = NULL; /* peer_send() took ownership. */
        if (outgoing->streaming) outgoing->offset_sent += fetch->size;
    }
}

/* Raises the probe interval to twice the observed response time. If probes were sent faster than
 * the follower responds, a late response would be mistaken for the loss of the chunks in flight. */
static void adapt_probe_interval(struct replica *r, struct snapshot_outgoing *outgoing)
{
    uint64_t probe_interval_ms = 2 * (r->now.mono_ms - outgoing->probed_ms);
    if (probe_interval_ms > PROBE_MS_MAX) probe_interval_ms = PROBE_MS_MAX;
    if (probe_interval_ms > outgoing->probe_interval_ms) {
        outgoing->probe_interval_ms = probe_interval_ms;
    }
}

void snapshot_send_ack(struct replica *r, struct peer *peer, const struct peer_snapshot_ack *ack)
{
    struct snapshot_outgoing *outgoing = &peer->outgoing;
    if (outgoing->transfer == 0 || ack->transfer != outgoing->transfer) return;
    if (ack->status != KTH_OK || ack->offset > outgoing->total_bytes) {
        on_rejected(r, peer, (enum kth_status)ack->status);
        return;
    }
    bool continues = ack->offset > outgoing->offset_acked;
    if (!continues && !outgoing->probed) return; /* A late acknowledgment. */
    /* A probe response without progress means that the chunks sent before the probe were lost. */
    if (!continues || ack->offset > outgoing->offset_sent) outgoing->offset_sent = ack->offset;
    outgoing->offset_acked = ack->offset;
    if (outgoing->probed) adapt_probe_interval(r, outgoing);
    outgoing->probed = false;
    outgoing->probe_ms = r->now.mono_ms + outgoing->probe_interval_ms;
    /* A follower that has the whole file counts as making progress, however long the installation
     * takes. */
    bool installs = ack->offset == outgoing->total_bytes;
    if (continues) peer->stored_ms = r->now.mono_ms;
    if (continues || installs) log_retention_note_progress(r, peer);
    outgoing->streaming = true;
    snapshot_fetch_next(r);
}

void snapshot_send_connected(struct peer *peer)
{
    peer->outgoing.probed = false;
    peer->outgoing.probe_ms = 0;
    peer->outgoing.probe_interval_ms = PROBE_MS;
}

void snapshot_send_on_append_result(struct replica *r, struct peer *peer, uint64_t last_index)
{
    const struct snapshot_outgoing *outgoing = &peer->outgoing;
    bool all = outgoing->reader != NULL && outgoing->offset_acked == outgoing->total_bytes;
    if (outgoing->transfer == 0 || !all || last_index != outgoing->index) return;
    peer->snapshot_rejections = 0;
    snapshot_send_stop(r, peer);
}

static bool is_obsolete(struct replica *r, const struct peer *peer)
{
    const struct snapshot_outgoing *outgoing = &peer->outgoing;
    if (!replica_is_leader(r) || raft_current_term(&r->raft) != outgoing->term) return true;
    /* The next transfer uses the newest snapshot, and skips the payloads that have arrived. */
    bool sends_payloads = outgoing->offset_acked < outgoing->total_bytes &&
                          outgoing->file_bytes < outgoing->total_bytes;
    if (sends_payloads && replica_snapshot_is_evicted(r, outgoing->index)) return true;
    raft_index match = 0;
    if (raft_match_index(&r->raft, peer->id, &match) == 0 && match >= outgoing->index) return true;
    return log_retention_is_abandoned(r, peer);
}

void snapshot_send_check(struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        struct peer *peer = &r->peers[i];
        const struct snapshot_outgoing *outgoing = &peer->outgoing;
        if (outgoing->transfer == 0) continue;
        if (is_obsolete(r, peer)) {
            snapshot_send_stop(r, peer);
        } else if (outgoing->reader != NULL && r->now.mono_ms >= outgoing->probe_ms) {
            (void)send_begin(r, peer);
        }
    }
}
