/* test_bootstrap.c - Tests that a cluster bootstraps only once, and how it handles wiped nodes
 * and nodes of another cluster. */

#include "node/replica/replica_internal.h"
#include "tests/support/test.h"
#include "tests/unit/node/replica/requests.h"

/* ---- The pure part ---- */

static const uint64_t ids[3] = {2, 5, 9};

TEST(the_lowest_founds_once_all_others_have_said_that_they_are_new)
{
    struct bootstrap founding;
    bootstrap_init(&founding, 2, ids, 3);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 9, PEER_MEMBER_NEW, 0);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 5, PEER_MEMBER_NEW, 0);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_CREATE);
    bootstrap_stored(&founding, 77);
    assert_int_equal(bootstrap_membership(&founding), PEER_MEMBER_FOUNDING);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 5, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 9, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_COMPLETE);
    bootstrap_completed(&founding);
    assert_int_equal(bootstrap_membership(&founding), PEER_MEMBER_FULL);
}

TEST(the_others_join_the_founder_and_wait_until_it_says_that_all_have)
{
    struct bootstrap founding;
    bootstrap_init(&founding, 5, ids, 3);
    bootstrap_hello(&founding, 9, PEER_MEMBER_NEW, 0);
    bootstrap_hello(&founding, 2, PEER_MEMBER_NEW, 0);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 2, PEER_MEMBER_FOUNDING, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_JOIN);
    assert_int_equal(bootstrap_cluster_id(&founding), 77);
    bootstrap_stored(&founding, 77);
    assert_int_equal(bootstrap_membership(&founding), PEER_MEMBER_FULL);
    bootstrap_hello(&founding, 9, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_hello(&founding, 2, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_COMPLETE);
}

/* Hellos of one member come on two connections, and an old one may come last. */
TEST(a_late_word_of_an_earlier_state_is_not_believed)
{
    struct bootstrap founding;
    (void)state;
    bootstrap_init(&founding, 5, ids, 3);
    bootstrap_hello(&founding, 2, PEER_MEMBER_FOUNDING, 77);
    bootstrap_hello(&founding, 2, PEER_MEMBER_NEW, 0);
    bootstrap_hello(&founding, 9, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_JOIN);
    assert_int_equal(bootstrap_cluster_id(&founding), 77);
}

TEST(a_raft_frame_says_as_much_as_the_founder)
{
    struct bootstrap founding;
    bootstrap_init(&founding, 9, ids, 3);
    bootstrap_raft_seen(&founding); /* new: it means nothing */
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_NOTHING);
    bootstrap_stored(&founding, 77);
    bootstrap_raft_seen(&founding);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_COMPLETE);
}

TEST(an_emptied_member_never_founds_or_joins)
{
    for (size_t i = 0; i < 3; i++) {
        struct bootstrap founding;
        bootstrap_init(&founding, ids[i], ids, 3);
        for (size_t j = 0; j < 3; j++) {
            bootstrap_hello(&founding, ids[j], PEER_MEMBER_FULL, 77);
        }
        assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_WIPED);
        assert_int_equal(bootstrap_membership(&founding), PEER_MEMBER_NEW);
    }
}

TEST(two_emptied_members_of_three_do_not_found_a_second_cluster)
{
    struct bootstrap founding;
    bootstrap_init(&founding, 2, ids, 3);
    bootstrap_hello(&founding, 5, PEER_MEMBER_NEW, 0);
    bootstrap_hello(&founding, 9, PEER_MEMBER_FULL, 77);
    assert_int_equal(bootstrap_next(&founding), BOOTSTRAP_WIPED);
}

/* ---- The whole ---- */

static struct cluster *cluster_make(uint32_t nodes, uint64_t seed)
{
    struct cluster_options options;
    cluster_options_init(&options, nodes, seed);
    return cluster_new(&options);
}

static uint64_t cluster_id(struct cluster *cluster, uint64_t node)
{
    return cluster_replica(cluster, node)->bootstrap.cluster_id;
}

