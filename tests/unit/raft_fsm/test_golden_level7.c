/* test_golden_level7.c - Tests that a fixed log at feature level 7 produces the snapshot of release
 * 0.7.0. The log keeps and evicts the inputs of dead letters, and grants the operate permission.
 * Intervals are absent, because the state machine does not parse a schedule's expression. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/golden_state.h"

#define DAY_MS 86400000ull

/* The numbers from which fx_id() derives the ids of the session and the jobs. */
enum { WORKER = 1 };
enum { EVICTED = 1, OVERDUE, SPARED, FIRST_DEAD_LETTER };

static void set_up(struct fixture *fx)
{
    static const uint8_t rights[] = {COMMAND_VERB_OPERATE, 1, '*'};
    const struct command_user_set user = {.what = USER_SET_RIGHTS,
                                          .right_count = 1,
                                          .name = slice_text("oncall"),
                                          .rights = slice_of(rights, sizeof(rights)),
                                          .version = USER_VERSION_OPERATE};
    const struct command_queue_set queue = {
        .queue = slice_text("default"),
        .mask = KTH_QUEUE_DISCARDED | KTH_QUEUE_MAX_ATTEMPTS,
        .settings = {.discarded_ms = 30 * DAY_MS, .max_attempts = 1}};
    command_encode_level(fx_next(fx), &(struct command_level){7});
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_queue_set(fx_next(fx), &queue);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_user_set(fx_next(fx), &user);
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, WORKER);
}

/* Completes the job @input, and discards a job that depends on it. */
static void add_dead_letter(struct fixture *fx, uint64_t input)
{
    const struct kth_id id = fx_id(input);
    uint64_t letter = FIRST_DEAD_LETTER + input - EVICTED;
    struct job_spec spec = fx_spec(letter);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_after_put(&options, JOB_AFTER_CANCEL, &id, 1);
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue(fx, input), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_complete(fx, input, fx_claim_one(fx, WORKER, input)), KTH_OK);
    assert_int_equal(fx_fail(fx, letter, fx_claim_one(fx, WORKER, letter), "declined"), KTH_OK);
    buffer_release(&options);
}

/* Lets @days pass with a disk that has space for @state_bytes. */
static void pass_days(struct fixture *fx, uint64_t days, uint64_t state_bytes)
{
    command_encode_disk_space(fx_next(fx), &(struct disk_space){.state_bytes = state_bytes});
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx->wall_ms += days * DAY_MS;
    (void)fx_tick(fx);
}

TEST(a_fixed_log_produces_the_golden_records_which_restore_the_same_state)
{
    struct fsm_options options;
    fsm_options_init(&options);
    struct fixture *fx = fixture_new(&options);
    set_up(fx);
    add_dead_letter(fx, EVICTED);
    add_dead_letter(fx, OVERDUE);
    pass_days(fx, 8, 0);
    add_dead_letter(fx, SPARED);
    pass_days(fx, 1, 2 * (fx->fsm->state_bytes - 1)); /* One job must go. */
    assert_int_equal(fx_state(fx, EVICTED), 0);
    assert_int_equal(fx->fsm->core.evicted.jobs, 1);
    assert_int_equal(fx->fsm->finished[USAGE_JOBS][TIER_DEAD_INPUTS], 2);
    golden_state_check(fx, "state/level7_records.hex");
    fixture_free(fx);
}
