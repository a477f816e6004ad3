/* test_lost_members.c - Tests the list of the members that forced recoveries have dropped. */
#include <stdlib.h>

#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

EACH_TEST_WITH(fixture_setup, fixture_teardown)

static const struct lost_members *set(struct fixture *fx, uint64_t id, const char *address)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_LOST_MEMBERS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_lost_member(fx_next(fx), &(struct command_lost_member){id, slice_text(address)});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fsm_lost_members(fx->fsm);
}

TEST(the_list_keeps_the_newest_members_and_each_id_once)
{
    for (uint64_t id = 1; id <= FSM_LOST_MEMBERS_MAX + 1; id++) {
        (void)set(*state, id, "first:7700");
    }
    const struct lost_members *lost = set(*state, 5, "last:1");
    assert_int_equal(lost->count, FSM_LOST_MEMBERS_MAX);
    assert_int_equal(lost->at[0].id, 2);
    assert_int_equal(lost->at[3].id, 6);
    assert_string_equal(lost->at[lost->count - 1].address, "last:1");
    assert_int_equal(set(*state, 2, "")->at[0].id, 3);
}

TEST(a_golden_snapshot_keeps_the_list_but_a_restored_backup_does_not)
{
    const char *name = "state/lost_members.hex";
    struct fixture *fx = *state;
    struct buffer bytes;
    (void)set(fx, 7, "queue7:7700");
    (void)set(fx, 2, "[fd00::2]:7700");
    buffer_init(&bytes, 1u << 20);
    fx_snapshot(fx->fsm, &bytes);
    if (getenv("KTH_GOLDEN_WRITE") != NULL) (void)golden_equal(name, buffer_slice(&bytes));
    buffer_clear(&bytes);
    assert_true(golden_load(name, &bytes));
    struct fsm *restored = fx_restore(NULL, buffer_slice(&bytes));
    const struct lost_members *lost = fsm_lost_members(restored);
    assert_int_equal(lost->count, 2);
    assert_int_equal(lost->at[0].id, 7);
    assert_string_equal(lost->at[1].address, "[fd00::2]:7700");
    fsm_reset_after_restore(restored);
    assert_int_equal(lost->count, 0);
    fsm_free(restored);
    buffer_release(&bytes);
}
