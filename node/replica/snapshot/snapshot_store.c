/* snapshot_store.c - what a pool thread does with the file of a snapshot that is received: makes it, writes chunks,
 * checks and restores the whole, and gives it its name; or removes one that nobody wants any more. */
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

/* Else the node could not start from it. */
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

/* What is in it was agreed on, so it may have its name before the core is told: should the node stop in
 * between, it goes on from there. */
static enum kth_status whole_check(struct storing *storing)
{
    struct fsm *fsm = NULL;
    enum kth_status status = state_restore(storing, &fsm);
    if (status != KTH_OK) return status;
    status = snapshot_receiver_commit(storing->receiver, &storing->err);
    storing->receiver = NULL; /* it is gone in either case */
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