TEST(a_cluster_of_one_founds_at_once)
{
    struct cluster *cluster = cluster_make(1, 1);
    cluster_start(cluster, 1);
    cluster_run(cluster, 50);
    assert_int_equal(cluster_leader(cluster), 1);
    struct ask ask;
    ask_enqueue(&ask, cluster, 1, 1, "jobs");
    assert_true(ask_wait(&ask, 1000));
    uint64_t id = cluster_id(cluster, 1);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, 1);
    assert_int_equal(ask_leader(cluster), 1);
    assert_int_equal(cluster_id(cluster, 1), id);
    ask_job(&ask, cluster, 1, 1);
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.result, KTH_OK);
    ask_end(cluster);
}

TEST(three_found_in_whatever_order_they_start)
{
    static const uint64_t orders[6][3] = {{1, 2, 3}, {1, 3, 2}, {2, 1, 3},
                                          {2, 3, 1}, {3, 1, 2}, {3, 2, 1}};
    for (size_t i = 0; i < 6; i++) {
        struct cluster *cluster = cluster_make(3, 100 + i);
        for (size_t j = 0; j < 3; j++) {
            cluster_start(cluster, orders[i][j]);
            cluster_run(cluster, 500);
            if (j == 2) continue;
            struct replica_status status;
            replica_status(cluster_replica(cluster, orders[i][j]), &status);
            assert_int_equal(status.role, REPLICA_NEW);
            assert_int_equal(status.cluster_id, 0);
            assert_int_equal(cluster_leader(cluster), 0);
        }
        ask_leader(cluster);
        assert_true(ask_all_equal(cluster, 2000));
        assert_int_equal(cluster_id(cluster, 1), cluster_id(cluster, 2));
        assert_int_equal(cluster_id(cluster, 1), cluster_id(cluster, 3));
        ask_end(cluster);
    }
}

TEST(founding_survives_a_power_failure_at_each_call_of_each_disk)
{
    for (uint64_t victim = 1; victim <= 3; victim++) {
        for (uint64_t call = 1; call <= 40; call++) {
            struct cluster *cluster = cluster_make(3, victim * 1000 + call);
            cluster_crash_later(cluster, victim, call);
            cluster_start_all(cluster);
            cluster_run(cluster, 400);
            disk_mem_power_off_at(cluster_disk(cluster, victim), 0);
            cluster_start(cluster, victim);
            ask_leader(cluster);
            assert_true(ask_all_equal(cluster, 5000));
            ask_end(cluster);
        }
    }
}

TEST(an_emptied_node_says_so_and_never_votes)
{
    for (uint64_t victim = 1; victim <= 3; victim++) {
        struct cluster *cluster = cluster_make(3, 200 + victim);
        cluster_start_all(cluster);
        ask_leader(cluster);
        cluster_crash(cluster, victim, DISK_MEM_KEEP_ALL);
        cluster_wipe(cluster, victim);
        cluster_start(cluster, victim);
        cluster_run(cluster, 10000);
        assert_non_null(cluster_note(cluster, victim, "folder_empty"));
        assert_false(cluster_replica(cluster, victim)->raft_started);
        /* The other two go on; with one of them away there is no majority. */
        uint64_t leader = ask_leader(cluster);
        struct ask ask;
        ask_enqueue(&ask, cluster, leader, 1, "jobs");
        assert_true(ask_wait(&ask, 2000));
        cluster_crash(cluster, leader, DISK_MEM_KEEP_ALL);
        cluster_run(cluster, 10000);
        assert_int_equal(cluster_leader(cluster), 0);
        cluster_start(cluster, leader);
        leader = ask_leader(cluster);
        ask_job(&ask, cluster, leader, 1);
        assert_true(ask_wait(&ask, 2000));
        assert_int_equal(ask.result, KTH_OK);
        ask_end(cluster);
    }
}

/* Node 1 was tried alone, and is one of three in the settings from then on. */
TEST(a_cluster_of_one_that_is_to_be_of_three_says_so_on_each)
{
    struct cluster *cluster = cluster_make(3, 250);
    struct ask ask;
    cluster_settings(cluster, 1, 1);
    cluster_start(cluster, 1);
    assert_int_equal(ask_leader(cluster), 1);
    ask_enqueue(&ask, cluster, 1, 1, "jobs");
    assert_true(ask_wait(&ask, 2000));
    assert_null(cluster_note(cluster, 1, "members_ignored"));
    cluster_stop(cluster, 1);
    cluster_settings(cluster, 1, 3);
    cluster_start_all(cluster);
    cluster_run(cluster, 10000);
    assert_non_null(cluster_note(cluster, 1, "members_ignored"));
    assert_non_null(cluster_note(cluster, 2, "cluster_without_us"));
    assert_non_null(cluster_note(cluster, 3, "cluster_without_us"));
    assert_int_equal(cluster_leader(cluster), 1); /* with the job that it has */
    ask_end(cluster);
}

