/* test_tick.c - Tests how ticks handle leases, scheduled jobs, retries, retention and
 * tombstones, with bounded work and a defined requeue order. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

TEST(nothing_is_due_in_an_empty_machine)
{
    struct fixture *fx = *state;
    assert_int_equal(fsm_due_wall_ms(fx->fsm), UINT64_MAX);
    assert_int_equal(fsm_due_lease_ms(fx->fsm), UINT64_MAX);
    assert_int_equal(fx_tick(fx), 0);
}

TEST(a_scheduled_job_is_available_at_its_time_and_not_before)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.schedule_in_ms = 1000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), START_MS + 1000);
    fx_pass(fx, 999);
    assert_int_equal(fx_tick(fx), 0);
    fx_pass(fx, 6);
    assert_int_equal(fx_tick(fx), 1);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->state, KTH_JOB_AVAILABLE);
    assert_int_equal(job->available_at_ms, START_MS + 1005); /* when it happened */
    assert_int_equal(job->scheduled_at_ms, START_MS + 1000);
    assert_int_equal(job->history_count, 2);
    assert_int_equal(job->history[1].event, KTH_EVENT_DUE);
    assert_int_equal(job->history[1].who, 0);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), UINT64_MAX);
}

TEST(time_alone_moves_nothing_without_a_tick)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    struct job_spec spec = fx_spec(1);
    spec.schedule_in_ms = 10;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx_pass(fx, 1000000);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_SCHEDULED);
}

TEST(jobs_due_together_come_in_the_order_of_their_times_then_of_their_enqueue)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    static const uint64_t delays[] = {300, 100, 200, 100};
    static const uint64_t expected[] = {2, 4, 3, 1};
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 4; n++) {
        struct job_spec spec = fx_spec(n);
        spec.schedule_in_ms = delays[n - 1];
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    fx_pass(fx, 1000);
    assert_int_equal(fx_tick(fx), 4);
    assert_int_equal(fx_claim(fx, 9, 1, 4, &claimed), KTH_OK);
    for (uint32_t i = 0; i < 4; i++) {
        struct kth_id id = fx_id(expected[i]);
        assert_memory_equal(claimed.job[i].id.bytes, id.bytes, KTH_ID_BYTES);
    }
}

TEST(leases_run_on_their_own_clock)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    (void)fx_claim_one(fx, 9, 1);
    fx->wall_ms += 365ull * 86400 * 1000; /* a jump of the wall clock */
    assert_int_equal(fx_tick(fx), 0);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_EXECUTING);
    fx->lease_ms += KTH_LEASE_MS_DEFAULT;
    assert_int_equal(fx_tick(fx), 1);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->state, KTH_JOB_RETRYABLE);
    assert_memory_equal(job->errors[0].reason.data, "lease expired", 13);
    assert_int_equal(job->history[2].event, KTH_EVENT_LEASE_EXPIRED);
    assert_int_equal(job->history[2].who, 0);
    assert_int_equal(fx_stats(fx).expired_total, 1);
}

TEST(C05_expiry_counts_like_a_failure_and_discards_only_at_the_limit)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.max_attempts = 5;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    for (uint32_t attempt = 1; attempt <= 4; attempt++) {
        (void)fx_claim_one(fx, 9, 1);
        fx_pass(fx, KTH_LEASE_MS_DEFAULT);
        assert_int_equal(fx_tick(fx), 1);
        assert_int_equal(fx_state(fx, 1), KTH_JOB_RETRYABLE);
        assert_int_equal(fx_job(fx, 1)->attempts, attempt);
        fx_pass(fx, 1000ull * kth_backoff_seconds(attempt));
        assert_int_equal(fx_tick(fx), 1);
    }
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    assert_int_equal(fx_job(fx, 1)->attempts, 5);

    spec = fx_spec(2);
    spec.max_attempts = 2;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    for (uint32_t attempt = 1; attempt <= 2; attempt++) {
        (void)fx_claim_one(fx, 9, 2);
        fx_pass(fx, KTH_LEASE_MS_DEFAULT);
        assert_int_equal(fx_tick(fx), 1);
        fx_pass(fx, 1000ull * kth_backoff_seconds(attempt));
        (void)fx_tick(fx);
    }
    const struct kth_job *job = fx_job(fx, 2);
    assert_int_equal(job->state, KTH_JOB_DISCARDED);
    assert_int_equal(job->error_count, 2);
    assert_memory_equal(job->errors[1].reason.data, "lease expired", 13);
}

