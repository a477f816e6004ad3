/* test_golden_level6.c - Tests that a fixed log at feature level 6 produces the snapshot of release
 * 0.6.0. The log sets that level's fields of jobs, queues, sessions, batches and evictions. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/types/pooled_session.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/golden_state.h"

#define DAY_MS 86400000ull

/* The numbers from which fx_id() derives the ids of sessions, batches and jobs. */
enum { WORKER = 1, POOLED, NEWCOMER };
enum { OUTER = 1, NESTED };
enum { EVICTED = 1, EVICTED_PIN, OVERDUE, CANCELLED, ISOLATED, POSTPONED, PREFETCHED, RECEIVED };

static void apply(struct fixture *fx)
{
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static void tick_after(struct fixture *fx, uint64_t ms)
{
    fx->wall_ms += ms;
    (void)fx_tick(fx);
}

static const struct job *record_of(const struct fixture *fx, uint64_t n)
{
    const struct kth_id id = fx_id(n);
    uint32_t slot = job_table_find(&fx->fsm->jobs, &id);
    assert_int_not_equal(slot, SLOT_NONE);
    return job_at(&fx->fsm->jobs, slot);
}

/* The third session replaces the pooled one. */
static void fill_sessions(struct fixture *fx)
{
    const struct command_session_open sessions[] = {
        {.session = fx_id(WORKER),
         .name = slice_text("mailer"),
         .host = slice_text("web3"),
         .pid = 4711,
         .process = 0x0123456789abcdef},
        {.session = fx_id(POOLED),
         .name = slice_text(SESSION_POOLED_NAME),
         .ttl_ms = SESSION_POOLED_TTL_MS},
        {.session = fx_id(NEWCOMER)},
    };
    for (size_t i = 0; i < sizeof(sessions) / sizeof(*sessions); i++) {
        command_encode_session_open(fx_next(fx), &sessions[i]);
        apply(fx);
    }
    assert_int_equal(fx_heartbeat(fx, POOLED), KTH_ERR_SESSION);
}

/* Completes job @n, which holds @key for a month unless @key is NULL. */
static void complete_job(struct fixture *fx, uint64_t n, const char *key)
{
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    buffer_init(&options, 256);
    if (key != NULL) {
        job_unique_put(&options, &(struct job_unique){.key = slice_text(key),
                                                      .span_ms = 30 * DAY_MS,
                                                      .until = KTH_UNIQUE_SPAN});
    }
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, WORKER, n)), KTH_OK);
    buffer_release(&options);
}

static void set_disk_space(struct fixture *fx, uint64_t state_bytes)
{
    command_encode_disk_space(fx_next(fx), &(struct disk_space){.state_bytes = state_bytes});
    apply(fx);
}

static void evict_jobs(struct fixture *fx)
{
    complete_job(fx, EVICTED, NULL);
    complete_job(fx, EVICTED_PIN, "evicted");
    set_disk_space(fx, 1);
    tick_after(fx, 2000);
    set_disk_space(fx, 0);
    assert_int_equal(fx->fsm->core.evicted.jobs, 2);
    assert_int_equal(fx->fsm->core.evicted.pinned_jobs, 1);
}

static void keep_finished_jobs(struct fixture *fx)
{
    complete_job(fx, OVERDUE, "overdue");
    tick_after(fx, 8 * DAY_MS);
    assert_true(record_of(fx, OVERDUE)->kept.is_overdue);
    assert_int_equal(fx_enqueue(fx, CANCELLED), KTH_OK);
    assert_int_equal(fx_cancel(fx, CANCELLED, 0), KTH_OK);
    assert_int_equal(record_of(fx, CANCELLED)->kept.cancelled_as, JOB_CLASS_UNDO);
}

/* Each batch that does not fit evicts a finished, nested batch. The count differs from those of the
 * jobs, so that the snapshot shows the order of the fields. */
