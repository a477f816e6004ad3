/* background_free.c - Frees old state machines and deletes old snapshots on the thread pool.
 *
 * Freeing a state machine or a file of several gigabytes can take a second or more, which on the
 * event loop would cost a leader its leadership. Snapshot readers are closed here too, because
 * closing the last reader of a deleted file is what releases its disk space. */
#include "node/replica/replica_internal.h"

/* Retry interval if snapshots could not be deleted. Even a deletion can fail on a full disk. */
#define AGAIN_MS 10000u

static void waste_free(struct free_batch *waste)
{
    for (uint32_t i = 0; i < waste->count; i++) {
        fsm_free(waste->items[i].fsm);
        snapshot_reader_close(waste->items[i].reader);
    }
    waste->count = 0;
}

static void dispose_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct free_batch *waste = &r->disposal.now;
    waste_free(waste);
    r->disposal.status = KTH_OK;
    if (waste->keep_index == 0) return;
    r->disposal.status =
        snapshot_remove_older(r->options.disk, waste->keep_index, &r->disposal.err);
}

static void dispose_done(struct disk_work *work);

static void start(struct replica *r)
{
    struct background_free *disposal = &r->disposal;
    bool removes = disposal->next.keep_index > 0 && r->now.mono_ms >= disposal->again_ms;
    bool wanted = disposal->next.count > 0 || removes;
    if (disposal->busy || !wanted || !replica_is_up(r)) return;
    disposal->busy = true;
    disposal->now = disposal->next;
    disposal->next = (struct free_batch){.count = 0};
    disposal->work = (struct disk_work){.run = dispose_run, .done = dispose_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &disposal->work);
}

static void dispose_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct background_free *disposal = &r->disposal;
    disposal->busy = false;
    if (disposal->status != KTH_OK) {
        replica_log_event(r, 1, "event=snapshot_remove error=\"%s\"", disposal->err.text);
        disposal->next.keep_index = r->snapshot.index;
        disposal->again_ms = r->now.mono_ms + AGAIN_MS;
    }
    start(r);
}

void background_free_check(struct replica *r)
{
    start(r);
}

void background_free_add(struct replica *r, struct fsm *fsm, struct snapshot_reader *reader)
{
    struct free_batch *waste = &r->disposal.next;
    if (fsm == NULL && reader == NULL) return;
    /* The pool is not keeping up, so free the objects here. */
    if (waste->count == FREE_BATCH_MAX) {
        fsm_free(fsm);
        snapshot_reader_close(reader);
        return;
    }
    waste->items[waste->count].fsm = fsm;
    waste->items[waste->count++].reader = reader;
    start(r);
}

void background_free_old_snapshots(struct replica *r)
{
    r->disposal.next.keep_index = r->snapshot.index;
    /* Retry at once, because the disk has just accepted a new snapshot. */
    r->disposal.again_ms = 0;
    start(r);
}

void background_free_release(struct replica *r)
{
    waste_free(&r->disposal.now);
    waste_free(&r->disposal.next);
}
