/* test_memory_limit.c - Tests that every node limits the state's memory to that of the smallest
 * voter. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define MIB   (1024u * 1024)
#define FIRST (16384u * (uint64_t)MIB) /* what a state begins with */

/* As if the node had been started with another state_max. */
static void limit(uint64_t id, uint64_t bytes)
{
    struct replica *replica = cluster_replica(cluster, id);
    replica->options.state_bytes_max = bytes;
    replica->memory_limit.sent_term = 0;
}

/* What all nodes that are up go by, a while later. */
static uint64_t room(void)
{
    uint64_t bytes = 0;
    cluster_run(cluster, 3000);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        if (!cluster_is_up(cluster, id)) continue;
        uint64_t here = fsm_state_max(cluster_replica(cluster, id)->fsm);
        if (bytes != 0) assert_int_equal(here, bytes);
        bytes = here;
    }
    return bytes;
}

/* A cluster whose smallest node is a follower, which is returned. */
static uint64_t begin(void)
{
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    uint64_t small = other_than(leader);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        limit(id, id == small ? 20 * MIB : 40 * MIB);
    }
    return small;
}

TEST(the_smallest_voter_decides_for_all)
{
    uint64_t small = begin();
    assert_int_equal(room(), 20 * MIB);
    leader = ask_leader(cluster);
    uint64_t end = ask_last_index(cluster, leader);
    assert_int_equal(room(), 20 * MIB);
    assert_int_equal(ask_last_index(cluster, leader), end); /* it is said once */
    limit(small, 30 * MIB);
    assert_int_equal(room(), 30 * MIB);
}

TEST(a_larger_one_waits_until_all_voters_were_heard)
{
    uint64_t small = begin();
    assert_int_equal(room(), 20 * MIB);
    cluster_crash(cluster, small, DISK_MEM_KEEP_ALL);
    cluster_crash(cluster, ask_leader(cluster), DISK_MEM_KEEP_ALL);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        if (id == small || cluster_is_up(cluster, id)) continue;
        cluster_start(cluster, id);
        limit(id, 40 * MIB);
    }
    (void)ask_leader(cluster); /* it has never heard of the small one */
    assert_int_equal(room(), 20 * MIB);
    cluster_start(cluster, small);
    limit(small, 50 * MIB);
    assert_int_equal(room(), 40 * MIB);
}

TEST(a_smaller_one_holds_at_once_though_a_voter_is_away)
{
    uint64_t small = begin();
    assert_int_equal(room(), 20 * MIB);
    cluster_stop(cluster, small);
    limit(ask_leader(cluster), 18 * MIB);
    assert_int_equal(room(), 18 * MIB);
}

TEST(who_has_no_vote_has_no_say)
{
    uint64_t small = begin();
    assert_int_equal(room(), 20 * MIB);
    done_change(CLUSTER_STANDBY, small);
    assert_int_equal(room(), 40 * MIB);
}

TEST(nodes_of_the_first_level_never_hear_of_it)
{
    struct frames told = {.type = PEER_FRAME_CAPACITY};
    release_all(1);
    cluster_filter(cluster, frames_count, &told);
    (void)begin();
    assert_int_equal(room(), FIRST);
    assert_int_equal(told.count, 0);
}

TEST(a_leader_says_once_that_room_is_short_and_that_it_is_back)
{
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    struct replica *replica = cluster_replica(cluster, leader);
    ask_enqueue_many(cluster, 1, 20);
    uint64_t used = fsm_state_bytes(replica->fsm);
    replica->options.state_bytes_max = used + used / 10;
    cluster_run(cluster, 1000);
    assert_null(cluster_note(cluster, leader, "room_short"));
    replica->options.state_bytes_max = used + used / 20;
    cluster_run(cluster, 1000);
    assert_non_null(cluster_note(cluster, leader, "room_short"));
    assert_non_null(strstr(cluster_note(cluster, leader, "room_short"), "unfinished jobs: add"));
    replica->options.state_bytes_max = used + used / 10; /* not enough to take it back */
    cluster_run(cluster, 1000);
    assert_null(cluster_note(cluster, leader, "room_back"));
    replica->options.state_bytes_max = 2 * used;
    cluster_run(cluster, 1000);
    assert_non_null(cluster_note(cluster, leader, "room_back"));
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
