/* test_claim.c - Tests claim order, leases, idempotence by session and claim number, and limits. */
#include <stdlib.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static void enqueue_in(struct fixture *fx, uint64_t n, const char *queue, uint16_t priority)
{
    struct job_spec spec = fx_spec(n);
    spec.queue = slice_text(queue);
    spec.priority = priority;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

static void assert_jobs(const struct claimed *claimed, const uint64_t *ids, uint32_t count)
{
    assert_int_equal(claimed->count, count);
    for (uint32_t i = 0; i < count; i++) {
        struct kth_id id = fx_id(ids[i]);
        assert_memory_equal(claimed->job[i].id.bytes, id.bytes, KTH_ID_BYTES);
    }
}

TEST(a_claim_gives_all_that_a_worker_needs)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    struct job_spec spec = fx_spec(1);
    spec.priority = 7;
    spec.max_attempts = 3;
    spec.lease_ms = 4000;
    spec.schedule_at_ms = START_MS - 5;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_open(fx, 9), 1);
    fx_pass(fx, 10);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    const struct claimed_job *job = &claimed.job[0];
    assert_int_equal(job->token, 1);
    assert_int_equal(job->lease_ms, 4000);
    assert_int_equal(job->attempt, 1);
    assert_int_equal(job->max_attempts, 3);
    assert_int_equal(job->priority, 7);
    assert_int_equal(job->inserted_at_ms, START_MS);
    assert_int_equal(job->scheduled_at_ms, START_MS - 5);
    assert_true(slice_equal(job->queue, slice_text("default")));
    assert_true(slice_equal(job->worker, slice_text("worker")));
    assert_true(slice_equal(job->args, slice_text("{\"n\":1}")));
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + 4000);
    const struct kth_job *view = fx_job(fx, 1);
    struct kth_id session = fx_id(9);
    assert_int_equal(view->state, KTH_JOB_EXECUTING);
    assert_int_equal(view->started_at_ms, START_MS + 10);
    assert_memory_equal(view->session.bytes, session.bytes, KTH_ID_BYTES);
    assert_int_equal(view->history[1].event, KTH_EVENT_CLAIMED);
    assert_int_equal(view->history[1].who, 1);
}

TEST(higher_priorities_come_first_then_the_order_of_arrival)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    static const uint64_t expected[] = {3, 5, 2, 6, 1, 4};
    static const uint16_t priorities[] = {0, 5, 65535, 0, 65535, 5};
    for (uint64_t n = 1; n <= 6; n++) {
        enqueue_in(fx, n, "default", priorities[n - 1]);
    }
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 10, &claimed), KTH_OK);
    assert_jobs(&claimed, expected, 6);
}

TEST(available_and_due_retryable_jobs_share_one_order)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    static const uint64_t expected[] = {3, 1, 4, 2, 5};
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    uint64_t first = fx_claim_one(fx, 9, 1);
    uint64_t second = fx_claim_one(fx, 9, 2);
    assert_int_equal(fx_retry_in(fx, 1, first, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 4), KTH_OK);
    assert_int_equal(fx_retry_in(fx, 2, second, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 5), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 5000, 9, &claimed), KTH_OK);
    assert_jobs(&claimed, expected, 5);
}

TEST(queues_are_taken_in_the_order_that_the_claim_names)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    static const uint64_t expected[] = {2, 4, 1};
    enqueue_in(fx, 1, "low", 9);
    enqueue_in(fx, 2, "high", 0);
    enqueue_in(fx, 3, "elsewhere", 0);
    enqueue_in(fx, 4, "high", 0);
    (void)fx_open(fx, 9);
    struct command_claim claim = {
        .session = fx_id(9),
        .claim_no = 1,
        .count_max = 10,
        .queue_count = 4,
        .queues = {slice_text("unknown"), slice_text("high"), slice_text("high"),
                   slice_text("low")},
    };
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    assert_jobs(&claimed, expected, 3);
    assert_int_equal(fx_stats(fx).queues, 3); /* the unknown one was not made */
}

TEST(a_claim_gives_no_more_than_it_asks_for)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    static const uint64_t first[] = {1, 2};
    static const uint64_t second[] = {3};
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 2, &claimed), KTH_OK);
    assert_jobs(&claimed, first, 2);
    assert_int_equal(fx_claim(fx, 9, 2, 2, &claimed), KTH_OK);
    assert_jobs(&claimed, second, 1);
    assert_int_equal(fx_claim(fx, 9, 3, 2, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
}

TEST(a_repeated_claim_gives_the_same_jobs_under_the_same_tokens)
{
    struct fixture *fx = *state;
    struct claimed first;
    struct claimed again;
    for (uint64_t n = 1; n <= 4; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    (void)fx_open(fx, 9);
    struct kth_id session = fx_id(9);
    struct kth_id stranger = fx_id(8);
    assert_true(fsm_claim_is_settled(fx->fsm, &stranger, 1));
    assert_false(fsm_claim_is_settled(fx->fsm, &session, 1));
    assert_int_equal(fx_claim(fx, 9, 1, 3, &first), KTH_OK);
    assert_true(fsm_claim_is_settled(fx->fsm, &session, 1));
    assert_false(fsm_claim_is_settled(fx->fsm, &session, 2));
    uint64_t tokens[3];
    for (uint32_t i = 0; i < 3; i++) {
        tokens[i] = first.job[i].token;
    }
    assert_int_equal(fx_claim(fx, 9, 1, 3, &again), KTH_OK);
    assert_int_equal(again.count, 3);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(again.job[i].token, tokens[i]);
    }
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_EXECUTING], 3);

    /* What has ended since is left out, and another claim's jobs are too. */
    assert_int_equal(fx_complete(fx, 2, tokens[1]), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 2, 1, &again), KTH_OK);
    static const uint64_t left[] = {1, 3};
    assert_int_equal(fx_claim(fx, 9, 1, 3, &again), KTH_OK);
    assert_jobs(&again, left, 2);
}