TEST(two_emptied_nodes_form_no_cluster_of_their_own)
{
    struct cluster *cluster = cluster_make(3, 300);
    cluster_start_all(cluster);
    ask_leader(cluster);
    uint64_t id = cluster_id(cluster, 3);
    for (uint64_t node = 1; node <= 2; node++) {
        cluster_crash(cluster, node, DISK_MEM_KEEP_ALL);
        cluster_wipe(cluster, node);
        cluster_start(cluster, node);
    }
    cluster_run(cluster, 30000);
    assert_int_equal(cluster_leader(cluster), 0);
    assert_int_equal(cluster_id(cluster, 1), 0);
    assert_int_equal(cluster_id(cluster, 2), 0);
    assert_int_equal(cluster_id(cluster, 3), id);
    ask_end(cluster);
}

TEST(hellos_of_strangers_are_refused)
{
    struct cluster *cluster = cluster_make(3, 400);
    cluster_start_all(cluster);
    ask_leader(cluster);
    struct replica *replica = cluster_replica(cluster, 1);
    struct peer_hello sound = {.cluster_id = cluster_id(cluster, 1),
                               .from = 2,
                               .to = 1,
                               .membership = PEER_MEMBER_FULL,
                               .wall_ms = replica->now.wall_ms};
    struct error why;
    assert_true(replica_hello_check(replica, &sound, &why));
    struct peer_hello hello = sound;
    hello.cluster_id++;
    assert_false(replica_hello_check(replica, &hello, &why));
    assert_non_null(strstr(why.text, "belongs to cluster"));
    hello = sound;
    hello.from = 4;
    assert_false(replica_hello_check(replica, &hello, &why));
    assert_non_null(strstr(why.text, "not a member"));
    hello = sound;
    hello.to = 3;
    assert_false(replica_hello_check(replica, &hello, &why));
    assert_non_null(strstr(why.text, "this is node 1"));
    ask_end(cluster);
}

TEST(a_peer_whose_clock_is_far_away_is_noted)
{
    struct cluster *cluster = cluster_make(3, 500);
    cluster_jump_wall(cluster, 2, 6000);
    cluster_start_all(cluster);
    ask_leader(cluster);
    assert_non_null(cluster_note(cluster, 1, "event=clocks_far_apart peer=2"));
    assert_null(cluster_note(cluster, 1, "event=clocks_far_apart peer=3"));
    ask_end(cluster);
}

TEST(a_folder_of_another_node_is_refused)
{
    struct disk_mem *disk = disk_mem_new();
    struct error err;
    struct identity identity = {.cluster_id = 1, .node_id = 2};
    assert_int_equal(identity_write(disk_mem_disk(disk), &identity, &err), KTH_OK);
    struct replica_member member = {.id = 1, .address = "a:1"};
    struct replica_options options;
    replica_options_init(&options);
    options.id = 1;
    options.members = &member;
    options.member_count = 1;
    options.disk = disk_mem_disk(disk);
    struct replica *replica = NULL;
    struct replica_time now = {1, 1};
    assert_int_equal(replica_start(&options, now, &replica, &err), KTH_ERR_REFUSED);
    assert_non_null(strstr(err.text, "belongs to node 2"));
    disk_mem_free(disk);
}

TEST(options_that_cannot_work_are_refused_with_words)
{
    struct replica_member members[2] = {{1, "a:1"}, {2, "b:1"}};
    struct replica_options sound;
    replica_options_init(&sound);
    sound.id = 1;
    sound.members = members;
    sound.member_count = 2;
    struct replica *replica = NULL;
    struct replica_time now = {1, 1};
    struct error err;
    struct replica_options options = sound;
    options.id = 3;
    assert_int_equal(replica_start(&options, now, &replica, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "not in the list of members"));
    options = sound;
    members[1].id = 1;
    assert_int_equal(replica_start(&options, now, &replica, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "listed twice"));
    members[1].id = 2;
    options.heartbeat_ms = options.election_timeout_ms;
    assert_int_equal(replica_start(&options, now, &replica, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "election timeout"));
}
