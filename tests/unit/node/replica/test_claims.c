/* test_claims.c - Tests blocking claims, ticks and reads: what enters the log, and when each
 * client gets a response. */

#include <stdio.h>

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define WAITERS 4u

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 7);
    cluster_begin(&options);
    for (uint32_t session = 1; session <= WAITERS; session++) {
        assert_int_equal(done_session(session).result, KTH_OK);
    }
    return 0;
}

static uint64_t log_end(void)
{
    return ask_last_index(cluster, leader);
}

TEST(an_idle_cluster_writes_nothing)
{
    /* The sessions that setup() opened end after their time: that is one tick, and then silence. */
    cluster_run(cluster, KTH_SESSION_TTL_MS_DEFAULT + 1000);
    uint64_t end = log_end();
    cluster_run(cluster, 600000);
    assert_int_equal(log_end(), end);
}

TEST(empty_claims_write_nothing)
{
    uint64_t end = log_end();
    for (uint64_t i = 1; i <= 200; i++) {
        struct ask ask;
        ask_claim(&ask, cluster, leader, 1, i, i % 2 == 0 ? 30 : 0, "nothing");
        assert_true(ask_wait(&ask, 1000));
        assert_int_equal(ask.status, KTH_OK);
        assert_int_equal(ask.result, KTH_OK);
        assert_int_equal(ask.count, 0);
    }
    assert_int_equal(log_end(), end);
}

TEST(a_claim_that_finds_nothing_is_answered_when_its_time_is_over)
{
    struct ask ask;
    uint64_t begun = cluster_now_ms(cluster);
    ask_claim(&ask, cluster, leader, 1, 1, 500, "quiet");
    assert_false(ask_wait(&ask, 499));
    assert_true(ask_wait(&ask, 10));
    assert_int_equal(ask.at_ms, begun + 500);
    assert_int_equal(ask.count, 0);
}

static void poll_twice_then_enqueue(void)
{
    assert_int_equal(done_claim(1, 1, "jobs").count, 0);
    assert_int_equal(done_claim(1, 2, "jobs").count, 0);
    (void)done_enqueue(1, "jobs");
}

TEST(a_delayed_copy_of_an_empty_claim_takes_no_job)
{
    poll_twice_then_enqueue();
    assert_int_equal(done_claim(1, 1, "jobs").count, 0);
    assert_int_equal(done_claim(1, 2, "jobs").count, 1);
    assert_int_equal(done_claim(1, 3, "jobs").count, 0);
    assert_int_equal(done_claim(1, 2, "jobs").count, 1); /* A repeat still returns its jobs. */
}

TEST(a_client_that_keeps_reusing_an_old_number_gets_jobs)
{
    poll_twice_then_enqueue();
    for (uint32_t i = 0; i < CLAIMERS_STALE_MAX; i++) {
        assert_int_equal(done_claim(1, 1, "jobs").count, 0);
    }
    assert_int_equal(done_claim(1, 1, "jobs").count, 1);
}

TEST(a_reopened_session_numbers_its_claims_from_1_again)
{
    poll_twice_then_enqueue();
    cluster_run(cluster, KTH_SESSION_TTL_MS_DEFAULT + 1000);
    (void)done_session(1);
    assert_int_equal(done_claim(1, 1, "jobs").count, 1);
}

static void run_command(struct buffer *command)
{
    struct ask ask;
    ask_send(&ask, cluster, leader, command);
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.result, KTH_OK);
}

/* Creates a job that has crashed twice, and whose last attempt is due in @delay_ms. */
static void create_suspect(uint32_t job, uint64_t delay_ms)
{
    struct buffer command;
    const struct job_spec spec = {.id = ask_id(job),
                                  .queue = slice_text("jobs"),
                                  .worker = slice_text("w"),
                                  .max_attempts = 3};
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &spec, 1);
    run_command(&command);
    for (uint64_t i = 0; i < 2; i++) {
        const struct command_fail crash = {.id = spec.id,
                                           .token = done_claim(1, 2 * job + i, "jobs").token,
                                           .flags = FAIL_RETRY_IN,
                                           .retry_in_ms = i * delay_ms,
                                           .reason = slice_text("the worker's process ended")};
        buffer_init(&command, KTH_COMMAND_BYTES_MAX);
        command_encode_fail(&command, &crash);
        run_command(&command);
    }
}

