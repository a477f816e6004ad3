/* test_causes.c - Why a job waits, for each rule and for each state of the workers. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define WORKER 9000u
#define POOL   9001u

static struct fixture *fx;
static struct fsm_claims claims;
static struct fsm_claim claim; /* The only row of `claims`. */
static bool is_waiting;

static struct fsm_claim claim_at(const void *context, uint32_t index)
{
    return ((const struct fsm_claim *)context)[index];
}

static bool has_waiter(const void *context, struct slice queue, struct slice task)
{
    (void)context;
    (void)task;
    return is_waiting && slice_equal(queue, claim.queue);
}

static int setup(void **state)
{
    *state = fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_GROUPS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open_ttl(fx, WORKER, KTH_SESSION_TTL_MS_MAX);
    claim = (struct fsm_claim){.session = fx_id(WORKER), .queue = slice_text("default")};
    claims = (struct fsm_claims){&claim, 1, claim_at, has_waiter, true, false};
    is_waiting = false;
    fsm_use_claims(fx->fsm, &claims);
    return 0;
}

struct shape {
    const char *queue;
    uint16_t priority;
    uint64_t after;
    uint64_t delay_ms;
    uint64_t expires_in_ms;
    struct job_group group;
};

static void enqueue(uint64_t from, uint64_t to, struct shape shape)
{
    const struct kth_id after = fx_id(shape.after);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (shape.after != 0) job_after_put(&options, 0, &after, 1);
    if (shape.group.key.size > 0) job_group_put(&options, &shape.group);
    if (shape.expires_in_ms != 0) {
        job_expiry_put(&options, &(struct job_expiry){.in_ms = shape.expires_in_ms});
    }
    for (uint64_t n = from; n <= to; n++) {
        struct job_spec spec = fx_spec(n);
        if (shape.queue != NULL) spec.queue = slice_text(shape.queue);
        spec.priority = shape.priority;
        spec.schedule_in_ms = shape.delay_ms;
        spec.options = buffer_slice(&options);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    buffer_release(&options);
}

#define ENQUEUE(from, to, ...) enqueue(from, to, (struct shape){__VA_ARGS__})

static void configure(uint32_t mask, struct kth_queue_settings settings)
{
    const struct command_queue_set set = {
        .queue = slice_text("default"), .mask = mask, .settings = settings};
    command_encode_queue_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static struct cause_row answer(const struct fsm_visibility *visible)
{
    struct result_header header;
    struct reader body;
    struct cause_row row;
    buffer_clear(&fx->answer);
    fsm_query(fx->fsm, buffer_slice(&fx->query), visible, &fx->answer);
    assert_int_equal(result_decode(buffer_slice(&fx->answer), &header), KTH_OK);
    reader_init(&body, header.body);
    if (header.type == QUERY_CAUSES) assert_int_equal(read_u16(&body), 1);
    assert_true(cause_row_next(&body, &row));
    return row;
}

static struct cause_row why(uint64_t n)
{
    command_encode_query_cause(fx_query(fx), &(struct query_cause){.id = fx_id(n)});
    return answer(NULL);
}

static uint8_t queue_cause(void)
{
    command_encode_query_causes(fx_query(fx), &(struct query_causes){.limit = 1});
    return answer(NULL).cause;
}

static uint64_t blocker(struct cause_row row)
{
    return get_u64(row.job.bytes);
}

static void pass(uint64_t ms)
{
    fx_pass(fx, ms);
    (void)fx_tick(fx);
}

/* Makes @session busy with a job of another queue, by its claim number 7. */
static void work_elsewhere(uint64_t session)
{
    const struct command_claim other = {.session = fx_id(session),
                                        .claim_no = 7,
                                        .count_max = 1,
                                        .queue_count = 1,
                                        .queues = {slice_text("other")}};
    struct claimed claimed;
    ENQUEUE(99, 99, .queue = "other");
    assert_int_equal(fx_claim_with(fx, &other, &claimed), KTH_OK);
}

TEST(a_delay_is_told_apart_from_an_unknown_task)
{
    static const char *const reports[] = {"unknown task 'a'; this worker has: b",
                                          "unknown task \"a\"", "no handler for task a",
                                          "this worker has no handler for 'a'",
                                          "this worker has had no handler for a for 10 minutes"};
    ENQUEUE(1, 9, 0);
    ENQUEUE(10, 10, .delay_ms = 10000);
    assert_int_equal(why(10).cause, CAUSE_SCHEDULED);
    for (uint64_t n = 1; n <= 5; n++) {
        (void)fx_fail(fx, n, fx_claim_one(fx, WORKER, n), reports[n - 1]);
        assert_int_equal(why(n).cause, CAUSE_UNKNOWN_TASK);
    }
    (void)fx_fail(fx, 6, fx_claim_one(fx, WORKER, 6), "KeyError: unknown task 'a'");
    assert_int_equal(why(6).cause, CAUSE_BACKOFF);
    (void)fx_snooze(fx, 7, fx_claim_one(fx, WORKER, 7), UNFIT_ARGS_SNOOZE_MS);
    assert_int_equal(why(7).cause, CAUSE_UNKNOWN_TASK);
    (void)fx_snooze(fx, 8, fx_claim_one(fx, WORKER, 8), 10000);
    assert_int_equal(why(8).cause, CAUSE_SNOOZED);
    (void)fx_claim_one(fx, WORKER, 9);
    assert_int_equal(why(9).cause, CAUSE_NONE);
    assert_int_equal(queue_cause(), CAUSE_NONE);
}

static struct cause_row unknown_task(const struct fsm_visibility *visible)
{
    command_encode_query_causes(fx_query(fx),
                                &(struct query_causes){.limit = 1, .unknown_tasks = true});
    return answer(visible);
}

static bool only_monitors(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)name;
    return (verbs & COMMAND_VERB_MONITOR) != 0;
}

TEST(a_queue_reports_its_oldest_unknown_task_despite_other_waiting_jobs)
{
    ENQUEUE(1, 4, 0);
    (void)fx_snooze(fx, 1, fx_claim_one(fx, WORKER, 1), 10000);
    assert_int_equal(unknown_task(NULL).cause, CAUSE_NONE);
    uint64_t token = fx_claim_one(fx, WORKER, 2);
    (void)fx_snooze(fx, 3, fx_claim_one(fx, WORKER, 3), UNKNOWN_TASK_SNOOZE_MS);
    ENQUEUE(10, 500, .delay_ms = 10000);
    assert_int_equal(blocker(unknown_task(NULL)), 3);
    assert_int_equal(queue_cause(), CAUSE_BUSY_WORKERS);
    (void)fx_fail(fx, 2, token, "no handler for task a");
    assert_int_equal(blocker(unknown_task(NULL)), 2);

    const struct cause_row row = unknown_task(&(struct fsm_visibility){.sees = only_monitors});
    assert_int_equal(row.cause, CAUSE_UNKNOWN_TASK);
    assert_int_equal(row.name.size, 0);
    assert_int_equal(blocker(row), 0);
}

TEST(the_search_for_unknown_tasks_is_bounded)
{
    ENQUEUE(1, 2100, .delay_ms = 10000);
    uint64_t before = fsm_steps(fx->fsm);
    assert_int_equal(unknown_task(NULL).cause, CAUSE_NONE);
    assert_in_range(fsm_steps(fx->fsm) - before, 2000, 2010);
}

static bool sees_default(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)verbs;
    return slice_equal(name, slice_text("default"));
}

