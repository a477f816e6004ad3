/* run.c - The clock, the leader and the workers of a run. */
#include <stdlib.h>
#include <string.h>

#include "tests/year/year.h"

#define WORKER 1u

/* A job is gone this long after its period, which allows for a weekend and the default retention. */
#define REMOVED_MS (10 * DAY)

static enum fsm_found store_get(void *context, const struct fsm_stored_job *job,
                                const uint8_t **bytes_out)
{
    static const uint8_t zeros[ARGS_MAX];
    (void)context;
    (void)job;
    *bytes_out = zeros;
    return FSM_FOUND_HERE;
}

static void store_put(void *context, uint64_t address, struct slice bytes)
{
    (void)context;
    (void)address;
    (void)bytes;
}

static const struct fsm_store store = {.put = store_put, .get = store_get};

static void set_level(struct run *run, uint32_t level)
{
    command_encode_level(fx_next(run->fx), &(struct command_level){level});
    assert_int_equal(fx_apply(run->fx), KTH_OK);
}

struct run *run_new(const struct profile *profile, uint32_t level)
{
    struct run *run = calloc(1, sizeof(*run));
    assert_non_null(run);
    run->profile = profile;
    run->level = level;
    run->scale = profile->scale != 0 ? profile->scale : 4096;
    run->step_ms = profile->step_ms != 0 ? profile->step_ms : 5 * MINUTE;
    buffer_init(&run->options, KTH_OPTIONS_MAX + ARGS_MAX);

    struct fsm_options limits;
    fsm_options_init(&limits);
    limits.state_bytes_max = (UINT64_C(1) << 30) / run->scale;
    limits.jobs_max /= run->scale;
    limits.events_max /= run->scale;
    limits.queues_kept /= run->scale;
    limits.batches_max /= run->scale;
    run->fx = fixture_new(&limits);
    run->fx->unchecked = true;
    fsm_use_store(run->fx->fsm, &store);
    set_level(run, profile->upgrade_ms != 0 ? OLD_LEVEL : level);
    const struct command_payload_max payload_max = {10 * limits.state_bytes_max};
    command_encode_payload_max(fx_next(run->fx), &payload_max);
    assert_int_equal(fx_apply(run->fx), KTH_OK);
    for (const struct stream *stream = profile->streams; stream->load != NULL; stream++) {
        if (stream->load->prepare != NULL) stream->load->prepare(run);
    }
    run->empty_bytes = fsm_state_bytes(run->fx->fsm);
    return run;
}

void run_free(struct run *run)
{
    fixture_free(run->fx);
    buffer_release(&run->options);
    free(run);
}

void run_pass(struct run *run, uint64_t ms)
{
    struct fixture *fx = run->fx;
    uint32_t ticks = 0;
    run->now_ms += ms;
    fx_pass(fx, ms);
    do {
        (void)fx_tick(fx);
        if (++ticks > 10000) fail_msg("%s: a tick stays due", run->profile->name);
    } while (fsm_due_wall_ms(fx->fsm) <= fx->wall_ms || fsm_due_lease_ms(fx->fsm) <= fx->lease_ms);
}

static void encode_outcome(struct fixture *fx, const struct claimed_job *job)
{
    if (!slice_equal(job->worker, slice_text("fails"))) {
        const struct finish_item done = {.id = job->id, .token = job->token};
        command_encode_complete(fx_next(fx), &done, 1);
        return;
    }
    char trace[2000];
    memset(trace, 'e', sizeof(trace));
    const struct command_fail failure = {.id = job->id,
                                         .token = job->token,
                                         .flags = FAIL_PERMANENT,
                                         .reason = slice_of(trace, sizeof(trace))};
    command_encode_fail(fx_next(fx), &failure);
}

void run_work(struct run *run, struct slice queue)
{
    struct fixture *fx = run->fx;
    struct command_claim claim = {
        .session = fx_id(WORKER), .count_max = CLAIMED_MAX, .queue_count = 1, .queues = {queue}};
    while (fsm_has_claimable(fx->fsm, queue)) {
        struct claimed claimed;
        if (!fsm_has_session(fx->fsm, &claim.session)) (void)fx_open(fx, WORKER);
        claim.claim_no = fx->index;
        assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
        assert_int_not_equal(claimed.count, 0);
        for (uint32_t i = 0; i < claimed.count; i++) {
            encode_outcome(fx, &claimed.job[i]);
        }
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
}

uint64_t run_workers_pause_ms(const struct run *run)
{
    uint64_t in_week_ms = run->now_ms % (7 * DAY);
    return run->profile->has_weekends && in_week_ms >= 5 * DAY ? 7 * DAY - in_week_ms : 0;
}

static struct demand *ending_in(struct run *run, uint64_t ms)
{
    return &run->ledger.ending[(run->now_ms + ms) / run->step_ms % LEDGER_STEPS];
}

void run_need(struct run *run, struct demand demand, uint64_t ms)
{
    assert_true(ms < LEDGER_STEPS * run->step_ms);
    struct demand *ending = ending_in(run, ms);
    ending->state_bytes += demand.state_bytes;
    ending->payload_bytes += demand.payload_bytes;
    run->ledger.now.state_bytes += demand.state_bytes;
    run->ledger.now.payload_bytes += demand.payload_bytes;
}

static void end_needs(struct run *run)
{
    struct demand *ending = ending_in(run, 0);
    run->ledger.now.state_bytes -= ending->state_bytes;
    run->ledger.now.payload_bytes -= ending->payload_bytes;
    *ending = (struct demand){0, 0};
}

static struct item item_of(const struct stream *stream, uint64_t index, uint64_t n)
{
    return (struct item){stream, ((index + 1) << 40) + 4 * n};
}

static void start(struct run *run, struct item item)
{
    item.stream->load->start(run, item);
    if (!run->was_rejected) run->accepted++;
}

void run_start(struct run *run, const struct stream *stream, uint64_t index, uint64_t n)
{
    start(run, item_of(stream, index, n));
}

/* Calls @visit for each item of @stream that belongs to the step of @age_ms ago. */
static void each_item(struct run *run, const struct stream *stream, uint64_t age_ms,
                      void (*visit)(struct run *run, struct item item))
{
    if (age_ms > run->now_ms) return;
    uint64_t at_ms = run->now_ms - age_ms;
    uint64_t first = at_ms / SECOND * stream->per_day / (DAY / SECOND * run->scale);
    uint64_t end = (at_ms + run->step_ms) / SECOND * stream->per_day / (DAY / SECOND * run->scale);
    for (uint64_t n = first; n < end && !run->was_rejected; n++) {
        visit(run, item_of(stream, (uint64_t)(stream - run->profile->streams), n));
    }
}

static void step(struct run *run)
{
    if (run->now_ms == run->profile->upgrade_ms) set_level(run, run->level);
    for (const struct stream *stream = run->profile->streams; stream->load != NULL; stream++) {
        each_item(run, stream, 0, start);
        if (stream->load->holds == NULL) continue;
        each_item(run, stream, stream->period_ms - run->step_ms, check_promise_holds);
        each_item(run, stream, stream->period_ms, check_promise_has_ended);
        each_item(run, stream, stream->period_ms + REMOVED_MS, check_removed);
    }
    if (run_workers_pause_ms(run) == 0) run_work(run, slice_text("default"));
    check_step(run);
    fsm_use_store(run->fx->fsm, &store); /* The check may have restored a snapshot. */
    end_needs(run);
    run_pass(run, run->step_ms);
}

void run_until(struct run *run, uint64_t end_ms)
{
    while (run->now_ms < end_ms && !run->was_rejected) {
        step(run);
    }
}
