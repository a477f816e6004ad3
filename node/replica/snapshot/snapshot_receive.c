/* snapshot_receive.c - Receives and installs a snapshot from the leader.
 *
 * A pool thread (snapshot_store.c) writes the chunks to a temporary file. A chunk is acknowledged
 * only after it is written, so at most one window of chunks waits in memory. When the file is
 * complete, the pool thread verifies it, restores a new state machine from it, and renames it. The
 * old state machine stays in use until then. If the old state is large, the new one is restored only
 * after the installation (snapshot_load.h).
 *
 * The event loop then installs the snapshot in a single step. It passes the snapshot to libraft
 * (guard j), empties the log, swaps the state machines, and reports completion to libraft.
 *
 * A crash before the rename leaves the old state. After the rename, recovery finds that the log
 * does not reach the snapshot, and empties the log.
 *
 * After a transfer has found the disk full, the next one only frees space (early_sweep.h). */
#include <stdlib.h>

#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

#define PROGRESS_LOG_MS 10000u

static void send_ack(struct replica *r, enum kth_status status)
{
    const struct snapshot_incoming *incoming = &r->incoming;
    struct peer_snapshot_ack ack = {
        .transfer = incoming->transfer, .offset = incoming->offset, .status = (uint16_t)status};
    size_t size = 0;
    uint8_t *frame = peer_encode_snapshot_ack(&ack, &size);
    (void)peer_send(r, incoming->from, NET_CHANNEL_BULK, frame, size);
}

/* ---- Scheduling work on the thread pool ---- */

static void store_done(struct disk_work *work);

static bool has_work(const struct snapshot_incoming *incoming)
{
    const struct snapshot_store *store = &incoming->store;
    if (incoming->transfer == 0) return snapshot_store_is_open(store); /* Clean up. */
    if (store->is_stored) return false;
    bool is_open = snapshot_store_is_open(store) && store->file_transfer == incoming->transfer;
    return !is_open || incoming->waiting.count > 0 || incoming->offset == incoming->total_bytes;
}

/* Returns the address below which this node has every payload of the incoming snapshot on disk. A job
 * gets its reference from a new address or from an existing job, so a later state needs no payload
 * that an earlier state has dropped. */
static uint64_t payloads_durable(const struct replica *r)
{
    const struct snapshot_incoming *incoming = &r->incoming;
    uint64_t applied = r->payloads.tail.durable;
    bool resumes = incoming->progress.index <= incoming->last_index;
    return resumes && incoming->progress.address > applied ? incoming->progress.address : applied;
}

static void store_next(struct replica *r)
{
    struct snapshot_incoming *incoming = &r->incoming;
    struct snapshot_store *store = &incoming->store;
    if (store->busy || r->failed || r->phase != PHASE_RUNNING || !has_work(incoming)) return;
    bool is_open = snapshot_store_is_open(store) && store->file_transfer == incoming->transfer;
    store->busy = true;
    store->disk = r->options.disk;
    store->fsm_options = &r->options.fsm;
    store->transfer = incoming->transfer;
    store->last_index = incoming->last_index;
    store->last_term = incoming->last_term;
    store->file_bytes = incoming->file_bytes;
    store->payload_bytes = incoming->total_bytes - incoming->file_bytes;
    store->payloads_durable = payloads_durable(r);
    store->verify = is_open && incoming->offset == incoming->total_bytes;
    store->has_damage = !address_range_is_empty(incoming->progress.damaged);
    store->only_sweeps = incoming->only_sweeps;
    store->early_sweep = r->payloads.early_sweep;
    store->restores_later = snapshot_load_is_needed(r);
    if (is_open) {
        store->chunks = incoming->waiting;
        incoming->waiting.count = 0;
    }
    store->end = is_open ? incoming->offset_received : 0;
    store->work = (struct disk_work){.run = snapshot_store_run, .done = store_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &store->work);
}

/* Releases what the store has prepared for an installation that will not happen. */
static void drop_stored(struct replica *r)
{
    struct snapshot_store *store = &r->incoming.store;
    if (!store->is_stored) return;
    background_free_add(r, store->fsm, store->reader);
    store->fsm = NULL;
    store->reader = NULL;
    store->is_stored = false;
}

