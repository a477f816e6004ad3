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

static enum kth_status file_open(struct storing *storing)
{
    storing->file_transfer = storing->transfer;
    return snapshot_receiver_open(storing->disk, &storing->receiver, &storing->err);
}

static enum kth_status chunks_write(struct storing *storing)
{
    const struct chunk_list *list = &storing->chunks;
    for (uint32_t i = 0; i < list->count; i++) {
        struct slice bytes = slice_of(list->at[i].bytes, list->at[i].size);
        enum kth_status status = snapshot_receiver_put(storing->receiver, bytes, &storing->err);
        if (status != KTH_OK) return status;
        storing->pieces++;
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

static enum kth_status state_restore(struct storing *storing, struct fsm **fsm_out)
{
    struct error *err = &storing->err;
    struct snapshot_meta *meta = &storing->meta;
    struct snapshot_reader *reader;
    enum kth_status status = snapshot_receiver_verify(storing->receiver, meta, err);
    if (status != KTH_OK) return status;
    if (meta->index != storing->last_index || meta->term != storing->last_term) {
        return error_set(err, KTH_ERR_CORRUPT, "the snapshot is not the one that was announced");
    }
    if (!has_members(meta)) {
        return error_set(err, KTH_ERR_CORRUPT, "the snapshot has no sound configuration");
    }
    status = snapshot_receiver_read(storing->receiver, &reader, err);
    if (status != KTH_OK) return status;
    const struct restore_source from = {reader, meta->digest, &storing->pieces};
    status = recovery_restore(storing->fsm_options, from, fsm_out, err);
    snapshot_reader_close(reader);
    return status;
}

/* Restores the state from the complete file, then renames the file. A snapshot holds only committed
 * state, so the rename may precede the installation. If the node stops in between, it restarts from
 * this snapshot. */
static enum kth_status whole_check(struct storing *storing)
{
    struct fsm *fsm = NULL;
    enum kth_status status = state_restore(storing, &fsm);
    if (status != KTH_OK) return status;
    status = snapshot_receiver_commit(storing->receiver, &storing->err);
    storing->receiver = NULL; /* The commit frees the receiver even if it fails. */
    if (status == KTH_OK) {
        storing->fsm = fsm;
    } else {
        fsm_free(fsm);
    }
    return status;
}

void snapshot_store_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct storing *storing = &r->receiving.storing;
    storing->status = KTH_OK;
    if (storing->receiver != NULL && storing->file_transfer != storing->transfer) {
        snapshot_receiver_abort(storing->receiver);
        storing->receiver = NULL;
    }
    if (storing->transfer == 0) return;
    if (storing->receiver == NULL) {
        storing->status = file_open(storing);
    } else if (storing->checks) {
        storing->status = whole_check(storing);
    } else {
        storing->status = chunks_write(storing);
        chunk_list_free(&storing->chunks);
    }
}
