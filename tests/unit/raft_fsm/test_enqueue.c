/* test_enqueue.c - Tests idempotence by id, independent results in a bulk enqueue, and limits. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define OPTIONS_SMALL                                                                              \
    {                                                                                              \
        .jobs_max = 3, .state_bytes_max = 1u << 20, .retention_ms = 1000, .dedup_window_ms = 1000, \
        .tick_work_max = 100                                                                       \
    }

TEST(a_new_job_is_available_and_has_the_defaults)
{
    struct fixture *fx = *state;
    struct job_spec spec = {.id = fx_id(1), .worker = slice_text("w")};
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_AVAILABLE);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->seq, 1);
    assert_int_equal(job->queue.size, 7);
    assert_memory_equal(job->queue.data, "default", 7);
    assert_int_equal(job->args.size, 0);
    assert_int_equal(job->priority, 0);
    assert_int_equal(job->max_attempts, KTH_ATTEMPTS_DEFAULT);
    assert_int_equal(job->lease_ms, KTH_LEASE_MS_DEFAULT);
    assert_int_equal(job->attempts, 0);
    assert_int_equal(job->inserted_at_ms, START_MS);
    assert_int_equal(job->available_at_ms, START_MS);
    assert_int_equal(job->scheduled_at_ms, 0);
    assert_int_equal(job->token, 0);
    assert_int_equal(job->history_count, 1);
    assert_int_equal(job->history[0].event, KTH_EVENT_ENQUEUED);
    assert_int_equal(job->history[0].to, KTH_JOB_AVAILABLE);
}

TEST(args_are_kept_byte_for_byte)
{
    struct fixture *fx = *state;
    static const uint8_t args[] = {0, 1, 0xff, 0, '"', 0xed, 0xa0, 0x80};
    struct job_spec spec = fx_spec(1);
    spec.args = slice_of(args, sizeof(args));
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    const struct kth_job *job = fx_job(fx, 1);
    assert_int_equal(job->args.size, sizeof(args));
    assert_memory_equal(job->args.data, args, sizeof(args));
}

TEST(the_largest_args_are_taken_and_one_byte_more_is_refused)
{
    struct fixture *fx = *state;
    uint8_t *args = calloc(1, KTH_ARGS_MAX + 1);
    struct job_spec spec = fx_spec(1);
    spec.args = slice_of(args, KTH_ARGS_MAX + 1);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_INVALID);
    assert_true(fx_item(fx, 0).text.size > 0);
    spec.args.size = KTH_ARGS_MAX;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_job(fx, 1)->args.size, KTH_ARGS_MAX);
    free(args);
}

TEST(the_same_job_again_exists_and_says_how_far_it_is)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_EXISTS);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_AVAILABLE);
    (void)fx_open(fx, 9);
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_EXISTS);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_EXECUTING);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_EXISTS);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_COMPLETED);
    assert_int_equal(fx_stats(fx).enqueued, 1);
}

TEST(an_id_used_for_other_content_is_a_conflict)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec.args = slice_text("{\"n\":2}");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_CONFLICT);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_AVAILABLE);
    spec = fx_spec(1);
    spec.priority = 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_CONFLICT);
    spec = fx_spec(1);
    spec.queue = slice_text("other");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_CONFLICT);
    assert_int_equal(fx_stats(fx).queues, 1); /* nothing was made on the way */
    assert_memory_equal(fx_job(fx, 1)->args.data, "{\"n\":1}", 7);
}

TEST(C34_a_retried_enqueue_is_one_job_until_the_window_has_passed)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    fx_pass(fx, KTH_RETENTION_MS);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_state(fx, 1), 0);
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_EXISTS); /* remembered */
    assert_int_equal(fx_item(fx, 0).state, 0);
    fx_pass(fx, KTH_DEDUP_WINDOW_MS - 1);
    assert_int_equal(fx_tick(fx), 0);
    fx_reload(fx); /* also across a snapshot */
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_EXISTS);
    struct job_spec other = fx_spec(1);
    other.priority = 7;
    assert_int_equal(fx_enqueue_spec(fx, &other), KTH_ERR_CONFLICT);
    fx_pass(fx, 1);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_stats(fx).tombstones, 0);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK); /* a new job under an id that nobody remembers */
    assert_int_equal(fx_job(fx, 1)->seq, 2);
}

