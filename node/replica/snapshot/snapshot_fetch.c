/* snapshot_fetch.c - Reads outgoing snapshots on the thread pool.
 *
 * Each work item opens a file or reads one chunk, and followers are served round-robin. The event
 * loop never waits for the disk, and at most one unsent chunk is in memory. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"

/* ---- On a pool thread ---- */

static enum kth_status chunk_read(struct fetching *fetching)
{
    uint8_t *bytes = malloc(PEER_CHUNK_BYTES_MAX);
    if (bytes == NULL) return error_set(&fetching->err, KTH_ERR_NOMEM, "no memory for a chunk");
    enum kth_status status =
        snapshot_raw_read(fetching->reader, fetching->offset, bytes, PEER_CHUNK_BYTES_MAX,
                          &fetching->size, &fetching->err);
    if (status == KTH_OK) {
        struct peer_snapshot_chunk chunk = {.transfer = fetching->transfer,
                                            .offset = fetching->offset,
                                            .bytes = slice_of(bytes, fetching->size)};
        fetching->frame = peer_encode_snapshot_chunk(&chunk, &fetching->frame_size);
        if (fetching->frame == NULL) status = KTH_ERR_NOMEM;
    }
    free(bytes);
    return status;
}

static void fetch_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct fetching *fetching = &r->fetching;
    if (fetching->reader != NULL) {
        fetching->status = chunk_read(fetching);
    } else {
        fetching->status = snapshot_reader_open(fetching->disk, fetching->index, &fetching->reader,
                                                &fetching->meta, &fetching->err);
    }
}

/* ---- On the event loop ---- */

static void fetch_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct fetching *fetching = &r->fetching;
    struct peer *peer = replica_peer(r, fetching->peer);
    fetching->busy = false;
    if (peer != NULL && peer->sending.transfer == fetching->transfer) {
        snapshot_send_fetched(r, peer);
    } else { /* The transfer has ended in the meantime. */
        background_free_add(r, NULL, fetching->reader);
    }
    fetching->reader = NULL;
    free(fetching->frame);
    fetching->frame = NULL;
    snapshot_fetch_next(r);
}

static bool wants_some(const struct sending *sending)
{
    static const uint64_t window = (uint64_t)SNAPSHOT_WINDOW * PEER_CHUNK_BYTES_MAX;
    if (sending->transfer == 0) return false;
    if (sending->reader == NULL) return true;
    return sending->flows && sending->offset_sent < sending->file_bytes &&
           sending->offset_sent - sending->offset_acked < window;
}

/* Returns the next peer, in round-robin order, that needs a read. Returns NULL if there is none. */
static const struct peer *next_in_turn(const struct replica *r)
{
    const struct peer *first = NULL;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        if (!wants_some(&peer->sending)) continue;
        if (peer->id > r->fetching.peer) return peer;
        if (first == NULL) first = peer;
    }
    return first;
}

void snapshot_fetch_next(struct replica *r)
{
    struct fetching *fetching = &r->fetching;
    if (fetching->busy || r->failed || r->phase != PHASE_RUNNING) return;
    const struct peer *peer = next_in_turn(r);
    if (peer == NULL) return;
    fetching->busy = true;
    fetching->disk = r->options.disk;
    fetching->peer = peer->id;
    fetching->transfer = peer->sending.transfer;
    fetching->index = peer->sending.index;
    fetching->reader = peer->sending.reader;
    fetching->offset = peer->sending.offset_sent;
    fetching->work = (struct disk_work){.run = fetch_run, .done = fetch_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &fetching->work);
}

void snapshot_fetch_release(struct replica *r)
{
    struct fetching *fetching = &r->fetching;
    if (!fetching->busy) return;
    snapshot_reader_close(fetching->reader);
    free(fetching->frame);
}