TEST(a_dependency_is_named_only_to_those_who_may_inspect_it)
{
    ENQUEUE(1, 1, .queue = "secret");
    ENQUEUE(2, 2, .after = 1);
    assert_int_equal(blocker(why(2)), 1);
    const struct cause_row row = answer(&(struct fsm_visibility){.sees = sees_default});
    assert_int_equal(row.cause, CAUSE_DEPENDENCY);
    assert_int_equal(blocker(row), 0);
}

static void snooze_next(uint64_t n, uint64_t delay_ms, enum throttle throttle)
{
    const struct command_snooze snooze = {.id = fx_id(n),
                                          .token = fx_claim_one(fx, WORKER, n),
                                          .delay_ms = delay_ms,
                                          .throttle = (uint8_t)throttle,
                                          .reason = slice_text("HTTP 429")};
    command_encode_snooze(fx_next(fx), &snooze);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static bool only_operates(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)name;
    return (verbs & COMMAND_VERB_OPERATE) != 0;
}

TEST(a_throttle_names_its_scope_and_only_readers_see_its_reason)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_THROTTLES});
    assert_int_equal(fx_apply(fx), KTH_OK);
    ENQUEUE(1, 2, .group = {.key = slice_text("a")});
    ENQUEUE(3, 4, .group = {.key = slice_text("b")});
    snooze_next(1, 20000, THROTTLE_GROUP);
    assert_int_equal(why(1).cause, CAUSE_SNOOZED);
    assert_true(slice_equal(why(1).name, slice_text("HTTP 429")));
    assert_int_equal(answer(&(struct fsm_visibility){.sees = only_operates}).name.size, 0);
    assert_int_equal(why(2).cause, CAUSE_THROTTLED);
    assert_int_equal(why(2).count, 1);
    assert_int_equal(why(2).until_ms, fx->wall_ms + 20000);
    assert_int_not_equal(why(3).cause, CAUSE_THROTTLED);

    snooze_next(3, 5000, THROTTLE_QUEUE);
    assert_int_equal(queue_cause(), CAUSE_THROTTLED);
    assert_int_equal(why(4).count, 0);
    assert_int_equal(why(4).span_ms, 5000);
    configure(KTH_QUEUE_PAUSED, (struct kth_queue_settings){.paused = 1});
    assert_int_equal(queue_cause(), CAUSE_PAUSED);
}

