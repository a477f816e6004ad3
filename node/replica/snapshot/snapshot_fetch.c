/* snapshot_fetch.c - Reads outgoing snapshots on the thread pool.
 *
 * Each work item opens a file or reads one chunk, and followers are served round-robin. The event
 * loop never waits for the disk, and at most one unsent chunk is in memory. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"

/* ---- On a pool thread ---- */

static enum kth_status chunk_read(struct snapshot_fetch *fetch)
{
    uint8_t *bytes = malloc(PEER_CHUNK_BYTES_MAX);
    if (bytes == NULL) {
        return error_set(&fetch->err, KTH_ERR_NOMEM,
                         "out of memory while reading a snapshot chunk");
    }
    enum kth_status status = snapshot_raw_read(fetch->reader, fetch->offset, bytes,
                                               PEER_CHUNK_BYTES_MAX, &fetch->size, &fetch->err);
    if (status == KTH_OK) {
        struct peer_snapshot_chunk chunk = {.transfer = fetch->transfer,
                                            .offset = fetch->offset,
                                            .bytes = slice_of(bytes, fetch->size)};
        fetch->frame = peer_encode_snapshot_chunk(&chunk, &fetch->frame_size);
        if (fetch->frame == NULL) status = KTH_ERR_NOMEM;
    }
    free(bytes);
    return status;
}

static void fetch_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct snapshot_fetch *fetch = &r->fetch;
    if (fetch->reader != NULL) {
        fetch->status = chunk_read(fetch);
    } else {
        fetch->status = snapshot_reader_open(fetch->disk, fetch->index, &fetch->reader,
                                             &fetch->meta, &fetch->err);
    }
}

/* ---- On the event loop ---- */

static void fetch_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct snapshot_fetch *fetch = &r->fetch;
    struct peer *peer = replica_peer(r, fetch->peer);
    fetch->busy = false;
    if (peer != NULL && peer->outgoing.transfer == fetch->transfer) {
        snapshot_send_fetched(r, peer);
    } else { /* The transfer has ended in the meantime. */
        background_free_add(r, NULL, fetch->reader);
    }
    fetch->reader = NULL;
    free(fetch->frame);
    fetch->frame = NULL;
    snapshot_fetch_next(r);
}

static bool needs_read(const struct snapshot_outgoing *outgoing)
{
    static const uint64_t window = (uint64_t)SNAPSHOT_WINDOW * PEER_CHUNK_BYTES_MAX;
    if (outgoing->transfer == 0) return false;
    if (outgoing->reader == NULL) return true;
    return outgoing->streaming && outgoing->offset_sent < outgoing->file_bytes &&
           outgoing->offset_sent - outgoing->offset_acked < window;
}

/* Returns the next peer, in round-robin order, that needs a read. Returns NULL if there is none. */
static const struct peer *next_peer(const struct replica *r)
{
    const struct peer *first = NULL;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        if (!needs_read(&peer->outgoing)) continue;
        if (peer->id > r->fetch.peer) return peer;
        if (first == NULL) first = peer;
    }
    return first;
}

void snapshot_fetch_next(struct replica *r)
{
    struct snapshot_fetch *fetch = &r->fetch;
    if (fetch->busy || r->failed || r->phase != PHASE_RUNNING) return;
    const struct peer *peer = next_peer(r);
    if (peer == NULL) return;
    fetch->busy = true;
    fetch->disk = r->options.disk;
    fetch->peer = peer->id;
    fetch->transfer = peer->outgoing.transfer;
    fetch->index = peer->outgoing.index;
    fetch->reader = peer->outgoing.reader;
    fetch->offset = peer->outgoing.offset_sent;
    fetch->work = (struct disk_work){.run = fetch_run, .done = fetch_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &fetch->work);
}

void snapshot_fetch_release(struct replica *r)
{
    struct snapshot_fetch *fetch = &r->fetch;
    if (!fetch->busy) return;
    snapshot_reader_close(fetch->reader);
    free(fetch->frame);
}
