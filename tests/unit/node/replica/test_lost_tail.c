/* test_lost_tail.c - Tests how followers recover a lost log tail, and how their votes are
 * restricted until then. */

#include "node/replica/replica_internal.h"
#include "tests/support/lost_log_tail.h"
#include "tests/unit/node/replica/one_cluster.h"

#define JOBS 20u

static uint64_t forgetful; /* the follower that loses the end of its log */
static uint64_t third;

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 21);
    options.replica.snapshot_bytes_min = 4096;
    options.replica.log_keep_bytes = 0;
    cluster_begin(&options);
    forgetful = other_than(leader);
    third = other_than(forgetful);
    ask_enqueue_many(cluster, 1, JOBS);
    return 0;
}

static uint64_t term_of_leader(void)
{
    return raft_current_term(&cluster_replica(cluster, leader)->raft);
}

static void enqueue(uint32_t job)
{
    done_enqueue(job, "q");
}

static bool has_acknowledged_all(void)
{
    struct raft *raft = &cluster_replica(cluster, leader)->raft;
    raft_index match = 0;
    assert_int_equal(raft_match_index(raft, forgetful, &match), 0);
    return match == raft_last_index(raft);
}

/* One more job, which leader and follower have on disk; then @node is killed, and has lost it. */
static void lose_a_job(uint64_t node)
{
    enqueue(JOBS + 1);
    assert_within(50, has_acknowledged_all());
    uint64_t first = lost_end_first(cluster, node);
    assert_int_not_equal(first, 0);
    lost_end_crash(cluster, node, first);
}

TEST(it_is_brought_up_while_the_same_node_leads)
{
    uint64_t term = term_of_leader();
    lose_a_job(forgetful);
    cluster_start(cluster, forgetful);
    assert_true(ask_last_index(cluster, forgetful) < ask_last_index(cluster, leader));
    assert_true(ask_all_equal(cluster, 3000));
    assert_int_equal(term_of_leader(), term);
    assert_non_null(cluster_note(cluster, leader, "log_end_lost"));
    cluster_crash(cluster, third, DISK_MEM_KEEP_ALL);
    enqueue(JOBS + 2); /* it counts again */
    assert_int_equal(term_of_leader(), term);
}

TEST(one_that_is_too_far_behind_by_then_gets_a_snapshot)
{
    uint64_t term = term_of_leader();
    lose_a_job(forgetful);
    ask_enqueue_many(cluster, JOBS + 2, JOBS + 200);
    cluster_start(cluster, forgetful);
    assert_true(ask_first_index(cluster, leader) > ask_last_index(cluster, forgetful) + 1);
    assert_true(ask_all_equal(cluster, 5000));
    assert_int_equal(term_of_leader(), term);
}

/* ---- Votes ---- */

/* It hears the leader, and gets nothing of what it lacks. */
static bool keep_behind(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                        size_t size)
{
    (void)context;
    struct peer_message message;
    struct error err;
    if (from != leader || to != forgetful) return true;
    assert_int_equal(peer_decode(frame, size, from, &message, &err), KTH_OK);
    if (message.type != PEER_FRAME_RAFT) return false; /* a snapshot */
    bool entries =
        message.raft.type == RAFT_APPEND_ENTRIES && message.raft.append_entries.n_entries > 0;
    peer_message_release(&message, true);
    return !entries;
}

/* A job is on the leader alone: the third node was away, the other one has lost it, and was told so. Then the
 * leader is killed. */
static void leave_a_job_to_the_leader(void)
{
    cluster_isolate(cluster, third);
    lose_a_job(forgetful);
    cluster_filter(cluster, keep_behind, NULL);
    cluster_start(cluster, forgetful);
    cluster_run(cluster, 200);
    assert_true(ask_last_index(cluster, forgetful) < ask_last_index(cluster, leader));
    cluster_crash(cluster, leader, DISK_MEM_KEEP_ALL);
    cluster_filter(cluster, NULL, NULL);
    cluster_heal(cluster);
}

TEST(its_vote_loses_no_job)
{
    leave_a_job_to_the_leader();
    cluster_run(cluster, 10000);
    assert_int_equal(cluster_leader(cluster), 0);
    assert_true(cluster_note(cluster, forgetful, "vote_withheld") != NULL ||
                cluster_note(cluster, third, "vote_withheld") != NULL);
    cluster_start(cluster, leader);
    ask_all_there(cluster, 1, JOBS + 1);
    assert_true(ask_all_equal(cluster, 3000));
}

static bool a_survivor_leads(struct cluster *of, void *context)
{
    (void)context;
    return cluster_replica(of, third)->raft.state == RAFT_LEADER ||
           cluster_replica(of, forgetful)->raft.state == RAFT_LEADER;
}

/* The way out if the node that has the job never comes back. */
TEST(a_new_start_gives_its_vote_back)
{
    leave_a_job_to_the_leader();
    assert_false(cluster_wait(cluster, 5000, a_survivor_leads, NULL));
    cluster_crash(cluster, forgetful, DISK_MEM_KEEP_ALL);
    cluster_start(cluster, forgetful);
    assert_true(cluster_wait(cluster, 5000, a_survivor_leads, NULL));
}

/* The third node, which lacks the job, asks for votes all the time, and the other one that has it will not soon. */
TEST(one_that_cut_its_log_lets_the_others_choose)
{
    cluster_isolate(cluster, third);
    cluster_run(cluster, 1000);
    lose_a_job(leader);
    cluster_heal(cluster);
    cluster_start(cluster, leader);
    assert_int_equal(ask_leader(cluster), forgetful);
    ask_all_there(cluster, 1, JOBS + 1);
}

TEST(after_a_power_cut_of_all_they_lead_again)
{
    lose_a_job(forgetful);
    cluster_run(cluster, 50); /* The committed job must reach a disk that keeps it. */
    cluster_crash(cluster, leader, DISK_MEM_KEEP_NONE);
    cluster_crash(cluster, third, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, forgetful);
    cluster_start(cluster, third);
    ask_all_there(cluster, 1, JOBS + 1);
}

EACH_TEST_WITH(setup, cluster_end)