/* Opens session 9, whose process then runs the last attempt of a suspect. */
static void start_busy_worker(void)
{
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_session_open(
        &command,
        &(struct command_session_open){.session = ask_id(9), .host = slice_text("busy"), .pid = 9});
    run_command(&command);
    create_suspect(1, 1000);
    cluster_run(cluster, 1100);
    assert_int_equal(done_claim(9, 1, "jobs").count, 1);
}

/* Renews the busy worker's lease by repeating its claim, now and for @seconds. */
static void keep_busy(uint32_t seconds)
{
    for (uint32_t i = 0; i <= seconds; i++) {
        assert_int_equal(done_claim(9, 1, "jobs").count, 1);
        cluster_run(cluster, 1000);
    }
}

TEST(a_claim_without_a_wait_reaches_the_job_behind_many_suspects)
{
    start_busy_worker();
    for (uint32_t i = 0; i <= KTH_CLAIM_EXPIRIES_MAX; i++) {
        create_suspect(2 + i, 10000);
    }
    cluster_run(cluster, 10100);
    (void)done_enqueue(1000, "jobs");
    assert_int_equal(done_claim(9, 2, "jobs").count, 1);
    cluster_run(cluster, 1100);
    assert_int_equal(done_claim(9, 3, "jobs").count, 0);
}

TEST(a_claim_ends_although_suspects_return_faster_than_it_postpones_them)
{
    struct ask claim;
    start_busy_worker();
    for (uint32_t i = 0; i < 10 * KTH_CLAIM_EXPIRIES_MAX; i++) {
        create_suspect(2 + i, 300000);
        if (i % 100 == 0) keep_busy(0);
    }
    keep_busy(300);
    for (uint64_t node = 1; node <= 3; node++) {
        cluster_slow_disk(cluster, node, 700);
    }
    ask_claim(&claim, cluster, leader, 9, 2, 0, "jobs");
    assert_true(ask_wait(&claim, 2500));
    assert_int_equal(claim.result, KTH_OK);
    assert_int_equal(claim.count, 0);

    struct ask copy;
    ask_claim(&claim, cluster, leader, 9, 3, 0, "jobs");
    ask_claim(&copy, cluster, leader, 9, 3, 0, "jobs");
    assert_true(ask_wait(&claim, 2500) && ask_wait(&copy, 1000));
}

TEST(a_worker_does_not_postpone_a_job_that_a_later_waiter_can_run)
{
    struct ask busy;
    struct ask idle;
    start_busy_worker();
    create_suspect(2, 1000);
    ask_claim(&busy, cluster, leader, 9, 2, 5000, "jobs");
    ask_claim(&idle, cluster, leader, 3, 1, 5000, "jobs");
    assert_true(ask_wait(&idle, 1500));
    assert_int_equal(idle.count, 1);
    assert_true(ask_wait(&busy, 5000));
    assert_int_equal(busy.count, 0);
}

TEST(a_job_for_a_waiting_claim_costs_one_entry)
{
    struct ask claim;
    ask_claim(&claim, cluster, leader, 1, 1, 10000, "jobs");
    cluster_run(cluster, 100);
    uint64_t end = log_end();
    struct ask enqueue = done_enqueue(1, "jobs");
    assert_true(ask_wait(&claim, 0));
    assert_int_equal(claim.count, 1);
    assert_int_equal(claim.at_ms, enqueue.at_ms);
    assert_int_equal(log_end(), end + 1);
}

