/* check_retention.c - Recomputes the cursors, classes, pins and totals of state/retention/. */
#include "raft_fsm/check/check_parts.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/clock/clock_lead.h"
#include "raft_fsm/state/retention/classes.h"
#include "raft_fsm/state/retention/finished_jobs.h"
#include "raft_fsm/state/retention/pins.h"

struct recount {
    uint64_t used[USAGE_MEASURE_COUNT][TIER_COUNT];
    uint64_t timers;
    struct pin_table pins; /* Has only the counts of dependents. */
};

static bool has_timer(const struct timer_heap *heap, struct timer timer, struct recount *sum)
{
    sum->timers++;
    return heap != NULL && timer_heap_contains(heap, &timer);
}

static bool has_pin_timer(const struct fsm *fsm, uint32_t slot, struct recount *sum)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    struct timer timer = {.seq = job->order, .slot = slot};
    struct kth_id batch;
    if (!class_ends_with_batch(job->kept.as)) {
        timer.due = job_pin_end_ms(fsm, job, job->kept.as);
        return has_timer(&fsm->pin_ends, timer, sum);
    }
    if (!job_batch_find(job_payload(job).options, &batch)) return false;
    (void)pin_table_ensure(&sum->pins, &batch);
    timer.due = job->kept.as;
    uint32_t at = pin_table_find(&fsm->pins, &batch);
    return at != SLOT_NONE && has_timer(pin_at(&fsm->pins, at)->members, timer, sum);
}

static const char *check_finished(const struct fsm *fsm, uint32_t slot, struct recount *sum)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    enum tier tier = finished_job_tier(job);
    sum->used[USAGE_STATE_BYTES][tier] += job_cost(job);
    sum->used[USAGE_PAYLOAD_BYTES][tier] += job_stored_bytes(job);
    sum->used[USAGE_JOBS][tier]++;
    const struct timer timer = {.seq = job->order, .slot = slot};
    if (class_is_evictable(job->kept.as) &&
        !has_timer(&fsm->classified[tier][job_may_free_payload(job)], timer, sum)) {
        return "a job is not in the heap of its class";
    }
    if (class_ends(job->kept.as) && !has_pin_timer(fsm, slot, sum)) {
        return "a pin has the wrong timer";
    }
    return NULL;
}

static const char *check_list(const struct fsm *fsm, uint32_t queue, uint8_t state,
                              struct recount *sum)
{
    struct queue_side *side = queue_side_at(&fsm->queues, queue);
    const struct queue_cursors *cursors = queue_side_cursors(side, state);
    bool is_overdue = true;
    bool is_passed = state != KTH_JOB_DISCARDED;
    uint32_t overdue = 0;
    uint32_t slot = side->in_state[state].first;
    for (; slot != SLOT_NONE; slot = slot_list_next(job_state_links(&fsm->jobs), slot)) {
        const struct job *job = job_at(&fsm->jobs, slot);
        if (slot == cursors->retention) is_overdue = false;
        if (slot == cursors->eviction && is_passed) {
            is_passed = false;
            const struct timer timer = {job->finished_ms, queue, queue};
            if (!has_timer(&fsm->eviction[state - KTH_JOB_COMPLETED], timer, sum)) {
                return "a queue is missing from the eviction heap";
            }
        }
        if (job->kept.is_overdue != is_overdue || job->kept.is_passed != is_passed) {
            return "a finished job is on the wrong side of a cursor";
        }
        overdue += is_overdue;
        const char *why = check_finished(fsm, slot, sum);
        if (why != NULL) return why;
    }
    if (overdue != cursors->overdue) return "the number of overdue jobs is wrong";
    bool is_lost = (is_overdue && cursors->retention != SLOT_NONE) ||
                   (is_passed && cursors->eviction != SLOT_NONE);
    return is_lost ? "a cursor is outside its list" : NULL;
}

static const char *check_queues(const struct fsm *fsm, struct recount *sum)
{
    for (uint32_t queue = 0; queue < fsm->queues.records.slot_count; queue++) {
        if (!queue_table_has(&fsm->queues, queue)) continue;
        for (uint8_t state = KTH_JOB_COMPLETED; state <= (uint8_t)KTH_JOB_DISCARDED; state++) {
            const char *why = check_list(fsm, queue, state, sum);
            if (why != NULL) return why;
        }
        const struct timer timer = {finished_jobs_expiring(fsm, queue).due_ms, queue, queue};
        if (timer.due != UINT64_MAX && !has_timer(&fsm->retention, timer, sum)) {
            return "a queue is missing from the retention heap";
        }
    }
    return NULL;
}