/* Abandons the transfer. Anything that the pool thread is using is released when its work ends. */
static void abandon(struct replica *r)
{
    struct snapshot_incoming *incoming = &r->incoming;
    incoming->transfer = 0;
    chunk_list_free(&incoming->waiting);
    if (!incoming->store.busy) drop_stored(r);
}

static void abandon_and_clean_up(struct replica *r)
{
    abandon(r);
    store_next(r);
}

void snapshot_receive_release(struct replica *r)
{
    struct snapshot_store *store = &r->incoming.store;
    chunk_list_free(&r->incoming.waiting);
    chunk_list_free(&store->chunks);
    snapshot_store_abort(store);
    fsm_free(store->fsm);
}

static void reject(struct replica *r, enum kth_status status)
{
    send_ack(r, status);
    abandon_and_clean_up(r);
}

/* Ends the transfer after an error. An I/O error also stops the node, but a full disk does not. */
static void receive_failed(struct replica *r, enum kth_status status, const struct error *err)
{
    replica_log_event(r, 1, "event=snapshot_receive_failed error=\"%s\"", err->text);
    if (status == KTH_ERR_IO) replica_fail(r, err);
    if (status == KTH_ERR_NOSPACE) r->incoming.unfit_index = r->incoming.last_index;
    reject(r, status);
}

/* ---- Chunks ---- */

/* Reports the current offset to the leader. If chunks are being written, their acknowledgment
 * serves as the report. */
static void report_offset(struct replica *r)
{
    const struct snapshot_store *store = &r->incoming.store;
    if (!store->busy || store->verify) send_ack(r, KTH_OK);
}

void snapshot_receive_begin(struct replica *r, const struct peer *from,
                            const struct peer_snapshot_begin *begin)
{
    struct snapshot_incoming *incoming = &r->incoming;
    if (incoming->transfer != 0) {
        if (begin->transfer == incoming->transfer) {
            report_offset(r);
            return;
        }
        if (begin->term < incoming->term) return;
        /* If the current file is complete, keep it. The leader will retry the new transfer. */
        if (incoming->offset == incoming->total_bytes) return;
        abandon(r);
    }
    incoming->transfer = begin->transfer;
    incoming->from = from->id;
    incoming->term = begin->term;
    incoming->last_index = begin->last_index;
    incoming->last_term = begin->last_term;
    incoming->file_bytes = begin->file_bytes;
    incoming->total_bytes = begin->file_bytes + begin->payload_bytes;
    incoming->offset = incoming->offset_received = 0;
    incoming->logged_ms = r->now.mono_ms;
    if (begin->term < raft_current_term(&r->raft) || begin->last_index <= r->applied_index) {
        reject(r, KTH_ERR_STATE);
        return;
    }
    bool has_payloads = begin->payload_bytes > 0 || r->payloads.tail.end > 0;
    incoming->only_sweeps = has_payloads && incoming->unfit_index > r->applied_index;
    if (incoming->only_sweeps) early_sweep_begin(r, begin->last_index);
    store_next(r);
}