TEST(an_expired_session_is_no_worker_and_its_job_says_when_it_returns)
{
    struct claimed claimed;
    struct job_spec spec = fx_spec(1);
    spec.lease_ms = 600000;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_SESSION_LEASES});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    ENQUEUE(2, 2, 0);
    (void)fx_open_ttl(fx, POOL, 60000);
    claim.session = fx_id(POOL);
    assert_int_equal(fx_claim(fx, POOL, 1, 1, &claimed), KTH_OK);
    assert_int_equal(why(1).cause, CAUSE_NONE);
    assert_int_equal(why(2).cause, CAUSE_BUSY_WORKERS);
    fx_pass(fx, 60000);
    assert_int_equal(fx_tick(fx), 1);
    assert_false(fsm_has_live_session(fx->fsm, &claim.session));
    assert_int_equal(why(1).cause, CAUSE_LOST_WORKER);
    assert_int_equal(why(1).until_ms, fx->wall_ms + 540000);
    assert_int_equal(why(2).cause, CAUSE_NO_WORKER);
    assert_int_equal(fx_heartbeat(fx, POOL), KTH_OK);
    assert_int_equal(why(1).cause, CAUSE_NONE);
    assert_int_equal(why(2).cause, CAUSE_BUSY_WORKERS);
}

TEST(the_rules_of_a_queue_come_before_busy_workers)
{
    ENQUEUE(1, 2, .expires_in_ms = 1000);
    uint64_t token = fx_claim_one(fx, WORKER, 1);
    assert_int_equal(why(2).cause, CAUSE_BUSY_WORKERS);
    configure(KTH_QUEUE_EXECUTING_MAX, (struct kth_queue_settings){.executing_max = 1});
    assert_int_equal(why(2).cause, CAUSE_QUEUE_LIMIT);
    (void)fx_complete(fx, 1, token);
    is_waiting = true;
    assert_int_equal(why(2).cause, CAUSE_QUEUE_LIMIT);
    claims.is_disk_full = true;
    assert_int_equal(why(2).cause, CAUSE_DISK_FULL);
    configure(KTH_QUEUE_PAUSED, (struct kth_queue_settings){.paused = 1});
    assert_int_equal(why(2).cause, CAUSE_PAUSED);
    fx_pass(fx, 1000);
    ENQUEUE(3, 3, 0);
    assert_int_equal(why(2).cause, CAUSE_EXPIRED);
}

/* Expects that job 11 is held by a rate of 10 per second. */
static void expect_rate(enum cause cause)
{
    struct claimed claimed;
    assert_int_equal(fx_claim(fx, WORKER, 1, 11, &claimed), KTH_OK);
    assert_int_equal(why(11).cause, cause);
    assert_int_equal(why(11).until_ms, fx->wall_ms + 100);
    pass(200);
    assert_int_equal(why(11).cause, cause);
    pass(800);
    assert_int_equal(why(11).cause, CAUSE_BUSY_WORKERS);
}

