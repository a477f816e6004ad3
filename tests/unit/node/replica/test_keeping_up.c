/* test_keeping_up.c - Tests when a node knows that it is behind the leader. Times are virtual. */
#include "tests/unit/node/replica/one_cluster.h"

static bool keeps_up(uint64_t id)
{
    return replica_keeps_up(cluster_replica(cluster, id));
}

TEST(every_node_of_an_idle_cluster_keeps_up)
{
    cluster_begin_usual(3);
    for (int i = 0; i < 100; i++) {
        cluster_run(cluster, 70);
        assert_true(keeps_up(1) && keeps_up(2) && keeps_up(3));
    }
}

TEST(a_follower_without_news_stops_keeping_up_after_an_election_timeout)
{
    cluster_begin_usual(3);
    uint64_t follower = other_than(leader);
    assert_int_equal(done_change(CLUSTER_STANDBY, follower).status, KTH_OK);
    cluster_run(cluster, 1000);
    cluster_clog(cluster, leader, follower, 3000);
    cluster_run(cluster, 500);
    assert_true(keeps_up(follower));
    assert_within(800, !keeps_up(follower));
    assert_within(5000, keeps_up(follower));
}

TEST(a_full_follower_stops_keeping_up_with_the_first_commit_that_it_misses)
{
    cluster_begin_usual(3);
    uint64_t follower = other_than(leader);
    const struct replica *replica = cluster_replica(cluster, follower);
    bool is_behind = false;
    leave_free(follower, 0);
    for (uint32_t job = 1; job < 5000 && !is_behind; job++) {
        (void)done_enqueue_large(job, 400);
        uint64_t index = fsm_applied_index(replica_state(cluster_replica(cluster, leader)));
        cluster_run(cluster, 300);
        is_behind = fsm_applied_index(replica_state(replica)) < index;
    }
    assert_true(is_behind && replica_is_current(replica));
    assert_false(keeps_up(follower));
    leave_free(follower, 1u << 30);
    assert_within(30000, keeps_up(follower));
}

EACH_TEST_WITH(NULL, cluster_end)
