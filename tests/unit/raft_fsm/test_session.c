/* test_session.c - Tests opening sessions, keeping them alive, ending them and expiring them. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

TEST(opening_again_is_the_same_session)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_open(fx, 8), 1);
    assert_int_equal(fx_open(fx, 9), 2);
    assert_int_equal(fx_open(fx, 8), 1);
    assert_int_equal(fx_stats(fx).sessions, 2);
}

TEST(an_id_that_ended_may_be_opened_anew_under_a_new_number)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    assert_int_equal(fx_open(fx, 9), 1);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_claim(fx, 9, 5, 1, &claimed), KTH_OK);
    assert_int_equal(fx_end(fx, 9), KTH_OK);
    assert_int_equal(fx_end(fx, 9), KTH_ERR_SESSION);
    assert_int_equal(fx_heartbeat(fx, 9), KTH_ERR_SESSION);
    assert_int_equal(fx_claim(fx, 9, 6, 1, &claimed), KTH_ERR_SESSION);
    assert_int_equal(fx_open(fx, 9), 2);
    assert_int_equal(fx_claim(fx, 9, 5, 1, &claimed), KTH_OK); /* its numbers begin anew */
    assert_int_equal(claimed.count, 1);
}

TEST(a_heartbeat_renews_each_lease_by_its_own_length)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    (void)fx_open(fx, 9);
    spec.lease_ms = 2000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    uint64_t first = fx_claim_one(fx, 9, 1);
    spec = fx_spec(2);
    spec.lease_ms = 9000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    uint64_t second = fx_claim_one(fx, 9, 2);
    fx_pass(fx, 1500);
    assert_int_equal(fx_heartbeat(fx, 9), KTH_OK);
    struct reader body;
    struct held_lease held;
    reader_init(&body, fx->result.body);
    assert_int_equal(read_u32(&body), 2);
    assert_true(held_lease_next(&body, &held));
    assert_int_equal(held.token, first);
    assert_int_equal(held.flags, 0);
    assert_true(held_lease_next(&body, &held));
    assert_int_equal(held.token, second);
    assert_true(reader_done(&body));
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + 2000);
    fx_pass(fx, 2000);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_RETRYABLE);
    assert_int_equal(fx_heartbeat(fx, 9), KTH_OK);
    reader_init(&body, fx->result.body);
    assert_int_equal(read_u32(&body), 1); /* how a worker learns of a lost lease */
    fx_pass(fx, 8999);
    assert_int_equal(fx_tick(fx), 1); /* job 1 is due again; job 2 is still held */
    assert_int_equal(fx_state(fx, 2), KTH_JOB_EXECUTING);
}

TEST(a_heartbeat_keeps_an_extended_lease_at_its_new_length)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_extend(fx, 1, token, 100000), KTH_OK);
    fx_pass(fx, 10);
    assert_int_equal(fx_heartbeat(fx, 9), KTH_OK);
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + 100000);
}

TEST(C11_ending_a_session_gives_its_jobs_back_at_once)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    for (uint64_t n = 1; n <= 10; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    (void)fx_open(fx, 8);
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 10, &claimed), KTH_OK);
    assert_int_equal(fx_end(fx, 9), KTH_OK);
    assert_int_equal(get_u32(fx->result.body.data), 10);
    assert_int_equal(fx_job(fx, 1)->attempts, 0);
    assert_int_equal(fx_claim(fx, 8, 1, 10, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 10);
    assert_int_equal(claimed.job[0].attempt, 1);
    assert_int_equal(fx_release(fx, 1, 1), KTH_ERR_FENCED); /* the old holder's token */
}

TEST(C03_a_silent_session_loses_its_jobs_as_failed_attempts)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    for (uint64_t n = 1; n <= 5; n++) {
        struct job_spec spec = fx_spec(n);
        spec.lease_ms = KTH_LEASE_MS_MAX; /* the session ends long before the leases */
        spec.max_attempts = n == 5 ? 1 : 20;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    (void)fx_open_ttl(fx, 9, 5000);
    assert_int_equal(fx_claim(fx, 9, 1, 5, &claimed), KTH_OK);
    uint64_t token = claimed.job[0].token;
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + 5000);
    fx_pass(fx, 4999);
    assert_int_equal(fx_tick(fx), 0);
    fx_pass(fx, 1);
    assert_int_equal(fx_tick(fx), 6);
    assert_int_equal(fx_stats(fx).sessions, 0);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->state, KTH_JOB_RETRYABLE);
    assert_int_equal(job->attempts, 1);
    assert_memory_equal(job->errors[0].reason.data, "session lost", 12);
    assert_int_equal(job->history[2].event, KTH_EVENT_SESSION_LOST);
    assert_int_equal(job->available_at_ms, fx->wall_ms + 1000ull * kth_backoff_seconds(1));
    assert_int_equal(fx_state(fx, 5), KTH_JOB_DISCARDED);
    assert_int_equal(fx_stats(fx).failed_total, 5);
    assert_int_equal(fx_stats(fx).expired_total, 0);
    assert_int_equal(fx_heartbeat(fx, 9), KTH_ERR_SESSION);
    assert_int_equal(fx_complete(fx, 1, token), KTH_ERR_FENCED);
}