static const char *check_finished_batches(const struct fsm *fsm, struct recount *sum)
{
    uint32_t slot = fsm->batches.by_number.first;
    for (; slot != SLOT_NONE; slot = slot_list_next(batch_number_links(&fsm->batches), slot)) {
        const struct batch *batch = batch_at(&fsm->batches, slot);
        if (!batch_has_ended(batch)) continue;
        const struct timer_heap *heap =
            (batch->flags & BATCH_HAS_WORK) != 0 ? &fsm->ended_work : &fsm->ended;
        if (batch_is_pinned(fsm, batch)) heap = &fsm->ended_pinned;
        const struct timer timer = {batch_kept_since_ms(batch) + fsm->options.retention_ms,
                                    batch->number, slot};
        if (!has_timer(heap, timer, sum)) {
            return "a finished batch is not in its heap";
        }
        if (heap == &fsm->ended) sum->used[USAGE_STATE_BYTES][TIER_BATCHES] += batch_cost(batch);
    }
    return NULL;
}

static void count_dependents(const struct fsm *fsm, struct pin_table *pins)
{
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        struct job_after after = {.count = 0};
        if (job == NULL || job->state == 0 || job->state == JOB_GONE) continue;
        bool is_cancelled = job->state == KTH_JOB_CANCELLED;
        bool is_dead = job_is_finished(job) && job_keeps_inputs(job);
        if (job_is_finished(job) && !is_cancelled && !is_dead) continue;
        (void)job_after_find(job_payload(job).options, &after);
        for (uint32_t i = 0; i < after.count; i++) {
            const struct kth_id id = job_after_at(&after, i);
            struct pin *pin = pages_edit(&pins->records, pin_table_ensure(pins, &id));
            pin->dependents[DEPENDENTS_UNFINISHED] += !job_is_finished(job);
            pin->dependents[DEPENDENTS_CANCELLED] += is_cancelled;
            pin->dependents[job_is_stopped(job) ? DEPENDENTS_RESUMABLE : DEPENDENTS_DEAD] +=
                is_dead;
        }
    }
}

static const char *check_pins(const struct fsm *fsm, struct recount *sum)
{
    count_dependents(fsm, &sum->pins);
    if (sum->pins.records.used != fsm->pins.records.used) return "the number of pins is wrong";
    for (uint32_t i = 0; i < sum->pins.records.used; i++) {
        const struct pin *counted = pin_at(&sum->pins, i);
        uint32_t at = pin_table_find(&fsm->pins, &counted->id);
        if (at == SLOT_NONE || memcmp(pin_at(&fsm->pins, at)->dependents, counted->dependents,
                                      sizeof(counted->dependents)) != 0) {
            return "a pin has the wrong number of dependents";
        }
        const struct timer_heap *members = pin_at(&fsm->pins, at)->members;
        if (members == NULL) continue;
        sum->timers -= members->count;
        const struct timer *first = timer_heap_first(members);
        const struct timer timer = {pins_batch_end_ms(fsm, &counted->id, first), first->seq, at};
        if (!has_timer(&fsm->pins.batches, timer, sum)) return "a batch has the wrong pin timer";
    }
    return NULL;
}

static const char *check_unfinished(const struct fsm *fsm)
{
    uint64_t keys[USAGE_MEASURE_COUNT] = {0};
    uint32_t converted = 0;
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job == NULL || job->state == 0) continue;
        key_limit_add(fsm, job, 1, keys);
        if (!job_is_converted(job)) continue;
        const struct timer timer = {job->scheduled_ms, job->seq, slot};
        if (!timer_heap_contains(&fsm->converted, &timer)) return "a converted job has no timer";
        converted++;
    }
    if (converted != fsm->converted.count) return "the heap of converted jobs has extra entries";
    bool is_same = memcmp(keys, fsm->unfinished_keys, sizeof(keys)) == 0;
    return is_same ? NULL : "the size of the unfinished jobs with timed keys is wrong";
}

static const char *check_totals(const struct fsm *fsm, const struct recount *sum)
{
    uint64_t timers = (uint64_t)fsm->retention.count + fsm->eviction[0].count +
                      fsm->eviction[1].count + fsm->ended.count + fsm->ended_work.count +
                      fsm->ended_pinned.count + fsm->pin_ends.count + fsm->pins.batches.count;
    for (unsigned tier = 0; tier <= TIER_KEYS; tier++) {
        timers += fsm->classified[tier][false].count + fsm->classified[tier][true].count;
    }
    if (timers != sum->timers) return "a retention heap has extra entries";
    if (memcmp(fsm->finished, sum->used, sizeof(sum->used)) != 0) {
        return "the size of the finished records is wrong";
    }
    return NULL;
}

const char *check_retention(const struct fsm *fsm)
{
    struct recount sum = {.timers = 0};
    pin_table_init(&sum.pins);
    const char *why = check_queues(fsm, &sum);
    if (why == NULL) why = check_finished_batches(fsm, &sum);
    if (why == NULL) why = check_pins(fsm, &sum);
    if (why == NULL) why = check_totals(fsm, &sum);
    if (why == NULL) why = check_unfinished(fsm);
    pin_table_release(&sum.pins);
    return why;
}