void snapshot_receive_chunk(struct replica *r, const struct peer *from,
                            const struct peer_snapshot_chunk *chunk)
{
    struct snapshot_incoming *incoming = &r->incoming;
    struct chunk_list *waiting = &incoming->waiting;
    if (incoming->transfer == 0 || waiting->count == SNAPSHOT_WINDOW) return;
    if (chunk->transfer != incoming->transfer || from->id != incoming->from) return;
    /* Drop duplicate and out-of-order chunks. Reused payloads may end within a chunk. */
    uint64_t known = incoming->offset_received - chunk->offset;
    if (chunk->offset > incoming->offset_received || known >= chunk->bytes.size) return;
    size_t size = chunk->bytes.size - (size_t)known;
    /* A fenced node writes the payloads of uncommitted entries, which must not be overwritten. */
    if (r->fence.is_set) return;
    /* Payloads are accepted only after the file has shown which of them to skip. */
    uint64_t end =
        incoming->offset < incoming->file_bytes ? incoming->file_bytes : incoming->total_bytes;
    if (incoming->offset_received == end && end < incoming->total_bytes) return;
    if (size > end - incoming->offset_received) {
        reject(r, KTH_ERR_TOO_LARGE);
        return;
    }
    /* NOLINTNEXTLINE(clang-analyzer-optin.portability.UnixAPI): known < chunk->bytes.size */
    uint8_t *bytes = malloc(size);
    if (bytes == NULL) return; /* Treat the chunk as lost. */
    memcpy(bytes, chunk->bytes.data + known, size);
    waiting->at[waiting->count].offset = incoming->offset_received;
    waiting->at[waiting->count].bytes = bytes;
    waiting->at[waiting->count++].size = size;
    incoming->offset_received += size;
    store_next(r);
}

/* ---- Installation ---- */

/* Passes the complete snapshot to libraft. If libraft accepts the snapshot, driver_step() calls
 * snapshot_receive_installed(). Otherwise libraft informs the leader that the snapshot is no longer
 * needed. @leader need not be the node that sent the snapshot, because a snapshot holds only
 * committed state. */
static void step_install(struct replica *r, const struct peer *leader)
{
    const struct snapshot_meta *meta = &r->incoming.store.meta;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT};
    struct raft_install_snapshot *install = &message.install_snapshot;
    message.server_id = leader->id;
    message.server_address = leader->address;
    install->version = 0;
    install->term = raft_current_term(&r->raft);
    install->last_index = meta->index;
    install->last_term = meta->term;
    install->conf_index = meta->configuration_index;
    struct slice configuration = slice_of(meta->configuration, meta->configuration_size);
    if (peer_configuration_decode(configuration, &install->conf) != KTH_OK) {
        replica_log_event(r, 1,
                          "event=snapshot_receive_failed error=\"the snapshot's list of cluster "
                          "members is invalid\"");
        return;
    }
    install->data.base = raft_malloc(1); /* A placeholder. The real data is in the file. */
    install->data.len = 1;
    if (install->data.base == NULL) {
        raft_configuration_close(&install->conf);
        return;
    }
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = &message;
    (void)driver_step(r, &event);
}

void snapshot_receive_continue(struct replica *r)
{
    struct snapshot_incoming *incoming = &r->incoming;
    const struct snapshot_store *store = &incoming->store;
    if (store->busy || !store->is_stored || r->snapshot_task.busy || replica_is_loading(r)) return;
    /* The installation drops the blocks that are being written. */
    if (r->payloads.tail.busy) return;
    if (!replica_is_leader(r) && store->meta.index > r->applied_index) {
        const struct peer *leader = replica_peer(r, replica_leader_id(r));
        if (leader == NULL) return; /* snapshot_receive_check() will retry. */
        step_install(r, leader);
    }
    if (incoming->transfer != 0) abandon_and_clean_up(r); /* The snapshot was no longer needed. */
}

void snapshot_receive_check(struct replica *r)
{
    const struct snapshot_incoming *incoming = &r->incoming;
    if (incoming->transfer == 0) return;
    bool continues = incoming->term == raft_current_term(&r->raft) && !replica_is_leader(r) &&
                     incoming->last_index > r->applied_index;
    if (incoming->offset == incoming->total_bytes) {
        snapshot_receive_continue(r);
    } else if (!continues) {
        abandon_and_clean_up(r); /* The sender is no longer the leader, or the log has caught up. */
    }
}

static void note_progress(struct snapshot_incoming *incoming)
{
    struct bundle *bundle = incoming->store.bundle;
    /* Skipping payloads moves the offset ahead of the chunks. */
    if (incoming->offset_received <= incoming->offset) {
        incoming->offset_received = incoming->offset;
        chunk_list_free(&incoming->waiting);
    }
    address_range_extend(&incoming->progress.damaged, bundle_take_damaged_range(bundle));
    if (bundle_synced_address(bundle) == 0) return;
    incoming->progress.index = incoming->last_index;
    incoming->progress.address = bundle_synced_address(bundle);
}