TEST(C07_a_job_that_kills_its_workers_backs_off_and_ends_discarded)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    struct job_spec spec = fx_spec(1);
    spec.max_attempts = 3;
    spec.priority = 9; /* it comes before all others, and must not hold them up */
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    for (uint64_t n = 2; n <= 20; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    uint32_t claims = 0;
    uint64_t session = 100;
    uint32_t done = 0;
    while (fx_state(fx, 1) != KTH_JOB_DISCARDED && claims < 10) {
        (void)fx_open_ttl(fx, ++session, 2000);
        assert_int_equal(fx_claim(fx, session, 1, 1, &claimed), KTH_OK);
        if (claimed.count == 1 && claimed.job[0].priority == 9) {
            claims++;
            fx_pass(fx, 2000); /* the worker dies of it */
            (void)fx_tick(fx);
            (void)fx_open_ttl(fx, ++session, 2000);
            assert_int_equal(fx_claim(fx, session, 1, 1, &claimed), KTH_OK);
            if (claimed.count == 1)
                assert_int_equal(claimed.job[0].priority, 0); /* no tight loop */
        }
        if (claimed.count == 1) {
            struct finish_item item = {claimed.job[0].id, claimed.job[0].token, {NULL, 0}};
            command_encode_complete(fx_next(fx), &item, 1);
            assert_int_equal(fx_apply(fx), KTH_OK);
            done++;
        }
        fx_pass(fx, 5000);
        (void)fx_tick(fx);
    }
    assert_int_equal(claims, 3);
    assert_true(done >= 3);
    assert_int_equal(fx_job(fx, 1)->attempts, 3);
}

TEST(C16_ten_short_leases_among_many_long_ones_are_back_with_one_tick)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    fx->unchecked = true;
    uint64_t n = 1;
    for (uint64_t session = 1; session <= 3; session++) {
        (void)fx_open(fx, 1000000 + session);
        for (uint32_t i = 0; i < 4000; i++, n++) {
            struct job_spec spec = fx_spec(n);
            spec.lease_ms = KTH_LEASE_MS_MAX;
            assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
        }
        for (uint64_t claim_no = 1; claim_no <= 4; claim_no++) {
            assert_int_equal(fx_claim(fx, 1000000 + session, claim_no, 1000, &claimed), KTH_OK);
            assert_int_equal(claimed.count, 1000);
        }
    }
    (void)fx_open(fx, 2000000);
    for (uint32_t i = 0; i < 10; i++, n++) {
        struct job_spec spec = fx_spec(n);
        spec.lease_ms = 1000;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 2000000, 1, 10, &claimed), KTH_OK);
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + 1000);
    fx_pass(fx, 1000);
    assert_int_equal(fx_tick(fx), 10);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_EXECUTING], 12000);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_RETRYABLE], 10);
    fx_check(fx);
}

/* Gives job 1 back in one of four ways that make it claimable at once or after a tick. */
static void give_back(struct fixture *fx, uint32_t way, uint64_t token)
{
    if (way == 0) {
        assert_int_equal(fx_release(fx, 1, token), KTH_OK);
    } else if (way == 1) {
        assert_int_equal(fx_retry_in(fx, 1, token, 0), KTH_OK);
    } else if (way == 2) {
        assert_int_equal(fx_snooze(fx, 1, token, 1), KTH_OK);
        fx_pass(fx, 1);
        assert_int_equal(fx_tick(fx), 1);
    } else {
        fx_pass(fx, KTH_LEASE_MS_DEFAULT);
        assert_int_equal(fx_tick(fx), 1);
        fx_pass(fx, 1000ull * kth_backoff_seconds(1));
        assert_int_equal(fx_tick(fx), 1);
    }
}

TEST_ALONE(C20_whatever_comes_back_goes_behind_those_of_its_priority)
{
    for (uint32_t way = 0; way < 4; way++) {
        for (uint32_t restored = 0; restored < 2; restored++) {
            struct fixture *fx = fixture_new(NULL);
            struct claimed claimed;
            static const uint64_t expected[] = {2, 3, 4, 1, 5, 6};
            (void)fx_open(fx, 9);
            for (uint64_t n = 1; n <= 6; n++) {
                struct job_spec spec = fx_spec(n);
                spec.priority = n <= 4 ? 5 : 1;
                assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
            }
            give_back(fx, way, fx_claim_one(fx, 9, 1));
            if (restored == 1) fx_reload(fx);
            assert_int_equal(fx_claim(fx, 9, 5000, 6, &claimed), KTH_OK);
            assert_int_equal(claimed.count, 6);
            for (uint32_t i = 0; i < 6; i++) {
                struct kth_id id = fx_id(expected[i]);
                assert_memory_equal(claimed.job[i].id.bytes, id.bytes, KTH_ID_BYTES);
            }
            fixture_free(fx);
        }
    }
}

