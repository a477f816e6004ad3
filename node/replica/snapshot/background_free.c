/* background_free.c - Frees old state machines and deletes old snapshots on the thread pool.
 *
 * Freeing a state machine or a file of several gigabytes can take a second or more. If a leader
 * blocked its event loop for that long, it would lose leadership. Snapshot readers are closed here
 * too, because closing the last reader of a deleted file is what releases its disk space. */
#include "node/replica/replica_internal.h"

/* Retry interval if snapshots could not be deleted. Even a deletion can fail on a full disk. */
#define RETRY_MS 10000u

static void free_items(struct free_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        fsm_free(list->items[i].fsm);
        snapshot_reader_close(list->items[i].reader);
    }
    list->count = 0;
}

static void free_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct free_list *list = &r->background_free.now;
    free_items(list);
    r->background_free.status = KTH_OK;
    if (list->keep_index == 0) return;
    r->background_free.status =
        snapshot_remove_older(r->options.disk, list->keep_index, &r->background_free.err);
}

static void free_done(struct disk_work *work);

static void start(struct replica *r)
{
    struct background_free *state = &r->background_free;
    bool removes = state->next.keep_index > 0 && r->now.mono_ms >= state->retry_ms;
    bool wanted = state->next.count > 0 || removes;
    if (state->busy || !wanted || !replica_is_up(r)) return;
    state->busy = true;
    state->now = state->next;
    state->next = (struct free_list){.count = 0};
    state->work = (struct disk_work){.run = free_run, .done = free_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &state->work);
}

static void free_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct background_free *state = &r->background_free;
    state->busy = false;
    if (state->status != KTH_OK) {
        replica_log_event(r, 1, "event=snapshot_remove error=\"%s\"", state->err.text);
        state->next.keep_index = r->snapshot.index;
        state->retry_ms = r->now.mono_ms + RETRY_MS;
    }
    start(r);
}

void background_free_check(struct replica *r)
{
    start(r);
}

void background_free_add(struct replica *r, struct fsm *fsm, struct snapshot_reader *reader)
{
    struct free_list *list = &r->background_free.next;
    if (fsm == NULL && reader == NULL) return;
    /* The pool is not keeping up, so free the objects here. */
    if (list->count == FREE_LIST_MAX) {
        fsm_free(fsm);
        snapshot_reader_close(reader);
        return;
    }
    list->items[list->count].fsm = fsm;
    list->items[list->count++].reader = reader;
    start(r);
}

void background_free_old_snapshots(struct replica *r)
{
    r->background_free.next.keep_index = r->snapshot.index;
    /* Retry at once, because the disk has just accepted a new snapshot. */
    r->background_free.retry_ms = 0;
    start(r);
}

void background_free_release(struct replica *r)
{
    free_items(&r->background_free.now);
    free_items(&r->background_free.next);
}
