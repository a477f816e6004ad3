/* test_rebuild.c - Tests members that return with an empty data directory or at a new address. */
#include <string.h>

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define NODES 5u

static void lead(uint64_t id)
{
    assert_int_equal(done_change(CLUSTER_TRANSFER, id).result, KTH_OK);
    cluster_run(cluster, 500);
}

/* Starts a cluster of the nodes 1 to @voters. Node 1 is the leader, and has one job. */
static void begin(uint32_t voters, bool auto_rejoin)
{
    struct cluster_options options;
    cluster_options_init(&options, NODES, 21);
    options.founder_count = voters;
    options.replica.auto_rejoin = auto_rejoin;
    options.replica.bootstrap_delay_ms = 3000;
    cluster_begin(&options);
    ask_enqueue_many(cluster, 1, 1);
    lead(1);
}

static struct replica *node(uint64_t id)
{
    return cluster_replica(cluster, id);
}

/* Returns node @id's own record once it has applied its admission, or NULL until then. */
static const struct member *admitted(uint64_t id)
{
    const struct member *self = members_find_const(&node(id)->committed, id);
    return self != NULL && self->instance == node(id)->instance ? self : NULL;
}

static bool votes(uint64_t id)
{
    return admitted(id) != NULL && admitted(id)->voter;
}

static void wipe(uint64_t id)
{
    cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    cluster_wipe(cluster, id);
}

static void restart_empty(uint64_t id)
{
    wipe(id);
    cluster_start(cluster, id);
}

static void add(enum cluster_action action, uint64_t id)
{
    cluster_start(cluster, id);
    assert_int_equal(done_change_at(action, id, cluster_address(id)).result, KTH_OK);
    assert_within(5000, admitted(id) != NULL);
    cluster_run(cluster, 500);
}

static void move(uint64_t id, const char *address, bool keeps_data)
{
    cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    if (!keeps_data) cluster_wipe(cluster, id);
    cluster_move(cluster, id, address);
    cluster_start(cluster, id);
    assert_int_equal(done_change_at(CLUSTER_REPLACE, id, address).result, KTH_OK);
    assert_within(10000, votes(id) && strcmp(admitted(id)->address, address) == 0);
}

/* ---- Empty data directories ---- */

TEST(an_emptied_voter_is_rebuilt_without_leaving_the_configuration)
{
    begin(3, true);
    restart_empty(3);
    assert_within(5000, votes(3) || node(1)->members.count != 3);
    assert_int_equal(node(1)->members.count, 3);
    lead(3);
    ask_all_there(cluster, 1, 1);
}

/* Returns how long node 1 considers node 3 to be down. */
static uint64_t down_ms(void)
{
    struct replica_status status;
    replica_status(node(1), &status);
    return status.members[2].down_ms;
}

TEST(a_member_counts_as_down_only_since_its_last_connection)
{
    begin(3, true);
    cluster_run(cluster, 10000);
    wipe(3);
    cluster_run(cluster, 2000);
    assert_in_range(down_ms(), 1000, 2000);
    cluster_start(cluster, 3);
    assert_within(5000, votes(3) || down_ms() > 7000);
    assert_int_equal(down_ms(), 0);
}

TEST(an_emptied_voter_loses_its_vote_on_all_voters_before_it_is_admitted)
{
    begin(5, true);
    cluster_hang_disk(cluster, 2, DISK_LANE_WRITER, 20000);
    restart_empty(3);
    cluster_run(cluster, 10000);
    assert_int_equal(members_voters(&node(1)->committed), 4);
    assert_false(node(3)->raft_started);
    assert_within(20000, votes(3));
}

TEST(two_emptied_voters_of_five_are_rebuilt_together)
{
    begin(5, true);
    restart_empty(4);
    restart_empty(5);
    assert_within(5000, votes(4) && votes(5));
}

TEST(a_cluster_with_an_emptied_majority_stays_down)
{
    begin(3, true);
    restart_empty(2);
    restart_empty(3);
    cluster_run(cluster, 60000);
    assert_int_equal(cluster_leader(cluster), 0);
    assert_int_equal(node(1)->members_index, 1);
    assert_false(node(2)->raft_started || node(3)->raft_started);
}

TEST(members_keep_their_roles_if_the_leader_crashes_during_their_rebuild)
{
    for (uint64_t changes = 1; changes <= 4; changes++) {
        begin(4, true);
        add(CLUSTER_ADD_STANDBY, 5);
        uint64_t last = ask_last_index(cluster, 1);
        restart_empty(4);
        restart_empty(5);
        assert_within(5000, ask_last_index(cluster, 2) >= last + changes);
        cluster_crash(cluster, 1, DISK_MEM_KEEP_NONE);
        cluster_run(cluster, 5000);
        cluster_start(cluster, 1);
        assert_within(20000, votes(4) && admitted(5) != NULL);
        cluster_run(cluster, 5000);
        assert_true(admitted(5)->permanent && !votes(5));
        if (changes < 4) cluster_end(state);
    }
}

TEST(a_node_that_is_removed_while_it_waits_for_its_rebuild_stays_removed)
{
    begin(3, true);
    add(CLUSTER_ADD_STANDBY, 4);
    cluster_crash(cluster, 3, DISK_MEM_KEEP_ALL);
    cluster_crash(cluster, 4, DISK_MEM_KEEP_ALL);
    cluster_rejoin(cluster, 4);
    cluster_start(cluster, 4);
    cluster_run(cluster, 5000);
    assert_int_equal(done_change(CLUSTER_REMOVE, 4).result, KTH_OK);
    cluster_start(cluster, 3);
    cluster_run(cluster, 30000);
    assert_int_equal(node(1)->members.count, 3);
}

