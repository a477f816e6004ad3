/* test_golden_level8.c - Tests that a fixed log at feature level 8 produces the golden snapshot. The log
 * leaves a batch half cancelled, and adds an inner batch's callback job between two cancel commands. */
#include "raft_fsm/command/job_options.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/golden_state.h"

/* The numbers from which fx_id() derives the ids. */
enum { WORKER = 1 };
enum { LAST_MEMBER = 3, OUTER, INNER };

static void open_batches(struct fixture *fx)
{
    const struct kth_id outer = fx_id(OUTER);
    struct job_spec spec = fx_spec(INNER);
    struct buffer options;
    struct buffer callback;
    buffer_init(&options, KTH_OPTIONS_MAX);
    buffer_init(&callback, KTH_COMMAND_BYTES_MAX);
    job_option_put(&options, JOB_OPTION_BATCH, slice_of(outer.bytes, KTH_ID_BYTES));
    spec.options = buffer_slice(&options);
    schedule_job_encode(&callback, &spec);
    command_encode_batch_open(fx_next(fx), &(struct command_batch_open){.id = outer});
    assert_int_equal(fx_apply(fx), KTH_OK);
    const struct command_batch_open inner = {
        .id = fx_id(INNER), .outer = outer, .job = buffer_slice(&callback)};
    command_encode_batch_open(fx_next(fx), &inner);
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t member = 1; member <= LAST_MEMBER; member++) {
        spec.id = fx_id(member);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    buffer_release(&callback);
    buffer_release(&options);
}

static void cancel_next_member(struct fixture *fx, struct fx_cursor *cursor)
{
    struct reader body;
    struct batch_row row;
    const struct batch_members cancel = {
        .id = fx_id(OUTER), .limit = 1, .cursor = slice_of(cursor->bytes, cursor->size)};
    command_encode_batch_members(fx_next(fx), COMMAND_BATCH_CANCEL, &cancel);
    assert_int_equal(fx_apply(fx), KTH_OK);
    reader_init(&body, fx->result.body);
    assert_true(batch_row_next(&body, &row));
    fx_keep_cursor(&body, cursor);
}

TEST(a_fixed_log_produces_the_golden_records_which_restore_the_same_state)
{
    const struct kth_id inner = fx_id(INNER);
    struct fx_cursor cursor = {.size = 0};
    struct fsm_options options;
    fsm_options_init(&options);
    struct fixture *fx = fixture_new(&options);
    command_encode_level(fx_next(fx), &(struct command_level){8});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, WORKER);
    open_batches(fx);
    cancel_next_member(fx, &cursor);
    command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &inner);
    assert_int_equal(fx_apply(fx), KTH_OK);
    cancel_next_member(fx, &cursor);
    golden_state_check(fx, "state/level8_records.hex");

    /* A claim cancels the last member, and gets the callback job. */
    assert_int_equal(fx_state(fx, LAST_MEMBER), KTH_JOB_AVAILABLE);
    static struct claimed claimed;
    assert_int_equal(fx_claim(fx, WORKER, 1, 2, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    assert_int_equal(fx_state(fx, LAST_MEMBER), KTH_JOB_CANCELLED);
    fixture_free(fx);
}