TEST(the_rate_of_a_queue_is_the_cause_until_starts_go_unused)
{
    ENQUEUE(1, 11, 0);
    configure(KTH_QUEUE_RATE,
              (struct kth_queue_settings){.rate_count = 10, .rate_period_ms = 1000});
    expect_rate(CAUSE_QUEUE_RATE);
}

TEST(the_rate_of_a_group_is_the_cause_until_starts_go_unused)
{
    ENQUEUE(1, 11, .group = {.key = slice_text("a"), .rate_count = 10, .rate_period_ms = 1000});
    expect_rate(CAUSE_GROUP_RATE);
}

TEST(a_blocked_group_is_the_cause_until_other_jobs_lack_a_worker)
{
    ENQUEUE(1, 2, .group = {.key = slice_text("a"), .limit = 1});
    ENQUEUE(3, 4, .group = {.key = slice_text("b"), .ordered = true});
    (void)fx_claim_one(fx, WORKER, 1);
    assert_int_equal(blocker(why(4)), 3);
    (void)fx_claim_one(fx, WORKER, 3);
    claim.queue = slice_text("other");
    assert_int_equal(why(4).cause, CAUSE_GROUP_ORDER);
    assert_int_equal(queue_cause(), CAUSE_GROUP_LIMIT);
    ENQUEUE(5, 5, 0);
    assert_int_equal(why(2).cause, CAUSE_GROUP_LIMIT);
    assert_int_equal(queue_cause(), CAUSE_NO_WORKER);
}

TEST(the_cause_names_what_busy_workers_take_first)
{
    ENQUEUE(1, 3, .group.key = slice_text("a"));
    work_elsewhere(WORKER);
    assert_int_equal(why(3).cause, CAUSE_OTHER_QUEUES);
    (void)fx_claim_one(fx, WORKER, 1);
    assert_int_equal(why(3).cause, CAUSE_BUSY_WORKERS);
    ENQUEUE(4, 4, 0);
    assert_int_equal(why(3).cause, CAUSE_GROUP_TURN);
    ENQUEUE(5, 5, .priority = 1);
    assert_int_equal(why(3).cause, CAUSE_PRIORITY);
    is_waiting = true;
    assert_int_equal(why(3).cause, CAUSE_READY);
}

TEST(a_worker_is_reported_missing_only_if_that_is_certain)
{
    ENQUEUE(1, 1, 0);
    claim.idle_ms = 9999;
    assert_int_equal(why(1).cause, CAUSE_READY);
    claim.idle_ms = 10000;
    assert_int_equal(why(1).cause, CAUSE_NO_WORKER);
    assert_int_equal(why(1).span_ms, 10000);
    claims.is_complete = false;
    assert_int_equal(why(1).cause, CAUSE_READY);
    claims.is_complete = true;
    work_elsewhere(WORKER);
    assert_int_equal(why(1).cause, CAUSE_OTHER_QUEUES);
    claims.count = 0; /* After a failover. */
    assert_int_equal(why(1).cause, CAUSE_READY);
    fsm_use_claims(fx->fsm, NULL); /* On a follower. */
    assert_int_equal(why(1).cause, CAUSE_READY);
    (void)fx_end(fx, WORKER);
    assert_int_equal(why(1).cause, CAUSE_NO_WORKER);
}

TEST(a_pooled_session_serves_only_the_queues_of_the_claims_that_hold_jobs)
{
    const struct command_session_open open = {
        .session = fx_id(POOL), .name = slice_text("http"), .ttl_ms = KTH_SESSION_TTL_MS_MAX};
    command_encode_session_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    ENQUEUE(1, 2, 0);
    work_elsewhere(POOL);
    claim = (struct fsm_claim){fx_id(POOL), slice_text("default"), 6, 60000};
    assert_int_equal(why(2).cause, CAUSE_NO_WORKER);
    claim.claim_no = 7;
    assert_int_equal(why(2).cause, CAUSE_OTHER_QUEUES);
    (void)fx_claim_one(fx, POOL, 1);
    claim.queue = slice_text("other"); /* After a failover. */
    assert_int_equal(why(2).cause, CAUSE_READY);
}

EACH_TEST_WITH(setup, fixture_teardown)
