/* test_messages.c - Tests searches for SQS messages, and that no command's work grows with a backlog.
 *
 * The backlog has 20,000 messages, or a million if KTH_LARGE_BACKLOG is set. */
#include <stdlib.h>

#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define BULK      1000u
#define STEPS_MAX (20u * KTH_TICK_WORK_MAX)

static uint64_t backlog = 20 * BULK;

static void send_fifo(struct fixture *fx, uint64_t first, uint64_t delay_ms)
{
    static struct job_spec specs[BULK];
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_META, slice_text("{\"sqs\":{\"sender\":\"a\"}}"));
    job_group_put(&options, &(struct job_group){.key = slice_text("g"), .ordered = true});
    job_expiry_put(&options, &(struct job_expiry){.in_ms = 60000});
    for (uint32_t i = 0; i < BULK; i++) {
        specs[i] = fx_spec(first + i);
        specs[i].options = buffer_slice(&options);
        specs[i].schedule_in_ms = delay_ms;
    }
    command_encode_enqueue(fx_next(fx), specs, BULK);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_release(&options);
}

static void apply_within(struct fixture *fx, uint64_t steps_max)
{
    uint64_t before = fsm_steps(fx->fsm);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_in_range(fsm_steps(fx->fsm) - before, 0, steps_max);
}

static void set_level(struct fixture *fx, uint32_t level)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    apply_within(fx, 10);
}

static void set_data(struct fixture *fx, const char *json)
{
    const struct command_queue_attributes set = {
        .queue = slice_text("default"),
        .parts = ATTRIBUTES_DATA,
        .attributes = {.revision = QUEUE_REVISION_ANY, .data = slice_text(json)}};
    command_encode_queue_attributes(fx_next(fx), &set);
    apply_within(fx, 10);
}

static void tick_through_backlog(struct fixture *fx)
{
    for (uint64_t done = 0; done < backlog; done += KTH_TICK_WORK_MAX) {
        command_encode_tick(fx_next(fx));
        apply_within(fx, STEPS_MAX);
    }
    assert_int_equal(fx_tick(fx), 0);
    fx_check(fx);
}

TEST(a_backlog_is_released_saved_and_expired_in_bounded_steps)
{
    struct fixture *fx = fixture_new(NULL);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread. */
    if (getenv("KTH_LARGE_BACKLOG") != NULL) backlog = 1000 * BULK;
    fx->unchecked = true;
    set_level(fx, 4);
    for (uint64_t sent = 0; sent < backlog - BULK; sent += BULK) {
        send_fifo(fx, sent + 1, 30000);
    }
    set_level(fx, 5);
    send_fifo(fx, backlog - BULK + 1, 0);
    tick_through_backlog(fx);
    set_data(fx, "{\"retention_s\":600}");
    fx_pass(fx, 60000);
    tick_through_backlog(fx);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_AVAILABLE], backlog);
    (void)fx_open(fx, 1);
    (void)fx_claim_one(fx, 1, 1);
    set_data(fx, "{\"retention_s\":60}");
    tick_through_backlog(fx);
    fx_reload(fx);
    assert_int_equal(fsm_expired_messages(fx->fsm, slice_text("default")), backlog - 1);
    assert_int_equal(fsm_expired_messages(fx->fsm, slice_text("")), backlog - 1);
    fixture_free(fx);
}

static uint32_t period_of(const char *json)
{
    return queue_attributes_retention_s(&(struct queue_attributes){.data = slice_text(json)});
}

TEST(only_a_number_is_a_retention_period)
{
    assert_int_equal(period_of("{\"tags\":{\"retention_s\":\"1\"},\n \"retention_s\" : 60}"), 60);
    assert_int_equal(period_of("{\"tags\":{\"a\":\"\\\"retention_s\\\":1\"}}"), 0);
    assert_int_equal(period_of("{\"retention_s\":4294967297}"), 0);
    assert_int_equal(period_of("{\"retention_s\":"), 0);
}