TEST(C48_each_job_of_a_command_stands_for_itself)
{
    struct fixture *fx = *state;
    struct job_spec specs[5];
    for (uint32_t i = 0; i < 5; i++) {
        specs[i] = fx_spec(i + 1);
    }
    specs[1].queue = slice_text("no spaces please");
    specs[2].id = fx_id(1); /* the first one once more */
    specs[3].id = fx_id(1); /* and under its id something else */
    specs[3].worker = slice_text("other");
    command_encode_enqueue(fx_next(fx), specs, 5);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_item(fx, 0).status, KTH_OK);
    assert_int_equal(fx_item(fx, 1).status, KTH_ERR_INVALID);
    assert_int_equal(fx_item(fx, 2).status, KTH_ERR_EXISTS);
    assert_int_equal(fx_item(fx, 3).status, KTH_ERR_CONFLICT);
    assert_int_equal(fx_item(fx, 4).status, KTH_OK);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_AVAILABLE], 2);
}

TEST(a_time_at_or_before_now_means_available)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.schedule_at_ms = START_MS;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_AVAILABLE);
    assert_int_equal(fx_job(fx, 1)->scheduled_at_ms, START_MS);
    spec = fx_spec(2);
    spec.schedule_at_ms = 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_AVAILABLE);
    assert_int_equal(fx_job(fx, 2)->available_at_ms, START_MS);
    spec = fx_spec(3);
    spec.schedule_at_ms = START_MS + 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_item(fx, 0).state, KTH_JOB_SCHEDULED);
    assert_int_equal(fx_job(fx, 3)->history[0].to, KTH_JOB_SCHEDULED);
}

TEST(schedule_at_wins_over_schedule_in)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.schedule_at_ms = START_MS + 500;
    spec.schedule_in_ms = 9000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_job(fx, 1)->scheduled_at_ms, START_MS + 500);
    spec = fx_spec(2);
    spec.schedule_in_ms = 9000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_job(fx, 2)->scheduled_at_ms, START_MS + 9000);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), START_MS + 500);
}

TEST(C22_times_past_the_horizon_are_refused)
{
    struct fixture *fx = *state;
    static const uint64_t beyond[] = {KTH_TIME_MS_MAX + 1, 1ull << 53, INT64_MAX, UINT64_MAX};
    struct job_spec spec = fx_spec(1);
    for (size_t i = 0; i < sizeof(beyond) / sizeof(beyond[0]); i++) {
        spec.schedule_at_ms = beyond[i];
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_INVALID);
    }
    spec.schedule_at_ms = 0;
    spec.schedule_in_ms = KTH_DELAY_MS_MAX + 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_INVALID);
    spec.schedule_in_ms = 0;
    spec.schedule_at_ms = KTH_TIME_MS_MAX;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx->wall_ms = KTH_TIME_MS_MAX - 10;
    spec = fx_spec(2);
    spec.schedule_in_ms = 11;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_INVALID);
    spec.schedule_in_ms = 10;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

TEST_ALONE(jobs_max_counts_finished_jobs_and_remembered_ids)
{
    const struct fsm_options options = OPTIONS_SMALL;
    struct fixture *fx = fixture_new(&options);
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    assert_int_equal(fx_enqueue(fx, 4), KTH_ERR_LIMIT);
    assert_int_equal(fx_enqueue(fx, 3), KTH_ERR_EXISTS); /* a known id is told before the limit */
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 4), KTH_ERR_LIMIT);
    fx_pass(fx, 1000);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_enqueue(fx, 4), KTH_ERR_LIMIT);
    fx_pass(fx, 1000);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fx_enqueue(fx, 4), KTH_OK);
    fixture_free(fx);
}

