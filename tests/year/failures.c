/* failures.c - Loads in which a failure stops other jobs or a batch, and a sweep that repeats a dead
 * letter's key. An operator repairs every second failure at the last moment. */
#include "tests/unit/raft_fsm/links.h"
#include "tests/year/year.h"

/* This queue keeps its dead letters for FRAGILE_MS, while the jobs that they stop have the default
 * retention. */
#define FRAGILE_QUEUE "fragile"

/* The bits of an item's number that select its variant. */
enum variant { IS_REPAIRED = 1, WAITS = 2, IS_NESTED = 4, OUTER_WAITS = 8 };

static bool has(struct item item, enum variant variant)
{
    return (item.id / 4 & variant) != 0;
}

static void prepare_fragile_queue(struct run *run)
{
    const struct command_queue_set set = {.queue = slice_text(FRAGILE_QUEUE),
                                          .mask = KTH_QUEUE_DISCARDED,
                                          .settings.discarded_ms = FRAGILE_MS};
    command_encode_queue_set(fx_next(run->fx), &set);
    assert_int_equal(fx_apply(run->fx), KTH_OK);
}

/* Retries and completes the dead letter of @item, and runs all jobs that this releases. */
static void repair(struct run *run, struct item item)
{
    links_retry(run->fx, item.id);
    links_complete(run->fx, FRAGILE_QUEUE, item.id);
    run_work(run, slice_text("default"));
    run_work(run, slice_text("callbacks"));
}

/* ---- Pipelines ---- */

/* Starts a chain of three jobs. If the third job waits for a retry, a fourth job pins the dead letter,
 * so all four could keep each other forever. */
static void start_pipeline(struct run *run, struct item item)
{
    const uint64_t n = item.id;
    LINKS_ADD(run->fx, n, .queue = FRAGILE_QUEUE);
    LINKS_ADD(run->fx, n + 1, .after = {n});
    LINKS_ADD(run->fx, n + 2, .after = {n + 1},
              .if_failed = has(item, WAITS) ? JOB_AFTER_WAIT : JOB_AFTER_CANCEL);
    if (has(item, WAITS)) {
        LINKS_ADD(run->fx, n + 3, .after = {n, n + 2}, .if_failed = JOB_AFTER_RUN);
    }
    links_fail(run->fx, FRAGILE_QUEUE, n, FAIL_PERMANENT);
}

static bool pipeline_can_resume(struct run *run, struct item item)
{
    if (fx_state(run->fx, item.id + 1) != KTH_JOB_CANCELLED) return false;
    if (!has(item, IS_REPAIRED)) return fx_state(run->fx, item.id + 2) != 0;
    repair(run, item);
    return fx_state(run->fx, item.id + 2) == KTH_JOB_COMPLETED;
}

static bool pipeline_has_ended(struct run *run, struct item item)
{
    if (has(item, IS_REPAIRED)) return true;
    uint8_t last = has(item, WAITS) ? KTH_JOB_CANCELLED : 0;
    return fx_state(run->fx, item.id) == 0 && fx_state(run->fx, item.id + 2) == last;
}
const struct load load_failed_pipeline = {.prepare = prepare_fragile_queue,
                                          .start = start_pipeline,
                                          .holds = pipeline_can_resume,
                                          .has_ended = pipeline_has_ended};

/* ---- Batches ---- */

static uint64_t outermost_batch(struct item item)
{
    return item.id + (has(item, IS_NESTED) ? 3 : 2);
}

/* Starts a batch with a dead letter and a member that the dead letter stops. */
static void start_batch(struct run *run, struct item item)
{
    const uint64_t batch = item.id + 2;
    const uint64_t outer = has(item, IS_NESTED) ? outermost_batch(item) : 0;
    if (outer != 0) links_open(run->fx, outer, 0, has(item, OUTER_WAITS));
    links_open(run->fx, batch, outer, has(item, WAITS));
    LINKS_ADD(run->fx, item.id, .queue = FRAGILE_QUEUE, .batch = batch);
    LINKS_ADD(run->fx, item.id + 1, .batch = batch, .after = {item.id});
    links_close(run->fx, batch);
    if (outer != 0) links_close(run->fx, outer);
    links_fail(run->fx, FRAGILE_QUEUE, item.id, FAIL_PERMANENT);
}

static bool batch_can_succeed(struct run *run, struct item item)
{
    const uint64_t batch = outermost_batch(item);
    if (links_batch_state(run->fx, batch) == 0) return false;
    if (!has(item, IS_REPAIRED)) return fx_state(run->fx, item.id + 1) == KTH_JOB_CANCELLED;
    repair(run, item);
    return links_callback_state(run->fx, batch) == KTH_JOB_COMPLETED;
}

static bool batch_has_finished(struct run *run, struct item item)
{
    return links_batch_state(run->fx, outermost_batch(item)) != BATCH_CLOSED;
}
const struct load load_failed_batch = {.prepare = prepare_fragile_queue,
                                       .start = start_batch,
                                       .holds = batch_can_succeed,
                                       .has_ended = batch_has_finished};

/* ---- A sweep, whose period is two rounds ---- */

static void prepare_sweep(struct run *run)
{
    links_dead_letter_rule(run->fx, "swept", LATE_QUEUE);
}

static void start_sweep(struct run *run, struct item item)
{
    enum kth_status status =
        links_try(run->fx, item.id, (struct linked_job){.queue = "swept", .key = 1});
    if (status == KTH_ERR_DUPLICATE) return; /* At OLD_LEVEL, a dead letter keeps its key. */
    assert_int_equal(status, KTH_OK);
    links_fail(run->fx, "swept", item.id, 0);
}

static bool follows_next_round(struct run *run, struct item item)
{
    return fx_state(run->fx, item.id) == KTH_JOB_SCHEDULED;
}

static bool is_replaced(struct run *run, struct item item)
{
    return fx_state(run->fx, item.id) == KTH_JOB_CANCELLED;
}
const struct load load_sweep = {.prepare = prepare_sweep,
                                .start = start_sweep,
                                .holds = follows_next_round,
                                .has_ended = is_replaced};