TEST(waiting_claims_are_served_in_the_order_of_arrival)
{
    struct ask claims[WAITERS];
    struct ask enqueue;
    for (uint32_t i = 0; i < WAITERS; i++) {
        ask_claim(&claims[i], cluster, leader, i + 1, 1, 10000, "jobs");
        cluster_run(cluster, 10);
    }
    uint64_t before = 0;
    for (uint32_t i = 0; i < WAITERS; i++) {
        ask_enqueue(&enqueue, cluster, leader, i + 1, "jobs");
        assert_true(ask_wait(&claims[i], 1000));
        assert_true(claims[i].order > before);
        before = claims[i].order;
        if (i + 1 < WAITERS) assert_int_equal(claims[i + 1].answers, 0);
        cluster_run(cluster, 50);
    }
}

TEST(a_claim_that_comes_back_empty_waits_on_in_its_old_place)
{
    struct ask enqueue;
    struct ask second;
    done_enqueue(1, "jobs");
    struct ask first = done_claim(1, 1, "jobs");
    assert_int_equal(first.count, 1);

    ask_claim(&first, cluster, leader, 1, 2, 10000, "jobs");
    ask_claim(&second, cluster, leader, 2, 1, 10000, "jobs");
    cluster_run(cluster, 50);
    uint64_t end = log_end();
    ask_enqueue(&enqueue, cluster, leader, 1, "jobs"); /* there already: it gives no job */
    assert_true(ask_wait(&enqueue, 1000));
    assert_int_equal(enqueue.item, KTH_ERR_EXISTS);
    cluster_run(cluster, 500);
    assert_int_equal(first.answers, 0);
    assert_int_equal(log_end(), end + 1);

    ask_enqueue(&enqueue, cluster, leader, 2, "jobs");
    assert_true(ask_wait(&first, 1000));
    assert_int_equal(first.count, 1);
    assert_int_equal(second.answers, 0);
    ask_enqueue(&enqueue, cluster, leader, 3, "jobs");
    assert_true(ask_wait(&second, 1000));
}

TEST(a_repeated_claim_gets_the_same_jobs_though_nothing_is_claimable)
{
    struct ask claim;
    struct ask again;
    done_enqueue(1, "jobs");
    ask_claim(&claim, cluster, leader, 1, 1, 0, "jobs");
    /* The first claim is still in flight. */
    ask_claim(&again, cluster, leader, 1, 1, 10000, "jobs");
    assert_true(ask_wait(&claim, 1000));
    assert_int_equal(claim.count, 1);
    assert_true(ask_wait(&again, 1000));
    assert_int_equal(again.count, 1);
    assert_int_equal(again.token, claim.token);
    ask_claim(&again, cluster, leader, 1, 1, 10000, "jobs"); /* and after it */
    assert_true(ask_wait(&again, 1000));
    assert_int_equal(again.token, claim.token);
}

TEST(a_claim_repeated_while_the_first_is_being_served_gets_the_same_job)
{
    struct ask first;
    struct ask again;
    struct ask enqueue;
    ask_claim(&first, cluster, leader, 1, 1, 10000, "jobs");
    cluster_run(cluster, 50);
    ask_enqueue(&enqueue, cluster, leader, 1, "jobs"); /* the first one's claim goes with it */
    ask_claim(&again, cluster, leader, 1, 1, 10000, "jobs");
    assert_int_equal(first.answers, 0);
    assert_true(ask_wait(&again, 1000));
    assert_int_equal(first.count, 1);
    assert_int_equal(again.count, 1);
    assert_int_equal(again.token, first.token);
}

