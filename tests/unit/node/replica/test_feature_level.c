/* test_feature_level.c - Tests a new cluster's feature level, when the level stays unchanged,
 * and what the leader reports. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

static void restart(uint64_t id)
{
    cluster_stop(cluster, id);
    cluster_run(cluster, 2000);
    cluster_start(cluster, id);
    (void)ask_leader(cluster);
    assert_true(ask_all_equal(cluster, 5000));
}

static uint64_t level(void)
{
    return fsm_level(cluster_replica(cluster, ask_leader(cluster))->fsm);
}

static uint32_t possible(void)
{
    static struct replica_status status;
    replica_status(cluster_replica(cluster, ask_leader(cluster)), &status);
    return status.level_possible;
}

static bool has_said_so(void)
{
    return cluster_note(cluster, ask_leader(cluster), "upgrade_possible") != NULL;
}

TEST(a_new_cluster_begins_at_the_newest_level)
{
    struct ask ask;
    cluster_start_all(cluster);
    ask_enqueue(&ask, cluster, ask_leader(cluster), 1, "jobs"); /* at once */
    assert_true(ask_wait(&ask, 5000));
    assert_int_equal(level(), FSM_LEVEL);
    cluster_run(cluster, 1000);
    assert_int_equal(possible(), FSM_LEVEL);
    assert_null(cluster_note(cluster, ask_leader(cluster), "upgrade_possible"));
}

/* The first thing that many ask of a new cluster. */
TEST(a_new_cluster_takes_what_is_new_before_its_level_is_stored)
{
    struct ask ask;
    struct buffer bytes;
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    assert_true(level() < FSM_LEVEL);
    buffer_init(&bytes, 4096);
    command_encode_user_set(
        &bytes, &(struct command_user_set){.what = USER_SET_RIGHTS, .name = slice_text("admin")});
    ask_send(&ask, cluster, leader, &bytes);
    assert_true(ask_wait(&ask, 5000));
    assert_int_equal(ask.status, KTH_OK);
    assert_int_equal(level(), FSM_LEVEL);
}

TEST(an_older_release_among_its_founders_ends_in_words)
{
    cluster_release(cluster, 1, FSM_LEVEL - 1);
    cluster_allow_failure(cluster, 1, true);
    cluster_start_all(cluster);
    if (ask_leader(cluster) == 1) cluster_isolate(cluster, 1); /* one of the others is to lead */
    cluster_run(cluster, 3000);
    cluster_heal(cluster);
    cluster_run(cluster, 3000);
    assert_false(cluster_is_up(cluster, 1));
    char words[64];
    (void)snprintf(words, sizeof words, "this kathikond supports only level %u", FSM_LEVEL - 1);
    assert_non_null(cluster_note(cluster, 1, words));
    assert_int_equal(level(), FSM_LEVEL);
}

TEST(an_older_cluster_keeps_its_level_and_its_leader_says_that_it_can_rise)
{
    release_all(FSM_LEVEL - 1);
    cluster_start_all(cluster);
    (void)ask_leader(cluster); /* nothing is ever asked of it */
    release_all(0);
    restart(1);
    restart(2);
    cluster_run(cluster, 1000);
    assert_int_equal(possible(), FSM_LEVEL - 1); /* node 3 knows no more */
    assert_false(has_said_so());
    restart(3);
    assert_within(5000, has_said_so());
    assert_int_equal(possible(), FSM_LEVEL);
    done_enqueue(1, "jobs");
    assert_int_equal(level(), FSM_LEVEL - 1);
}

TEST(a_node_that_goes_on_alone_keeps_the_level)
{
    release_all(FSM_LEVEL - 1);
    cluster_start_all(cluster);
    uint64_t left = ask_leader(cluster);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_stop(cluster, id);
    }
    cluster_run(cluster, 2000);
    release_all(0);
    cluster_force(cluster, left, 77);
    cluster_start(cluster, left);
    assert_int_equal(ask_leader(cluster), left);
    cluster_run(cluster, 1000);
    assert_int_equal(level(), FSM_LEVEL - 1);
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
