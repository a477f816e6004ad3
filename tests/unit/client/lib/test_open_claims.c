/* test_open_claims.c - Tests when a worker may start another claim, and for how many slots. */
#include "client/lib/worker/open_claims.h"
#include "raft_fsm/base/limits.h"
#include "tests/support/test.h"

/* Runs @count claims one after another, each of which gets one job for its eight slots. */
static void trickle(struct open_claims *claims, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct open_claim *claim = open_claims_begin(claims, 8, 0);
        assert_non_null(claim);
        open_claims_finish(claims, claim, 1);
    }
}

TEST(four_claims_share_the_slots_while_jobs_arrive)
{
    struct open_claims claims = {.count = 0};
    trickle(&claims, 10);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(open_claims_begin(&claims, 16 - claims.reserved, 0)->count, 4);
    }
    assert_null(open_claims_begin(&claims, 1, 0));
}

TEST(a_claim_takes_all_free_slots_if_there_is_a_backlog)
{
    struct open_claims claims = {.count = 0};
    open_claims_finish(&claims, open_claims_begin(&claims, 16, 0), 16);
    assert_int_equal(open_claims_begin(&claims, 9, 0)->count, 9);
    assert_int_equal(open_claims_begin(&claims, 7, 0)->count, 7);
}

TEST(an_empty_response_leaves_one_claim)
{
    struct open_claims claims = {.count = 0};
    trickle(&claims, 10);
    open_claims_finish(&claims, open_claims_begin(&claims, 8, 0), 0);
    assert_int_equal(open_claims_begin(&claims, 8, 0)->count, 8);
    assert_null(open_claims_begin(&claims, 1, 0));
}

TEST(no_claim_pushes_an_open_claim_out_of_the_window)
{
    struct open_claims claims = {.count = 0};
    trickle(&claims, 10);
    struct open_claim *lost = open_claims_begin(&claims, 1, 0);
    trickle(&claims, KTH_CLAIM_WINDOW - 1);
    assert_null(open_claims_begin(&claims, 1, 0));
    open_claims_finish(&claims, lost, 1);
    assert_non_null(open_claims_begin(&claims, 1, 0));
}
