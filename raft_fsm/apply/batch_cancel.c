#include "raft_fsm/apply/batch_cancel.h"

#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_batch.h"

#define STEPS_MAX 5000u /* The most jobs and batches that one command visits. */
/* A cursor holds the ids of a batch and of its next member, or zero to start with the batch itself.
 * It has no slots, because they differ between nodes. */
#define CURSOR_BYTES (2 * sizeof(struct kth_id))

static_assert(CURSOR_BYTES < MEMBER_CURSOR_BYTES, "the size identifies the kind of cursor");

/* Cancels an unfinished member. Returns false if its worker has already been asked to stop. */
static bool cancel_member(struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    if ((job->flags & JOB_FLAG_CANCEL_REQUEST) != 0) return false;
    (job->state == KTH_JOB_EXECUTING ? transition_request_cancel : transition_cancel)(fsm, slot);
    return true;
}

/* --- Below feature level 10: a scan of all queues --- */

static size_t cancel_by_scan(struct fsm *fsm, uint32_t slot, const struct batch_members *request,
                             uint8_t cursor_out[MEMBER_CURSOR_BYTES])
{
    uint32_t found[KTH_PAGE_MAX];
    uint32_t count = 0;
    struct member_scan scan;
    (void)member_scan_begin(&scan, fsm, batch_at(&fsm->batches, slot), STEPS_MAX, request->cursor);
    for (uint32_t job; (job = member_scan_next(&scan)) != SLOT_NONE && !scan.jobs.full;) {
        found[count++] = job;
        job_scan_advance_unanchored(&scan.jobs);
        scan.jobs.full = count == request->limit;
    }
    size_t size = member_scan_end(&scan, cursor_out);
    fsm_step(fsm, STEPS_MAX - scan.jobs.steps_left);
    for (uint32_t i = 0; i < count; i++) {
        (void)cancel_member(fsm, found[i]);
    }
    return size;
}

/* --- A depth-first walk, which visits each batch, then its jobs, and then its inner batches --- */

struct walk {
    uint32_t root;
    uint32_t batch; /* SLOT_NONE at the end. */
    uint32_t job;   /* SLOT_NONE if the batch itself is next. */
};

/* Returns true if the walk visits the members of the batch in @slot. Since feature level 11, a finished
 * batch can have stopped members. */
static bool is_visited(const struct fsm *fsm, uint32_t slot)
{
    return fsm_has(fsm, FEATURE_RESUMES) || !batch_has_ended(batch_at(&fsm->batches, slot));
}

/* Returns the position of @cursor. If its batch or job was removed, the walk repeats some steps. */
static struct walk walk_resume(const struct fsm *fsm, uint32_t root, struct slice cursor)
{
    struct kth_id ids[2];
    const struct walk start = {root, root, SLOT_NONE};
    if (cursor.size != CURSOR_BYTES) return start;
    memcpy(ids, cursor.data, CURSOR_BYTES);
    uint32_t batch = batch_table_find(&fsm->batches, &ids[0]);
    uint32_t outer = batch;
    while (outer != root && outer != SLOT_NONE) {
        outer = batch_table_outer(&fsm->batches, batch_at(&fsm->batches, outer));
    }
    if (outer == SLOT_NONE) return start;
    uint32_t job = job_table_find(&fsm->jobs, &ids[1]);
    bool is_member = job != SLOT_NONE && (job_at(&fsm->jobs, job)->flags & JOB_FLAG_MEMBER) != 0 &&
                     transition_batch_of_any(fsm, job_at(&fsm->jobs, job)) == batch &&
                     is_visited(fsm, batch);
    return (struct walk){root, batch, is_member ? job : SLOT_NONE};
}

/* Returns the batch to visit after the jobs of the current batch, or SLOT_NONE. */
static uint32_t next_batch(const struct fsm *fsm, const struct walk *walk)
{
    const struct batch_table *table = &fsm->batches;
    uint32_t at = walk->batch;
    uint32_t next = is_visited(fsm, at) ? batch_side_at(table, at)->inner.first : SLOT_NONE;
    while (next == SLOT_NONE && at != walk->root) {
        next = slot_list_next(batch_inner_links(table), at);
        at = batch_table_outer(table, batch_at(table, at));
    }
    return next;
}

/* Visits one batch or job. Returns true if it has cancelled a job. */
static bool walk_step(struct fsm *fsm, struct walk *walk)
{
    const struct batch_table *table = &fsm->batches;
    bool has_cancelled = false;
    if (walk->job != SLOT_NONE) {
        /* A job that was retried after its batch had finished is on its own, unless the batch was
         * cancelled. A member can resume between two commands of that cancel. */
        const struct batch *batch = batch_at(table, walk->batch);
        has_cancelled =
            !job_is_finished(job_at(&fsm->jobs, walk->job)) &&
            (!batch_has_ended(batch) || batch_was_cancelled(batch->need, batch->when)) &&
            cancel_member(fsm, walk->job);
        transition_give_up(fsm, walk->job);
        walk->job = slot_list_next(batch_job_links(table), walk->job);
    } else {
        transition_batch_cancel(fsm, walk->batch, true);
        walk->job = batch_side_at(table, walk->batch)->jobs.first;
    }
    if (!is_visited(fsm, walk->batch)) walk->job = SLOT_NONE;
    if (walk->job == SLOT_NONE) walk->batch = next_batch(fsm, walk);
    return has_cancelled;
}

static size_t cancel_by_walk(struct fsm *fsm, uint32_t slot, const struct batch_members *request,
                             uint8_t cursor_out[CURSOR_BYTES])
{
    struct walk walk = walk_resume(fsm, slot, request->cursor);
    uint32_t cancelled = 0;
    uint32_t steps = 0;
    for (; walk.batch != SLOT_NONE && cancelled < request->limit && steps < STEPS_MAX; steps++) {
        cancelled += walk_step(fsm, &walk);
    }
    fsm_step(fsm, steps);
    if (walk.batch == SLOT_NONE) return 0;
    struct kth_id ids[2] = {batch_at(&fsm->batches, walk.batch)->id};
    if (walk.job != SLOT_NONE) ids[1] = job_at(&fsm->jobs, walk.job)->id;
    memcpy(cursor_out, ids, CURSOR_BYTES);
    return CURSOR_BYTES;
}

/* --- The command --- */

bool batch_cancel_cursor_is_valid(const struct fsm *fsm, const struct batch *batch,
                                  struct slice cursor)
{
    struct member_scan probe;
    if (cursor.size == CURSOR_BYTES) return fsm_has(fsm, FEATURE_MEMBER_LISTS);
    if (fsm_has(fsm, FEATURE_CANCEL_CURSORS) && member_cursor_is_at_finished(cursor)) return false;
    return member_scan_begin(&probe, fsm, batch, 0, cursor);
}

size_t batch_cancel_step(struct fsm *fsm, uint32_t slot, const struct batch_members *request,
                         uint8_t cursor_out[BATCH_CANCEL_CURSOR_MAX])
{
    transition_batch_cancel(fsm, slot, request->cursor.size == 0);
    if (!is_visited(fsm, slot)) return 0;
    size_t size = fsm_has(fsm, FEATURE_MEMBER_LISTS)
                      ? cancel_by_walk(fsm, slot, request, cursor_out)
                      : cancel_by_scan(fsm, slot, request, cursor_out);
    return is_visited(fsm, slot) ? size : 0;
}
