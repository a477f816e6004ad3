#include "raft_fsm/state/retention/pins.h"

#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/retention/classes.h"

/* --- Batches --- */

uint64_t pins_batch_end_ms(const struct fsm *fsm, const struct kth_id *batch,
                           const struct timer *first)
{
    return first->due == JOB_CLASS_REPAIR ? repair_pin_end_ms(fsm, batch)
                                          : member_pin_end_ms(fsm, batch);
}

/* Sets the timer of the record @at. Its first member breaks ties, because slots differ by node. */
static void set_batch_timer(struct fsm *fsm, uint32_t at)
{
    const struct pin *pin = pin_at(&fsm->pins, at);
    timer_heap_set(&fsm->pins.batches, at, UINT64_MAX);
    if (pin->members == NULL || pin->members->count == 0) return;
    const struct timer *first = timer_heap_first(pin->members);
    const struct timer timer = {pins_batch_end_ms(fsm, &pin->id, first), first->seq, at};
    timer_heap_add(&fsm->pins.batches, &timer);
}

void retention_batch_changed(struct fsm *fsm, const struct kth_id *id)
{
    uint32_t at = pin_table_find(&fsm->pins, id);
    if (at != SLOT_NONE) set_batch_timer(fsm, at);
}

static struct timer_heap *batch_heap(struct fsm *fsm, uint32_t slot)
{
    if (batch_side_at(&fsm->batches, slot)->is_pinned) return &fsm->ended_pinned;
    bool has_work = (batch_at(&fsm->batches, slot)->flags & BATCH_HAS_WORK) != 0;
    return has_work ? &fsm->ended_work : &fsm->ended;
}

void retention_batch_added(struct fsm *fsm, uint32_t slot)
{
    const struct batch *batch = batch_at(&fsm->batches, slot);
    const struct timer timer = {batch_kept_since_ms(batch) + fsm->options.retention_ms,
                                batch->number, slot};
    batch_side_at(&fsm->batches, slot)->is_pinned = batch_is_pinned(fsm, batch);
    struct timer_heap *heap = batch_heap(fsm, slot);
    timer_heap_add(heap, &timer);
    if (heap != &fsm->ended) return;
    fsm->used[USAGE_STATE_BYTES][USAGE_BATCHES] -= batch_cost(batch);
    fsm->finished[USAGE_STATE_BYTES][TIER_BATCHES] += batch_cost(batch);
}

void retention_batch_removed(struct fsm *fsm, uint32_t slot)
{
    struct timer_heap *heap = batch_heap(fsm, slot);
    timer_heap_remove(heap, slot);
    if (heap != &fsm->ended) return;
    uint64_t cost = batch_cost(batch_at(&fsm->batches, slot));
    fsm->finished[USAGE_STATE_BYTES][TIER_BATCHES] -= cost;
    fsm->used[USAGE_STATE_BYTES][USAGE_BATCHES] += cost;
}

/* --- The jobs that need results --- */

/* Updates the timer of the job with @id, if that job is kept for @reason. */
static void set_job_timer(struct fsm *fsm, const struct kth_id *id, enum job_class reason)
{
    uint32_t slot = fsm->pin_ends.count == 0 ? SLOT_NONE : job_table_find(&fsm->jobs, id);
    if (slot == SLOT_NONE) return;
    const struct job *job = job_at(&fsm->jobs, slot);
    /* During a restore, the job may not have its timer yet. */
    if (job_is_finished(job) && job->kept.as == reason &&
        job_side_at(&fsm->jobs, slot)->pin_place != SLOT_NONE) {
        timer_heap_move(&fsm->pin_ends, slot, job_pin_end_ms(fsm, job, reason));
    }
}

void pins_count_dependent(struct fsm *fsm, const struct job *job, enum job_class reason, int sign)
{
    struct job_after after;
    if (!job_after_find(job_payload(job).options, &after)) return;
    bool is_resumable = reason == JOB_CLASS_DEAD_INPUT && job_is_stopped(job);
    for (uint32_t i = 0; i < after.count; i++) {
        const struct kth_id id = job_after_at(&after, i);
        uint32_t at = pin_table_ensure(&fsm->pins, &id);
        struct pin *pin = pages_edit(&fsm->pins.records, at);
        pin->dependents[is_resumable ? DEPENDENTS_RESUMABLE : class_dependents(reason)] +=
            (uint32_t)sign;
        pin_table_trim(&fsm->pins, at);
        set_job_timer(fsm, &id, reason);
    }
}

void retention_rerun_changed(struct fsm *fsm, const struct kth_id *id)
{
    set_job_timer(fsm, id, JOB_CLASS_DEPENDENCY);
}

void retention_callback_changed(struct fsm *fsm, const struct kth_id *id)
{
    if (fsm->batches.by_job.count == 0 || !hashed_id_is_v8(id)) return;
    uint32_t batch = batch_table_find_job(&fsm->batches, id);
    if (batch == SLOT_NONE || !batch_has_ended(batch_at(&fsm->batches, batch))) return;
    retention_batch_removed(fsm, batch);
    retention_batch_added(fsm, batch);
    retention_batch_changed(fsm, &batch_at(&fsm->batches, batch)->id);
}

void retention_update_pins(struct fsm *fsm, const struct job *job)
{
    pins_count_dependent(fsm, job, JOB_CLASS_DEPENDENCY, job_is_finished(job) ? -1 : 1);
    retention_callback_changed(fsm, &job->id);
}

/* --- The pinned jobs --- */

/* Returns the slot of the record for the batch of @job. The record has a heap of members. */
static uint32_t batch_pin(struct fsm *fsm, const struct job *job)
{
    struct kth_id id = {{0}};
    (void)job_batch_find(job_payload(job).options, &id);
    uint32_t at = pin_table_ensure(&fsm->pins, &id);
    struct pin *pin = pages_edit(&fsm->pins.records, at);
    if (pin->members == NULL) {
        pin->members = memory_alloc(sizeof(*pin->members));
        timer_heap_init(pin->members, &fsm->jobs.side, offsetof(struct job_side, pin_place));
    }
    return at;
}

void pins_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct timer timer = {.seq = job->order, .slot = slot};
    job_side_at(&fsm->jobs, slot)->pin_place = 0;
    if (class_ends_with_batch(job->kept.as)) {
        uint32_t at = batch_pin(fsm, job);
        timer.due = job->kept.as;
        timer_heap_add(pin_at(&fsm->pins, at)->members, &timer);
        set_batch_timer(fsm, at);
    } else {
        timer.due = job_pin_end_ms(fsm, job, job->kept.as);
        timer_heap_add(&fsm->pin_ends, &timer);
    }
}

void pins_remove(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    if (class_ends_with_batch(job->kept.as)) {
        uint32_t at = batch_pin(fsm, job);
        timer_heap_remove(pin_at(&fsm->pins, at)->members, slot);
        set_batch_timer(fsm, at);
        pin_table_trim(&fsm->pins, at);
    } else {
        timer_heap_remove(&fsm->pin_ends, slot);
    }
    job_side_at(&fsm->jobs, slot)->pin_place = SLOT_NONE;
}

struct timer pins_first(const struct fsm *fsm)
{
    const struct timer *job = timer_heap_first(&fsm->pin_ends);
    const struct timer *first = timer_earlier(job, timer_heap_first(&fsm->pins.batches));
    if (first == NULL) return (struct timer){.due = UINT64_MAX};
    if (first == job) return *job;
    const struct timer *member = timer_heap_first(pin_at(&fsm->pins, first->slot)->members);
    return (struct timer){first->due, member->seq, member->slot};
}
