/* repair_server.c - Supplies payloads to peers whose copies are damaged. The hash in the request
 * proves that the bytes are right, so the server does not consult the state. */
#include "node/replica/replica_internal.h"

static uint8_t *response_encode(const struct payload_ref *ref, const uint8_t *bytes,
                                size_t *size_out)
{
    const struct peer_payload response = {*ref, slice_of(bytes, bytes == NULL ? 0 : ref->size)};
    return peer_encode_payload(PEER_FRAME_PAYLOAD, &response, size_out);
}

static void read_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct repair_server *server = &r->payloads.server;
    struct payload_files files = {.dir = replica_payload_dir(r)};
    uint8_t *bytes = malloc(server->ref.size);
    struct error ignored;
    bool is_intact =
        bytes != NULL && payload_files_load(&files, &server->ref, bytes, &ignored) == KTH_OK;
    payload_files_close(&files);
    server->frame = response_encode(&server->ref, is_intact ? bytes : NULL, &server->frame_size);
    free(bytes);
}

static void waiting_remove(struct repair_server *server, uint32_t at)
{
    server->count--;
    memmove(server->waiting + at, server->waiting + at + 1,
            (server->count - at) * sizeof(server->waiting[0]));
}

static void read_next(struct replica *r);

static void read_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct repair_server *server = &r->payloads.server;
    server->busy = false;
    if (r->failed || r->phase != PHASE_RUNNING) return;
    (void)peer_send(r, server->peer, NET_CHANNEL_BULK, server->frame, server->frame_size);
    server->frame = NULL;
    read_next(r);
}

static void read_next(struct replica *r)
{
    struct repair_server *server = &r->payloads.server;
    if (server->busy || server->count == 0) return;
    server->peer = server->waiting[0].peer;
    server->ref = server->waiting[0].ref;
    waiting_remove(server, 0);
    server->busy = true;
    server->work = (struct disk_work){.run = read_run, .done = read_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &server->work);
}

void repair_on_request(struct replica *r, uint64_t from, const struct payload_ref *ref)
{
    struct repair_server *server = &r->payloads.server;
    struct peer *peer = replica_peer(r, from);
    /* The next batch may have to wait behind this response. A running batch is ahead of it. */
    if (peer != NULL && r->payloads.repair.batch.count == 0) {
        peer->repair.busy_until_ms = r->now.mono_ms + REPAIR_STALL_MS;
    }
    const uint8_t *bytes = tail_find(&r->payloads.tail, ref);
    if (bytes != NULL) {
        size_t size = 0;
        uint8_t *frame = response_encode(ref, bytes, &size);
        (void)peer_send(r, from, NET_CHANNEL_BULK, frame, size);
        return;
    }
    uint32_t count = 0;
    uint32_t oldest = 0;
    for (uint32_t i = 0; i < server->count; i++) {
        if (server->waiting[i].peer == from && count++ == 0) oldest = i;
    }
    if (count == REPAIR_BATCH_MAX) waiting_remove(server, oldest);
    if (server->count == PEERS_MAX * REPAIR_BATCH_MAX) return;
    server->waiting[server->count].peer = from;
    server->waiting[server->count++].ref = *ref;
    read_next(r);
}