TEST(a_claim_that_found_nothing_may_be_repeated_and_then_find_something)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
}

TEST(claim_numbers_are_remembered_for_a_window_of_64)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    struct kth_id session = fx_id(9);
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 4; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 9, 10, 1, &claimed), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 73, 1, &claimed), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 10, 1, &claimed), KTH_OK); /* 63 below: still known */
    assert_int_equal(claimed.count, 1);
    struct kth_id one = fx_id(1);
    assert_memory_equal(claimed.job[0].id.bytes, one.bytes, KTH_ID_BYTES);
    assert_int_equal(fx_claim(fx, 9, 9, 1, &claimed), KTH_ERR_INVALID); /* 64 below */
    assert_true(fsm_claim_is_settled(fx->fsm, &session, 9));
    assert_int_equal(fx_claim(fx, 9, 11, 1, &claimed), KTH_OK); /* in the window, never used */
    assert_int_equal(claimed.count, 1);
    assert_int_equal(fx_claim(fx, 9, 74, 1, &claimed), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 10, 1, &claimed), KTH_ERR_INVALID);
    assert_int_equal(fx_claim(fx, 9, UINT64_MAX, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
    assert_int_equal(fx_claim(fx, 9, 75, 1, &claimed), KTH_OK); /* nothing given: not marked */
}

TEST(the_window_is_the_same_after_a_restore)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 9, 5, 2, &claimed), KTH_OK);
    uint64_t tokens[2] = {claimed.job[0].token, claimed.job[1].token};
    fx_reload(fx);
    assert_int_equal(fx_claim(fx, 9, 5, 2, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 2);
    assert_int_equal(claimed.job[0].token, tokens[0]);
    assert_int_equal(claimed.job[1].token, tokens[1]);
    assert_int_equal(fx_claim(fx, 9, 6, 2, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    assert_true(claimed.job[0].token > tokens[1]);
}

TEST(an_unknown_session_gets_nothing)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_ERR_SESSION);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_AVAILABLE);
}

TEST(the_claims_lease_holds_instead_of_the_jobs_own)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    (void)fx_open(fx, 9);
    struct command_claim claim = {
        .session = fx_id(9),
        .claim_no = 1,
        .count_max = 1,
        .lease_ms = 2500,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    assert_int_equal(claimed.job[0].lease_ms, 2500);
    fx_pass(fx, 2499);
    assert_int_equal(fx_tick(fx), 0);
    fx_pass(fx, 1);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_RETRYABLE);
}

TEST(a_claim_ends_at_its_bytes_but_gives_one_job)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    uint8_t *args = calloc(1, KTH_ARGS_MAX);
    for (uint64_t n = 1; n <= 5; n++) {
        struct job_spec spec = fx_spec(n);
        spec.args = slice_of(args, n == 1 ? KTH_ARGS_MAX : 700u * 1024);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 5, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 2); /* 1 MiB and 700 KiB; another 700 KiB would pass 2 MiB */
    assert_int_equal(fx_claim(fx, 9, 2, 5, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 2);
    assert_int_equal(fx_claim(fx, 9, 3, 5, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    free(args);
}

TEST(a_session_holds_4096_jobs_and_no_more)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    fx->unchecked = true;
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= KTH_SESSION_LEASES_MAX + 10; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    uint64_t claim_no = 1;
    uint32_t held = 0;
    while (held < 4000) {
        assert_int_equal(fx_claim(fx, 9, claim_no++, 1000, &claimed), KTH_OK);
        held += claimed.count;
    }
    assert_int_equal(fx_claim(fx, 9, claim_no++, 1000, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 96);
    struct kth_id session = fx_id(9);
    assert_int_equal(fx_claim(fx, 9, claim_no, 1, &claimed), KTH_ERR_LEASES);
    assert_true(fsm_claim_is_settled(fx->fsm, &session, claim_no));
    assert_int_equal(fx_complete(fx, 1, 1), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, claim_no, 10, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    fx_check(fx);
}

TEST(a_claim_with_fields_out_of_range_is_refused)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 0, 1, &claimed), KTH_ERR_INVALID);
    assert_int_equal(fx_claim(fx, 9, 1, 0, &claimed), KTH_ERR_INVALID);
    assert_int_equal(fx_claim(fx, 9, 1, KTH_CLAIM_COUNT_MAX + 1, &claimed), KTH_ERR_INVALID);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