static void evict_batches(struct fixture *fx)
{
    command_encode_batch_open(fx_next(fx), &(struct command_batch_open){.id = fx_id(OUTER)});
    apply(fx);
    for (uint64_t n = NESTED; n < NESTED + 4; n++) {
        const struct command_batch_open nested = {.id = fx_id(n), .outer = fx_id(OUTER)};
        command_encode_batch_open(fx_next(fx), &nested);
        command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &nested.id);
        apply(fx);
        tick_after(fx, 2000);
    }
    assert_int_equal(fx->fsm->core.evicted.batches, 3);
}

static void separate_suspects(struct fixture *fx)
{
    for (uint64_t n = ISOLATED; n <= POSTPONED; n++) {
        struct job_spec spec = fx_spec(n);
        spec.max_attempts = 3;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
        for (unsigned i = 0; i < JOB_SUSPECT_CRASHES; i++) {
            assert_int_equal(fx_fail(fx, n, fx_claim_one(fx, WORKER, n), "the worker hangs"),
                             KTH_OK);
            tick_after(fx, DAY_MS);
        }
        if (n == ISOLATED) (void)fx_claim_one(fx, WORKER, n);
    }
    assert_int_equal(fx_claim(fx, WORKER, UINT32_MAX, 1, &(struct claimed){0}), KTH_OK);
    assert_int_equal(record_of(fx, ISOLATED)->lease_kind, LEASE_ISOLATED);
    assert_true(job_is_postponed(record_of(fx, POSTPONED)));
}

/* Enqueues @spec, and sends @claim for its queue. */
static void lease(struct fixture *fx, struct job_spec spec, struct command_claim claim)
{
    claim.session = fx_id(NEWCOMER);
    claim.claim_no = fx->index;
    claim.queue_count = 1;
    claim.queues[0] = spec.queue;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    command_encode_claim(fx_next(fx), &claim);
    apply(fx);
}

static void prefetch_and_receive(struct fixture *fx)
{
    lease(fx, fx_spec(PREFETCHED), (struct command_claim){.prefetch = 1});
    assert_int_equal(record_of(fx, PREFETCHED)->lease_kind, LEASE_PREFETCHED);

    struct buffer options;
    struct job_spec message = fx_spec(RECEIVED);
    const struct command_queue_set limit = {
        .queue = message.queue, .mask = KTH_QUEUE_MAX_ATTEMPTS, .settings.max_attempts = 20};
    command_encode_queue_set(fx_next(fx), &limit);
    apply(fx);
    buffer_init(&options, 256);
    job_option_put(&options, JOB_OPTION_META, slice_text("{\"sqs\":{\"sender\":\"shop\"}}"));
    message.options = buffer_slice(&options);
    lease(fx, message, (struct command_claim){.count_max = 1, .is_receive = true});
    assert_int_equal(record_of(fx, RECEIVED)->lease_kind, LEASE_RECEIVE);
    assert_true(record_of(fx, RECEIVED)->has_explicit_limit);
    buffer_release(&options);
}

static void close_queue(struct fixture *fx)
{
    const struct command_queue_purge purge = {.queue = slice_text("default"),
                                              .state = KTH_JOB_SCHEDULED,
                                              .limit = 1,
                                              .may_be_executing = true,
                                              .closes_queue = true};
    command_encode_queue_purge(fx_next(fx), &purge);
    apply(fx);
}

static struct fixture *apply_log(void)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.sessions_max = 2;
    options.batches_max = 2;
    struct fixture *fx = fixture_new(&options);
    command_encode_level(fx_next(fx), &(struct command_level){6});
    apply(fx);
    fill_sessions(fx);
    evict_jobs(fx);
    keep_finished_jobs(fx);
    evict_batches(fx);
    separate_suspects(fx);
    prefetch_and_receive(fx);
    close_queue(fx);
    return fx;
}

TEST(a_fixed_log_produces_the_golden_records_which_restore_the_same_state)
{
    struct fixture *fx = apply_log();
    golden_state_check(fx, "state/level6_records.hex");
    fixture_free(fx);
}