TEST_ALONE(each_kind_of_work_stays_within_the_bound_and_stays_due)
{
    struct claimed claimed;
    struct fsm_options options;
    fsm_options_init(&options);
    options.tick_work_max = 7;
    options.retention_ms = 100000;
    struct fixture *fx = fixture_new(&options);
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 10; n++) {
        struct job_spec spec = fx_spec(n);
        spec.schedule_in_ms = 10;
        spec.max_attempts = 1;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    fx_pass(fx, 10);
    assert_int_equal(fx_tick(fx), 7); /* schedules */
    assert_true(fsm_due_wall_ms(fx->fsm) <= fx->wall_ms);
    assert_int_equal(fx_tick(fx), 3);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), UINT64_MAX);
    assert_int_equal(fx_claim(fx, 9, 1, 10, &claimed), KTH_OK);
    fx_pass(fx, KTH_LEASE_MS_DEFAULT);
    assert_int_equal(fx_tick(fx), 7); /* leases */
    assert_true(fsm_due_lease_ms(fx->fsm) <= fx->lease_ms);
    assert_int_equal(fx_tick(fx), 3);
    fx_pass(fx, 100000);
    assert_int_equal(fx_tick(fx), 7); /* removals */
    assert_int_equal(fx_tick(fx), 3);
    assert_int_equal(fx_stats(fx).tombstones, 10);
    fixture_free(fx);
}

TEST(the_retention_runs_from_the_end_of_the_job)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fx_pass(fx, 5000);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fsm_due_wall_ms(fx->fsm),
                     START_MS + 5000 + KTH_RETENTION_MS + FSM_REMOVALS_LATE_MS);
    fx_pass(fx, KTH_RETENTION_MS + 7); /* and the window of the id from the removal */
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fsm_due_wall_ms(fx->fsm),
                     fx->wall_ms + KTH_DEDUP_WINDOW_MS + FSM_REMOVALS_LATE_MS);
}

TEST(removals_of_one_second_take_one_tick)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= 10; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
        assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
        fx_pass(fx, 50);
    }
    fx_pass(fx, KTH_RETENTION_MS - 1000);
    uint32_t ticks = 0;
    for (uint32_t i = 0; i < 100; i++, fx_pass(fx, 50)) {
        if (fsm_due_wall_ms(fx->fsm) > fx->wall_ms) continue;
        assert_int_equal(fx_tick(fx), 10);
        ticks++;
    }
    assert_int_equal(ticks, 1);
}

TEST_ALONE(bounds_without_sense_are_brought_to_what_works)
{
    const struct fsm_options options = {
        .jobs_max = UINT32_MAX,
        .state_bytes_max = UINT64_MAX,
        .retention_ms = UINT64_MAX,
        .dedup_window_ms = UINT64_MAX,
        .tick_work_max = 0,
    };
    struct fixture *fx = fixture_new(&options);
    struct job_spec spec = fx_spec(1);
    spec.schedule_in_ms = 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx_pass(fx, 1);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fsm_due_wall_ms(fx->fsm),
                     fx->wall_ms + KTH_TIME_MS_MAX + FSM_REMOVALS_LATE_MS);
    fixture_free(fx);
}

TEST_ALONE(expired_leases_come_before_schedules_and_those_before_removals)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.tick_work_max = 1;
    options.retention_ms = 1000;
    struct fixture *fx = fixture_new(&options);
    struct job_spec spec = fx_spec(3);
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    (void)fx_claim_one(fx, 9, 2);
    spec.schedule_in_ms = 2000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx_pass(fx, KTH_LEASE_MS_DEFAULT);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_RETRYABLE);
    assert_int_equal(fx_state(fx, 3), KTH_JOB_SCHEDULED);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 3), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_CANCELLED);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 1), 0);
    fixture_free(fx);
}

TEST(C57_every_path_to_the_end_leaves_nothing_behind)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fx->unchecked = true;
    uint64_t size[3];
    uint64_t n = 1;
    for (uint32_t round = 0; round < 3; round++) {
        (void)fx_open(fx, 9);
        for (uint32_t i = 0; i < 200; i++) {
            struct job_spec spec = fx_spec(++n);
            spec.priority = 1;
            spec.max_attempts = 1;
            assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
            if (i % 5 == 0) {
                assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
                continue;
            }
            uint64_t token = fx_claim_one(fx, 9, n);
            if (i % 5 == 1) assert_int_equal(fx_complete(fx, n, token), KTH_OK);
            if (i % 5 == 2) assert_int_equal(fx_fail(fx, n, token, "a long reason"), KTH_OK);
            if (i % 5 == 3) {
                assert_int_equal(fx_cancel(fx, n, CANCEL_REQUEST), KTH_OK);
                assert_int_equal(fx_release(fx, n, token), KTH_OK);
            }
        } /* and one in five expires */
        fx_pass(fx, KTH_LEASE_MS_DEFAULT);
        assert_int_equal(fx_tick(fx), 40);
        fx_check(fx);
        fx_pass(fx, KTH_RETENTION_MS);
        assert_int_equal(fx_tick(fx), 201); /* and the session */
        assert_int_equal(fx_stats(fx).tombstones, 200);
        fx_pass(fx, KTH_DEDUP_WINDOW_MS);
        assert_int_equal(fx_tick(fx), 200);
        assert_int_equal(fx_stats(fx).tombstones, 0);
        size[round] = fsm_state_bytes(fx->fsm);
        fx_check(fx);
    }
    assert_int_equal(size[0], size[1]);
    assert_int_equal(size[1], size[2]);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_AVAILABLE);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