/* The leader cannot tell that the client has abandoned the original's connection. */
TEST(a_waiting_retry_gets_the_job_that_the_waiting_original_takes)
{
    for (uint32_t number = 1; number <= 4; number++) {
        struct ask original;
        struct ask retry;
        struct ask enqueue;
        bool expires_before_commit = number % 2 == 0;
        bool is_disconnected = number > 2;
        ask_claim(&original, cluster, leader, 1, number, 10000, "jobs");
        ask_claim(&retry, cluster, leader, 1, number, expires_before_commit ? 51 : 10000, "jobs");
        cluster_run(cluster, 50);
        ask_enqueue(&enqueue, cluster, leader, number, "jobs");
        if (is_disconnected) replica_cancel(cluster_replica(cluster, leader), &original.proposal);
        assert_true(ask_wait(&retry, 1000));
        assert_int_equal(retry.count, 1);
        if (!is_disconnected) assert_int_equal(retry.token, original.token);
    }
}

TEST(a_retry_is_not_empty_if_the_original_gets_a_job_later_in_the_same_entry)
{
    struct ask rival;
    struct ask original;
    struct ask retry;
    struct ask enqueue;
    struct proposer *proposer = &cluster_replica(cluster, leader)->proposer;
    done_enqueue(1, "jobs");
    ask_claim(&rival, cluster, leader, 2, 1, 10000, "jobs");
    ask_claim(&original, cluster, leader, 1, 1, 10000, "jobs");
    proposer->inflight_max = 0; /* The next commands share one entry. */
    ask_claim(&retry, cluster, leader, 1, 1, 10000, "jobs");
    cluster_run(cluster, 100);
    ask_enqueue(&enqueue, cluster, leader, 2, "jobs");
    proposer->inflight_max = 1;
    assert_true(ask_wait(&original, 1000));
    assert_int_equal(original.count, 1);
    assert_int_equal(retry.status, KTH_ERR_UNKNOWN);
}

TEST(the_original_takes_no_job_after_its_retry_returned_none)
{
    struct ask original;
    struct ask retry;
    ask_claim(&original, cluster, leader, 1, 1, 10000, "jobs");
    ask_claim(&retry, cluster, leader, 1, 1, 0, "jobs");
    assert_true(ask_wait(&retry, 1000));
    assert_int_equal(retry.count, 0);
    done_enqueue(1, "jobs");
    assert_int_equal(done_claim(1, 2, "jobs").count, 1);
}

TEST(a_retry_keeps_waiting_after_the_original_times_out)
{
    struct ask original;
    struct ask retry;
    ask_claim(&original, cluster, leader, 1, 1, 100, "jobs");
    ask_claim(&retry, cluster, leader, 1, 1, 10000, "jobs");
    assert_true(ask_wait(&original, 1000));
    done_enqueue(1, "jobs");
    assert_true(ask_wait(&retry, 1000));
    assert_int_equal(retry.count, 1);
}

TEST(the_waiting_copies_of_one_claim_are_limited)
{
    static struct ask copies[CLAIM_COPIES_MAX + 1];
    for (uint32_t i = 0; i <= CLAIM_COPIES_MAX; i++) {
        ask_claim(&copies[i], cluster, leader, 1, 1, 60000, "jobs");
        assert_int_equal(copies[i].refused, i < CLAIM_COPIES_MAX ? KTH_OK : KTH_ERR_OVERLOADED);
    }
    done_enqueue(1, "jobs");
    for (uint32_t i = 0; i < CLAIM_COPIES_MAX; i++) {
        assert_true(ask_wait(&copies[i], 1000));
        assert_int_equal(copies[i].count, 1);
    }
}

TEST(a_claim_of_an_unknown_session_does_not_wait)
{
    struct ask claim;
    ask_claim(&claim, cluster, leader, 99, 1, 10000, "jobs");
    assert_true(ask_wait(&claim, 1000));
    assert_int_equal(claim.result, KTH_ERR_SESSION);
}