static void log_progress(struct replica *r)
{
    struct snapshot_incoming *incoming = &r->incoming;
    if (r->now.mono_ms - incoming->logged_ms < PROGRESS_LOG_MS) return;
    incoming->logged_ms = r->now.mono_ms;
    replica_log_event(r, 2, "event=snapshot_progress index=%llu from=%llu bytes=%llu total=%llu",
                      (unsigned long long)incoming->last_index, (unsigned long long)incoming->from,
                      (unsigned long long)incoming->offset,
                      (unsigned long long)incoming->total_bytes);
}

static void store_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct snapshot_incoming *incoming = &r->incoming;
    struct snapshot_store *store = &incoming->store;
    store->busy = false;
    /* If the replica is stopping, replica_free() cleans up. */
    if (!replica_is_up(r) || store->status == KTH_ERR_CLOSED) return;
    if (store->transfer != incoming->transfer) {
        drop_stored(r);
    } else if (store->status != KTH_OK) {
        receive_failed(r, store->status, &store->err);
    } else if (store->sweep != NULL && stream_sweep_is_done(store->sweep)) {
        incoming->unfit_index = 0;
        reject(r, KTH_ERR_STATE); /* The leader starts the next transfer without a backoff. */
    } else if (store->verify) {
        snapshot_receive_continue(r);
    } else if (store->transfer != 0) {
        incoming->offset = store->end;
        if (store->bundle != NULL) note_progress(incoming);
        log_progress(r);
        send_ack(r, KTH_OK);
    }
    store_next(r);
    (void)driver_settle(r);
}

static void replace_state(struct replica *r)
{
    struct snapshot_store *store = &r->incoming.store;
    if (r->options.on_gap != NULL) r->options.on_gap(r->options.context);
    if (store->restores_later) {
        snapshot_load_start(r, store->reader);
    } else {
        background_free_add(r, r->fsm, NULL);
        r->fsm = store->fsm;
        payloads_attach(r);
    }
    store->fsm = NULL;
    store->reader = NULL;
    store->is_stored = false;
}

/* Replaces the log and the state machine with the received snapshot. */
static void switch_to_snapshot(struct replica *r)
{
    struct snapshot_incoming *incoming = &r->incoming;
    const struct snapshot_meta *meta = &incoming->store.meta;
    pending_writes_cancel(&r->writes);
    log_cache_reset(&r->log, meta->index + 1);
    (void)wal_reset(r->wal, meta->index + 1);
    r->snapshot = *meta;
    replace_state(r);
    recheck_add_received(r, address_range_take(&incoming->progress.damaged));
    incoming->transfer = 0;
    r->applied_index = meta->index;
    r->applied_term = meta->term;
    if (r->commit_max < meta->index) r->commit_max = meta->index;
    r->configuration_index = meta->configuration_index;
    r->configuration_size = meta->configuration_size;
    memcpy(r->configuration, meta->configuration, meta->configuration_size);
    (void)members_decode(slice_of(r->configuration, r->configuration_size), &r->committed);
    configuration_applied(r);
    apply_fail_unknown(r, meta->index);
}

void snapshot_receive_installed(struct replica *r, struct raft_update *update)
{
    const struct snapshot_incoming *incoming = &r->incoming;
    KTH_ASSERT(incoming->store.is_stored);
    KTH_ASSERT(update->snapshot.metadata.index == incoming->store.meta.index);
    raft_free(update->snapshot.chunk.base);
    switch_to_snapshot(r);
    replica_log_event(r, 2, "event=snapshot_installed index=%llu from=%llu",
                      (unsigned long long)r->snapshot.index, (unsigned long long)incoming->from);
    struct raft_event event = {.type = RAFT_PERSISTED_SNAPSHOT};
    event.persisted_snapshot.metadata = update->snapshot.metadata;
    event.persisted_snapshot.offset = 0;
    event.persisted_snapshot.last = true;
    if (!driver_step(r, &event)) return;
    background_free_old_snapshots(r);
}
