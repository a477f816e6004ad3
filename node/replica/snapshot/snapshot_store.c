/* snapshot_store.c - Stores an incoming snapshot, on a pool thread. It creates the file, writes
 * the chunks, and finally verifies, restores and renames the file. It also deletes an abandoned
 * file. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"

void chunk_list_free(struct chunk_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        free(list->at[i].bytes);
    }
    list->count = 0;
}

static enum kth_status file_open(struct snapshot_store *store)
{
    store->file_transfer = store->transfer;
    return snapshot_receiver_open(store->disk, &store->receiver, &store->err);
}

static enum kth_status chunks_write(struct snapshot_store *store)
{
    const struct chunk_list *list = &store->chunks;
    for (uint32_t i = 0; i < list->count; i++) {
        struct slice bytes = slice_of(list->at[i].bytes, list->at[i].size);
        enum kth_status status = snapshot_receiver_put(store->receiver, bytes, &store->err);
        if (status != KTH_OK) return status;
        store->pieces++;
    }
    return KTH_OK;
}

/* Returns true if the snapshot has a valid configuration, without which the node could not
 * start. */
static bool has_members(const struct snapshot_meta *meta)
{
    struct raft_configuration configuration;
    struct slice bytes = slice_of(meta->configuration, meta->configuration_size);
    if (peer_configuration_decode(bytes, &configuration) != KTH_OK) return false;
    raft_configuration_close(&configuration);
    return true;
}

static enum kth_status state_restore(struct snapshot_store *store, struct fsm **fsm_out)
{
    struct error *err = &store->err;
    struct snapshot_meta *meta = &store->meta;
    struct snapshot_reader *reader;
    enum kth_status status = snapshot_receiver_verify(store->receiver, meta, err);
    if (status != KTH_OK) return status;
    if (meta->index != store->last_index || meta->term != store->last_term) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "the received snapshot is not the one that the leader announced (its "
                         "index or term differs)");
    }
    if (!has_members(meta)) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "the received snapshot does not contain a valid list of cluster members");
    }
    status = snapshot_receiver_read(store->receiver, &reader, err);
    if (status != KTH_OK) return status;
    const struct restore_source from = {reader, meta->digest, &store->pieces};
    status = recovery_restore(store->fsm_options, from, fsm_out, err);
    snapshot_reader_close(reader);
    return status;
}

/* Restores the state from the complete file, then renames the file. Renaming the file before the
 * snapshot is installed is safe, because a snapshot holds only committed state. If the node stops
 * in between, it restarts from this snapshot. */
static enum kth_status verify_and_commit(struct snapshot_store *store)
{
    struct fsm *fsm = NULL;
    enum kth_status status = state_restore(store, &fsm);
    if (status != KTH_OK) return status;
    status = snapshot_receiver_commit(store->receiver, &store->err);
    store->receiver = NULL; /* The commit frees the receiver even if it fails. */
    if (status == KTH_OK) {
        store->fsm = fsm;
    } else {
        fsm_free(fsm);
    }
    return status;
}

void snapshot_store_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct snapshot_store *store = &r->incoming.store;
    store->status = KTH_OK;
    if (store->receiver != NULL && store->file_transfer != store->transfer) {
        snapshot_receiver_abort(store->receiver);
        store->receiver = NULL;
    }
    if (store->transfer == 0) return;
    if (store->receiver == NULL) {
        store->status = file_open(store);
    } else if (store->verify) {
        store->status = verify_and_commit(store);
    } else {
        store->status = chunks_write(store);
        chunk_list_free(&store->chunks);
    }
}
