/* test_warnings.c - Tests how the leader reports a fast cluster clock. */
#include "tests/unit/node/replica/one_cluster.h"

#define HOUR_MS 3600000u

/* Commits an entry, which carries the leader's wall clock into the cluster's clock. */
static void commit_entry(void)
{
    struct ask ask;
    struct buffer command;
    const struct job_spec spec = {
        .id = ask_id(1), .queue = slice_text("q"), .worker = slice_text("w")};
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &spec, 1);
    ask_send(&ask, cluster, leader, &command);
    assert_true(ask_wait(&ask, 5000));
}

/* Moves all clocks, and waits until the nodes have accepted that. */
static void jump_clocks(int64_t ms)
{
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_jump_wall(cluster, id, ms);
    }
    cluster_run(cluster, 160000);
}

static uint64_t ahead_ms(uint64_t id)
{
    struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return status.cluster_clock_ahead_ms;
}

TEST(an_idle_leader_knows_how_far_the_cluster_clock_is_ahead)
{
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    jump_clocks(HOUR_MS);
    commit_entry();
    assert_int_equal(ahead_ms(leader), 0);
    jump_clocks(-(int64_t)HOUR_MS);
    assert_in_range(ahead_ms(leader), HOUR_MS - 11000, HOUR_MS - 7000);
    assert_in_range(ahead_ms(other_than(leader)), HOUR_MS - 170000, HOUR_MS);
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