TEST(a_scheduled_job_wakes_a_waiting_claim_by_one_tick_at_its_time)
{
    struct ask enqueue;
    struct ask claim;
    ask_enqueue_large(&enqueue, cluster, leader, 1, 10, 400);
    assert_true(ask_wait(&enqueue, 1000));
    ask_claim(&claim, cluster, leader, 1, 1, 10000, "large");
    cluster_run(cluster, 50);
    uint64_t end = log_end();
    assert_true(ask_wait(&claim, 1000));
    assert_int_equal(claim.count, 1);
    assert_true(claim.at_ms >= enqueue.at_ms + 300);
    assert_int_equal(log_end(), end + 2); /* the tick, and the claim that it wakes */
}

TEST(waiting_claims_are_told_when_the_leader_loses_its_lead)
{
    struct ask claim;
    ask_claim(&claim, cluster, leader, 1, 1, 60000, "jobs");
    cluster_run(cluster, 50);
    cluster_isolate(cluster, leader);
    assert_true(ask_wait(&claim, 2000));
    assert_int_equal(claim.status, KTH_ERR_NOT_LEADER);
}

TEST(a_withdrawn_claim_is_not_answered_and_takes_no_job)
{
    struct ask claim;
    struct ask other;
    struct ask enqueue;
    ask_claim(&claim, cluster, leader, 1, 1, 60000, "jobs");
    ask_claim(&other, cluster, leader, 2, 1, 60000, "jobs");
    cluster_run(cluster, 50);
    replica_cancel(cluster_replica(cluster, leader), &claim.proposal);
    ask_enqueue(&enqueue, cluster, leader, 1, "jobs");
    assert_true(ask_wait(&other, 1000));
    cluster_run(cluster, 1000);
    assert_int_equal(claim.answers, 0);
}

TEST(more_claims_than_allowed_are_refused)
{
    static struct ask claims[1001];
    for (uint32_t i = 0; i < 1000; i++) {
        ask_claim(&claims[i], cluster, leader, 1, i + 1, 60000, "jobs");
        assert_int_equal(claims[i].refused, KTH_OK);
    }
    ask_claim(&claims[1000], cluster, leader, 1, 2000, 60000, "jobs");
    assert_int_equal(claims[1000].refused, KTH_ERR_OVERLOADED);
}

TEST(a_read_sees_what_was_acknowledged_before_it)
{
    for (uint32_t i = 1; i <= 20; i++) {
        struct ask read;
        done_enqueue(i, "jobs");
        ask_job(&read, cluster, leader, i);
        assert_true(ask_wait(&read, 1000));
        assert_int_equal(read.result, KTH_OK);
    }
}

TEST(an_old_leader_answers_no_read)
{
    cluster_isolate(cluster, leader);
    uint64_t old = leader;
    struct ask read;
    ask_job(&read, cluster, old, 1);
    assert_int_equal(read.refused, KTH_OK); /* it still believes that it leads */
    cluster_run(cluster, 3000);
    assert_true(cluster_leader(cluster) != old);
    assert_true(read.answers == 0 || read.status != KTH_OK);
    cluster_heal(cluster);
    assert_true(ask_wait(&read, 5000) || read.answers > 0);
    assert_true(read.status != KTH_OK);
}

TEST(a_follower_refuses_commands)
{
    struct ask ask;
    ask_enqueue(&ask, cluster, other_than(leader), 1, "jobs");
    assert_int_equal(ask.refused, KTH_ERR_NOT_LEADER);
}

/* Else the next leader would go through all that got a job since its node was started, in one turn. */
TEST(no_node_gathers_queues_that_nobody_waits_for)
{
    for (uint32_t i = 1; i <= 50; i++) {
        char queue[16];
        (void)snprintf(queue, sizeof queue, "user-%u", i);
        done_enqueue(i, queue);
    }
    assert_true(ask_all_equal(cluster, 5000));
    for (uint64_t node = 1; node <= 3; node++) {
        unsigned woken = 0;
        struct slice name;
        while (fsm_take_woken(cluster_replica(cluster, node)->fsm, &name)) {
            woken++;
        }
        assert_int_equal(woken, 0);
    }
}

EACH_TEST_WITH(setup, cluster_end)
