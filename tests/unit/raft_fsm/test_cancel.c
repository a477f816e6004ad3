/* test_cancel.c - Tests that a waiting job is cancelled immediately, and an executing job on
 * request. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static uint64_t held(struct fixture *fx, uint64_t n)
{
    if (fx_stats(fx).sessions == 0) (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    return fx_claim_one(fx, 9, n);
}

static void assert_text(struct fixture *fx, const char *text)
{
    assert_true(slice_equal(fx->result.text, slice_text(text)));
}

TEST(a_waiting_job_is_cancelled_at_once)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.schedule_in_ms = 5000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    for (uint64_t n = 1; n <= 2; n++) {
        assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
        assert_int_equal(fx_moved(fx).state, KTH_JOB_CANCELLED);
        assert_int_equal(fx_job(fx, n)->cancelled_at_ms, fx->wall_ms);
    }
    uint64_t token = held(fx, 3);
    assert_int_equal(fx_fail(fx, 3, token, "x"), KTH_OK); /* retryable, waiting */
    assert_int_equal(fx_cancel(fx, 3, CANCEL_REQUEST), KTH_OK);
    assert_int_equal(fx_state(fx, 3), KTH_JOB_CANCELLED);
    token = held(fx, 4);
    assert_int_equal(fx_retry_in(fx, 4, token, 0), KTH_OK); /* retryable, due */
    assert_int_equal(fx_cancel(fx, 4, 0), KTH_OK);
    assert_int_equal(fx_state(fx, 4), KTH_JOB_CANCELLED);
    assert_false(fsm_has_claimable(fx->fsm, slice_text("default")));
    fx_pass(fx, 100000);
    (void)fx_heartbeat(fx, 9);
    assert_int_equal(fx_tick(fx), 0); /* none of them comes back */
}

TEST(an_executing_job_is_not_cancelled_unless_a_request_is_asked_for)
{
    struct fixture *fx = *state;
    uint64_t token = held(fx, 1);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_ERR_EXECUTING);
    assert_false(fx_job(fx, 1)->cancel_requested);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_OK);
    assert_int_equal(fx_moved(fx).state, KTH_JOB_EXECUTING);
    const struct kth_job *job = fx_job(fx, 1);
    assert_true(job->cancel_requested);
    assert_int_equal(job->history_count, 3);
    assert_int_equal(job->history[2].event, KTH_EVENT_CANCEL_REQUESTED);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_OK); /* again: still one event */
    assert_int_equal(fx_job(fx, 1)->history_count, 3);

    assert_int_equal(fx_heartbeat(fx, 9), KTH_OK);
    struct reader body;
    struct held_lease lease;
    reader_init(&body, fx->result.body);
    assert_int_equal(read_u32(&body), 1);
    assert_true(held_lease_next(&body, &lease));
    assert_int_equal(lease.flags, HELD_CANCEL_REQUESTED);
    assert_int_equal(lease.token, token);
}

TEST(the_worker_confirms_and_the_job_is_cancelled)
{
    struct fixture *fx = *state;
    struct command_fail fail = {.id = fx_id(1), .flags = FAIL_CONFIRM_CANCEL};
    fail.token = held(fx, 1);
    assert_int_equal(fx_fail_with(fx, &fail), KTH_ERR_STATE); /* nobody asked for it */
    assert_text(fx, "no cancel was requested for the job");
    assert_int_equal(fx_state(fx, 1), KTH_JOB_EXECUTING);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_OK);
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
    assert_int_equal(fx_moved(fx).state, KTH_JOB_CANCELLED);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->attempts, 0);
    assert_int_equal(job->error_count, 0);
    assert_false(job->cancel_requested);
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK); /* repeated */
}

TEST(whatever_ends_the_lease_but_complete_ends_a_requested_job_cancelled)
{
    struct fixture *fx = *state;
    uint64_t token[6];
    for (uint64_t n = 1; n <= 5; n++) {
        token[n] = held(fx, n);
        assert_int_equal(fx_cancel(fx, n, CANCEL_REQUEST), KTH_OK);
    }
    assert_int_equal(fx_fail(fx, 1, token[1], "x"), KTH_OK);
    assert_int_equal(fx_snooze(fx, 2, token[2], 1000), KTH_OK);
    assert_int_equal(fx_release(fx, 3, token[3]), KTH_OK);
    fx_pass(fx, KTH_LEASE_MS_DEFAULT);
    assert_int_equal(fx_extend(fx, 5, token[5], 0), KTH_OK);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_end(fx, 9), KTH_OK);
    for (uint64_t n = 1; n <= 5; n++) {
        assert_int_equal(fx_state(fx, n), KTH_JOB_CANCELLED);
    }
    assert_int_equal(fx_job(fx, 1)->attempts, 1); /* these two are attempts that ended */
    assert_int_equal(fx_job(fx, 4)->attempts, 1);
    assert_int_equal(fx_job(fx, 2)->attempts, 0);
    assert_int_equal(fx_job(fx, 3)->attempts, 0);
    assert_int_equal(fx_job(fx, 5)->attempts, 0);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 5);
}

TEST(C35_complete_wins_over_a_request_and_says_so_to_a_late_cancel)
{
    struct fixture *fx = *state;
    uint64_t token = held(fx, 1);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_OK);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_COMPLETED);
    assert_false(fx_job(fx, 1)->cancel_requested);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_ERR_STATE);
    assert_text(fx, "the job is completed");
    assert_int_equal(fx_state(fx, 1), KTH_JOB_COMPLETED);
}

TEST(C35_a_cancelled_job_is_never_claimed_and_never_completed)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    uint64_t token = held(fx, 1);
    assert_int_equal(fx_release(fx, 1, token), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 1u << 20, 5, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
    assert_int_equal(fx_complete(fx, 1, token), KTH_ERR_FENCED);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_CANCELLED);
    assert_int_equal(fx_release(fx, 1, token), KTH_OK); /* a repeat of what it did before */
    assert_int_equal(fx_moved(fx).state, KTH_JOB_CANCELLED);
}

TEST(a_finished_job_cannot_be_cancelled_and_the_state_is_named)
{
    struct fixture *fx = *state;
    struct command_fail fail = {.id = fx_id(1), .flags = FAIL_PERMANENT};
    fail.token = held(fx, 1);
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_ERR_STATE);
    assert_text(fx, "the job is discarded; delete it to keep it from being retried");
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK); /* asked again, since the answer was lost */
    assert_int_equal(fx_moved(fx).state, KTH_JOB_CANCELLED);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