TEST(a_listed_node_never_bootstraps_even_after_a_restart_in_a_partition)
{
    begin(1, false);
    add(CLUSTER_ADD, 2);
    assert_int_equal(done_change(CLUSTER_STANDBY, 1).result, KTH_OK);
    restart_empty(1);
    cluster_run(cluster, 10000);
    assert_false(node(1)->raft_started);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_NONE);
    cluster_isolate(cluster, 1);
    cluster_start(cluster, 1);
    cluster_run(cluster, 10000);
    assert_false(node(1)->raft_started);
    cluster_heal(cluster);
    assert_int_equal(done_change(CLUSTER_REPLACE, 1).result, KTH_OK);
    assert_within(5000, admitted(1) != NULL);
}

TEST(a_node_that_must_not_bootstrap_waits_for_a_cluster_that_cannot_reach_it)
{
    begin(1, true);
    add(CLUSTER_ADD, 2);
    add(CLUSTER_ADD, 3);
    cluster_node_options(cluster, 1)->never_bootstraps = true;
    cluster_isolate(cluster, 1);
    restart_empty(1);
    cluster_run(cluster, 10000);
    assert_false(node(1)->raft_started);
    cluster_heal(cluster);
    assert_within(10000, votes(1));
}

TEST(an_automatic_rebuild_does_not_demote_a_voter_that_has_not_asked)
{
    begin(3, true);
    add(CLUSTER_ADD_STANDBY, 4);
    cluster_node_options(cluster, 3)->auto_rejoin = false;
    restart_empty(3);
    restart_empty(4);
    assert_within(20000, cluster_note(cluster, 1, "node 3 has also lost its data") != NULL);
    assert_int_equal(members_voters(&node(1)->members), 3);
    assert_int_equal(done_change(CLUSTER_REPLACE, 3).result, KTH_OK);
    assert_within(5000, votes(3) && admitted(4) != NULL);
}

/* ---- New addresses ---- */

TEST(a_moved_leader_does_not_restore_the_address_in_its_settings)
{
    for (int keeps_data = 0; keeps_data < 2; keeps_data++) {
        begin(3, false);
        move(3, "new3:7700", keeps_data);
        lead(3);
        move(2, "new2:7700", keeps_data);
        assert_string_equal(admitted(3)->address, "new3:7700");
        ask_enqueue_many(cluster, 2, 2);
        ask_all_there(cluster, 1, 2);
        if (!keeps_data) cluster_end(state);
    }
}

TEST(a_moved_node_keeps_its_address_in_a_forced_recovery)
{
    begin(3, false);
    move(3, "new3:7700", false);
    cluster_run(cluster, 500);
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    }
    cluster_force(cluster, 3, 77);
    cluster_start(cluster, 3);
    add(CLUSTER_ADD, 4);
    assert_string_equal(admitted(3)->address, "new3:7700");
}

TEST(a_standby_finds_a_leader_that_moved_while_the_standby_was_down)
{
    begin(3, false);
    add(CLUSTER_ADD_STANDBY, 4);
    cluster_crash(cluster, 4, DISK_MEM_KEEP_ALL);
    move(3, "new3:7700", false);
    lead(3);
    cluster_start(cluster, 4);
    assert_within(5000, ask_applied(cluster, 4) == ask_applied(cluster, 3));
}

TEST(a_node_that_waits_for_its_rebuild_does_not_believe_a_duplicate_of_another_node)
{
    begin(3, false);
    restart_empty(3);
    cluster_start(cluster, cluster_duplicate(cluster, 2, "new:7700"));
    for (int i = 0; i < 100; i++) {
        cluster_run(cluster, 10);
        assert_true(voter_is(node(3), 2, VOTER_SAME_INSTANCE));
    }
}

TEST(an_empty_duplicate_replaces_a_running_node_only_on_request)
{
    for (uint64_t id = 1; id <= 2; id++) { /* The leader, and a follower. */
        begin(3, true);
        uint64_t duplicate = cluster_duplicate(cluster, id, "new:7700");
        cluster_start(cluster, duplicate);
        for (int i = 0; i < 100; i++) {
            cluster_run(cluster, 100);
            assert_true(peer_is_connected(node(id), 3));
            assert_true(voter_is(node(3), id, VOTER_SAME_INSTANCE));
        }
        assert_int_equal(node(1)->members_index, 1);
        assert_int_equal(done_change_at(CLUSTER_REPLACE, id, "new:7700").result, KTH_OK);
        assert_within(10000, node(id)->removed && members_voters(&node(3)->committed) == 3);
        assert_int_equal(members_find(&node(3)->committed, id)->instance,
                         node(duplicate)->instance);
        if (id == 1) cluster_end(state);
    }
}

TEST(the_only_voter_accepts_only_the_address_in_its_settings)
{
    begin(1, false);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_ALL);
    cluster_move(cluster, 1, "new:7700");
    cluster_start(cluster, 1);
    cluster_start(cluster, 2);
    assert_int_equal(done_change(CLUSTER_ADD, 2).result, KTH_OK);
    cluster_run(cluster, 5000);
    assert_false(votes(2)); /* It dials the old address. */
    assert_int_equal(done_change_at(CLUSTER_REPLACE, 1, "new:7700").result, KTH_ERR_STATE);
    memcpy(node(1)->configured_address, "new:7700", sizeof("new:7700"));
    assert_int_equal(done_change_at(CLUSTER_REPLACE, 1, "new:7700").result, KTH_OK);
    assert_within(10000, votes(2));
}

EACH_TEST_WITH(NULL, cluster_end)