TEST_ALONE(a_full_state_refuses_new_jobs_but_finishes_old_ones)
{
    struct fsm_options options = OPTIONS_SMALL;
    options.state_bytes_max = 2000;
    struct fixture *fx = fixture_new(&options);
    uint8_t reason[3000];
    memset(reason, 'r', sizeof(reason));
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t token = fx_claim_one(fx, 9, 1);
    struct command_fail fail = {
        .id = fx_id(1),
        .token = token,
        .flags = FAIL_RETRY_IN,
        .reason = slice_of(reason, sizeof(reason)),
    };
    assert_int_equal(fx_fail_with(fx, &fail),
                     KTH_OK); /* goes past the limit: a finish never fails */
    assert_true(fsm_state_bytes(fx->fsm) > options.state_bytes_max);
    assert_int_equal(fx_enqueue(fx, 2), KTH_ERR_MEMORY);
    token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    fixture_free(fx);
}

/* What is kept about who waits for whom is larger than the ids that the job names. */
TEST(jobs_that_wait_count_for_all_that_they_wait_for)
{
    struct fixture *fx = *state;
    struct kth_id ids[] = {fx_id(1), fx_id(2)};
    struct job_spec spec = fx_spec(3);
    struct buffer options;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    buffer_init(&options, 1024);
    job_after_put(&options, JOB_AFTER_RUN, ids, 2);
    spec.options = buffer_slice(&options);
    uint64_t before = fsm_state_bytes(fx->fsm);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    uint64_t waits = fsm_state_bytes(fx->fsm) - before;
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    spec.id = fx_id(4);
    before = fsm_state_bytes(fx->fsm);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK); /* it waits for nobody */
    assert_int_equal(waits, fsm_state_bytes(fx->fsm) - before + 2 * JOB_WAITS_COST);
    buffer_release(&options);
}

/* The table is told that it has more queues than it has: a million take half a gigabyte. */
TEST(there_are_1000000_queues_and_no_more)
{
    struct fixture *fx = *state;
    struct command_queue_set set = {.queue = slice_text("other"), .mask = KTH_QUEUE_PAUSED};
    struct job_spec spec = fx_spec(1);
    uint32_t *used = &fx->fsm->queues.records.used;
    fx->unchecked = true;
    *used += KTH_QUEUES_MAX - 1;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec.id = fx_id(2);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK); /* its queue is there */
    spec.id = fx_id(3);
    spec.queue = set.queue;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_QUEUES);
    command_encode_queue_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_ERR_QUEUES);
    *used -= KTH_QUEUES_MAX - 1;
    fx->unchecked = false;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

TEST_ALONE(a_refused_job_makes_no_queue)
{
    struct fsm_options options = OPTIONS_SMALL;
    options.state_bytes_max = 600;
    struct fixture *fx = fixture_new(&options);
    assert_int_equal(fx_enqueue(fx, 1), KTH_ERR_MEMORY);
    assert_int_equal(fx_stats(fx).queues, 0);
    assert_int_equal(fsm_state_bytes(fx->fsm), 0);
    fixture_free(fx);
}

TEST(a_woken_queue_is_told_once_and_in_order)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    struct slice queue;
    assert_false(fsm_take_woken(fx->fsm, &queue));
    assert_false(fsm_has_claimable(fx->fsm, slice_text("b")));
    spec.queue = slice_text("b");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec = fx_spec(2);
    spec.queue = slice_text("a");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec = fx_spec(3);
    spec.queue = slice_text("b");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec = fx_spec(4);
    spec.queue = slice_text("later");
    spec.schedule_in_ms = 5;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_true(fsm_has_claimable(fx->fsm, slice_text("b")));
    assert_false(fsm_has_claimable(fx->fsm, slice_text("later")));
    assert_true(fsm_take_woken(fx->fsm, &queue));
    assert_true(slice_equal(queue, slice_text("b")));
    assert_true(fsm_take_woken(fx->fsm, &queue));
    assert_true(slice_equal(queue, slice_text("a")));
    assert_false(fsm_take_woken(fx->fsm, &queue));
    fx_pass(fx, 5);
    assert_int_equal(fx_tick(fx), 1);
    assert_true(fsm_take_woken(fx->fsm, &queue));
    assert_true(slice_equal(queue, slice_text("later")));
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
