/* test_lead_report.c - Tests that a new job runs at its real time while the cluster's clock is
 * ahead. */
#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)

static void jump_clocks(uint32_t nodes, int64_t ms)
{
    for (uint64_t id = 1; id <= nodes; id++) {
        cluster_jump_wall(cluster, id, ms);
    }
}

/* Records a time that is two hours ahead, and then corrects the clocks. */
static void begin_ahead(uint32_t nodes)
{
    cluster_begin_usual(nodes);
    jump_clocks(nodes, 2 * HOUR_MS);
    cluster_run(cluster, 2 * MINUTE_MS);
    (void)done_enqueue(99, "other");
    jump_clocks(nodes, -2 * HOUR_MS);
}

static enum kth_status enqueue_at(uint64_t at_ms)
{
    const struct job_spec spec = {.id = ask_id(1),
                                  .queue = slice_text("q"),
                                  .worker = slice_text("w"),
                                  .schedule_at_ms = at_ms};
    struct buffer command;
    struct ask ask;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &spec, 1);
    ask_send(&ask, cluster, ask_leader(cluster), &command);
    assert_true(ask_wait(&ask, 5000));
    return ask.item;
}

static const struct fsm *leader_state(void)
{
    return cluster_replica(cluster, ask_leader(cluster))->fsm;
}

static void expect_due_at(uint64_t at_ms)
{
    cluster_run(cluster, at_ms - 1500 - cluster_wall_ms(cluster));
    assert_false(fsm_has_claimable(leader_state(), slice_text("q")));
    assert_within(3000, fsm_has_claimable(leader_state(), slice_text("q")));
}

TEST(a_job_that_is_enqueued_right_after_the_correction_runs_on_time)
{
    begin_ahead(1);
    uint64_t at_ms = cluster_wall_ms(cluster) + 3 * MINUTE_MS;
    assert_int_equal(enqueue_at(at_ms), KTH_OK);
    expect_due_at(at_ms);
    uint64_t end_ms = fsm_clock_lead_end_ms(leader_state());
    cluster_run(cluster, MINUTE_MS); /* A steady lead needs no further command. */
    assert_int_equal(fsm_clock_lead_end_ms(leader_state()), end_ms);
}

TEST(a_resend_after_a_failover_is_no_conflict_and_the_job_runs_on_time)
{
    begin_ahead(3);
    cluster_run(cluster, MINUTE_MS);
    uint64_t at_ms = cluster_wall_ms(cluster) + MINUTE_MS;
    assert_int_equal(enqueue_at(at_ms), KTH_OK);
    cluster_stop(cluster, ask_leader(cluster));
    cluster_run(cluster, 20000);
    assert_int_equal(enqueue_at(at_ms), KTH_ERR_EXISTS);
    expect_due_at(at_ms);
}

TEST(a_clock_that_is_briefly_years_behind_postpones_no_job)
{
    cluster_begin_usual(1);
    (void)done_enqueue(99, "other");
    assert_int_equal(fsm_clock_lead_end_ms(leader_state()), 0);
    uint64_t at_ms = cluster_wall_ms(cluster) + MINUTE_MS;
    jump_clocks(1, -20000 * HOUR_MS);
    assert_int_equal(enqueue_at(at_ms), KTH_OK);
    cluster_run(cluster, 5000);
    jump_clocks(1, 20000 * HOUR_MS);
    expect_due_at(at_ms);
}

EACH_TEST_WITH(NULL, cluster_end)
