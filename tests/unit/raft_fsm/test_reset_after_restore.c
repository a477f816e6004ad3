/* test_reset_after_restore.c - Tests that a cluster restored from a backup invalidates the old
 * cluster's leases and sessions. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

TEST(jobs_that_ran_are_claimable_and_have_lost_no_attempt)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 8);
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    (void)fx_claim_one(fx, 8, 1);
    (void)fx_claim_one(fx, 9, 2);
    fsm_reset_after_restore(fx->fsm);
    fx_check(fx);
    assert_int_equal(fx_stats(fx).sessions, 0);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_AVAILABLE], 2);
    assert_int_equal(fx_job(fx, 1)->attempts, 0);
    assert_int_equal(fx_heartbeat(fx, 8), KTH_ERR_SESSION);
}

TEST(no_token_of_the_old_cluster_fits_later_ones_included)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t before = fx_claim_one(fx, 9, 1);
    fsm_reset_after_restore(fx->fsm);
    assert_int_equal(fx_complete(fx, 1, before), KTH_ERR_FENCED);
    (void)fx_open(fx, 9);
    uint64_t here = fx_claim_one(fx, 9, 1);
    /* The old cluster went on and gave the job to others, a million times. */
    for (uint64_t later = 1; later <= 1000000; later *= 10) {
        assert_int_equal(fx_complete(fx, 1, before + later), KTH_ERR_FENCED);
    }
    assert_int_equal(fx_complete(fx, 1, here), KTH_OK);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
