/* test_level.c - Tests that raising the feature level is permanent and survives a restore. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static uint32_t raise_to(struct fixture *fx, uint32_t level)
{
    uint32_t found = 0;
    command_encode_level(fx_next(fx), &(struct command_level){level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(level_result_decode(fx->result.body, &found), KTH_OK);
    return found;
}

TEST(it_rises_and_never_falls)
{
    struct fixture *fx = *state;
    uint64_t before = fsm_digest(fx->fsm);
    assert_int_equal(fsm_level(fx->fsm), 1);
    assert_int_equal(raise_to(fx, 3), 3);
    assert_int_equal(raise_to(fx, 2), 3);
    assert_int_equal(fsm_level(fx->fsm), 3);
    assert_int_equal(fx_stats(fx).level, 3);
    assert_int_equal(fx_stats(fx).level_known, FSM_LEVEL);
    assert_int_not_equal(fsm_digest(fx->fsm), before);
}

TEST(a_release_that_does_not_know_it_cannot_restore_the_state)
{
    struct fixture *fx = *state;
    struct fsm_options options;
    struct buffer bytes;
    struct fsm *fsm = NULL;
    fsm_options_init(&options);
    (void)raise_to(fx, FSM_LEVEL + 1);
    buffer_init(&bytes, 1u << 20);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm_restore *restore = fsm_restore_begin(&options);
    assert_int_equal(fsm_restore_piece(restore, buffer_slice(&bytes)), KTH_ERR_VERSION);
    fsm_restore_abort(restore);
    options.level_max = FSM_LEVEL + 1;
    fsm = fx_restore(&options, buffer_slice(&bytes));
    assert_int_equal(fsm_level(fsm), FSM_LEVEL + 1);
    fsm_free(fsm);
    buffer_release(&bytes);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