TEST(C13_sessions_of_one_name_are_told_apart)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    for (uint64_t n = 1; n <= 2; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    (void)fx_open_ttl(fx, 8, 3000);
    assert_int_equal(fx_claim(fx, 8, 1, 1, &claimed), KTH_OK);
    fx_pass(fx, 2000);
    (void)fx_open_ttl(fx, 9, 3000); /* the same worker started again under a new id */
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    fx_pass(fx, 1000);
    assert_int_equal(fx_tick(fx), 2); /* the old one and its job, nothing of the new one */
    assert_int_equal(fx_state(fx, 1), KTH_JOB_RETRYABLE);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_EXECUTING);
    assert_int_equal(fx_stats(fx).sessions, 1);
}

TEST(every_command_of_a_session_keeps_it_alive)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    (void)fx_open_ttl(fx, 9, 5000);
    for (uint64_t n = 1; n <= 8; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 9, 1, 8, &claimed), KTH_OK);
    uint64_t token[9];
    for (uint32_t i = 0; i < 8; i++) {
        token[i + 1] = claimed.job[i].token;
    }
    for (uint32_t step = 0; step < 8; step++) {
        fx_pass(fx, 4000);
        (void)fx_tick(fx); /* what came before must have kept it alive until now */
        assert_int_equal(fx_stats(fx).sessions, 1);
        switch (step) {
        case 0: assert_int_equal(fx_heartbeat(fx, 9), KTH_OK); break;
        case 1: assert_int_equal(fx_complete(fx, 1, token[1]), KTH_OK); break;
        case 2: assert_int_equal(fx_fail(fx, 2, token[2], "x"), KTH_OK); break;
        case 3: assert_int_equal(fx_snooze(fx, 3, token[3], 100000000), KTH_OK); break;
        case 4: assert_int_equal(fx_release(fx, 4, token[4]), KTH_OK); break;
        case 5: assert_int_equal(fx_extend(fx, 5, token[5], 0), KTH_OK); break;
        case 6: assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK); break;
        default: assert_int_equal(fx_open_ttl(fx, 9, 5000), 1); break;
        }
    }
    fx_pass(fx, 4000);
    (void)fx_tick(fx);
    assert_int_equal(fx_stats(fx).sessions, 1);
    assert_int_equal(fx_complete(fx, 6, 999), KTH_ERR_FENCED); /* a stranger is no sign of life */
    fx_pass(fx, 1000);
    (void)fx_tick(fx);
    assert_int_equal(fx_stats(fx).sessions, 0);
}

TEST(a_name_too_long_is_refused)
{
    struct fixture *fx = *state;
    uint8_t name[KTH_SESSION_NAME_MAX + 1];
    memset(name, 'n', sizeof(name));
    struct command_session_open open = {
        .session = fx_id(9),
        .name = slice_of(name, sizeof(name)),
        .host = slice_of(name, KTH_SESSION_NAME_MAX),
    };
    command_encode_session_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_ERR_INVALID);
    open.name.size = KTH_SESSION_NAME_MAX;
    command_encode_session_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fsm_due_lease_ms(fx->fsm), fx->lease_ms + KTH_SESSION_TTL_MS_DEFAULT);
}

TEST(there_are_65536_sessions_and_no_more)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    for (uint64_t n = 1; n <= KTH_SESSIONS_MAX; n++) {
        (void)fx_open_ttl(fx, n, 5000);
    }
    struct command_session_open open = {.session = fx_id(KTH_SESSIONS_MAX + 1)};
    command_encode_session_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_ERR_SESSIONS);
    assert_int_equal(fx_open_ttl(fx, 7, 5000), 7); /* one that is there is no new one */
    fx_check(fx);
    fx_pass(fx, 5000);
    uint32_t moved = 0;
    while (fsm_due_lease_ms(fx->fsm) <= fx->lease_ms) {
        uint32_t now = fx_tick(fx);
        assert_int_equal(now <= KTH_TICK_WORK_MAX && now > 0, 1);
        moved += now;
    }
    assert_int_equal(moved, KTH_SESSIONS_MAX);
    fx_check(fx);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
