/* test_rejections.c - Tests requests that a leader rejects, and proposals that libraft rejects. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

static struct replica *replica;

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 31);
    cluster_begin(&options);
    replica = cluster_replica(cluster, leader);
    done_session(1);
    cluster_run(cluster, 200); /* all have said what room they have */
    return 0;
}

/* While it is on the core of the leader takes no entries: no disk has so much room. */
static void core_refuses(bool on)
{
    raft_set_capacity_threshold(&replica->raft, on ? UINT16_MAX : 0);
}

/* Fills the window of entries in flight, so that further commands collect in the next entry. */
static void fill_the_flight(void)
{
    static struct ask asks[4];
    for (uint32_t i = 0; i < 4; i++) {
        ask_enqueue(&asks[i], cluster, leader, 1001 + i, "others");
    }
}

/* ---- The core refuses ---- */

TEST(a_tick_that_the_core_refuses_is_proposed_again)
{
    struct ask ask;
    ask_enqueue_large(&ask, cluster, leader, 1, 100, 1000);
    assert_true(ask_wait(&ask, 500));
    uint64_t end = ask_last_index(cluster, leader);
    core_refuses(true);
    cluster_run(cluster, 1500);
    assert_int_equal(ask_last_index(cluster, leader), end);
    core_refuses(false);
    cluster_run(cluster, 500);
    ask_claim(&ask, cluster, leader, 1, 1, 0, "large");
    assert_true(ask_wait(&ask, 500));
    assert_int_equal(ask.count, 1);
}

TEST(a_claim_behind_an_entry_that_the_core_refuses_waits_no_longer_than_it_may)
{
    struct ask refused;
    struct ask ask;
    fill_the_flight();
    core_refuses(true);
    ask_enqueue(&refused, cluster, leader, 1, "other");
    ask_claim(&ask, cluster, leader, 1, 1, 500, "jobs");
    assert_true(ask_wait(&refused, 400));
    assert_int_equal(refused.status, KTH_ERR_NOT_LEADER);
    assert_int_equal(ask.answers, 0);
    assert_true(ask_wait(&ask, 500));
    assert_int_equal(ask.status, KTH_OK);
    assert_int_equal(ask.count, 0);
    core_refuses(false);
}

TEST(libraft_may_reject_an_entry_while_an_earlier_one_is_in_flight)
{
    struct ask accepted;
    struct ask rejected;
    ask_enqueue(&accepted, cluster, leader, 1, "jobs");
    core_refuses(true);
    ask_enqueue(&rejected, cluster, leader, 2, "jobs");
    assert_int_equal(rejected.status, KTH_ERR_NOT_LEADER);
    core_refuses(false);
    assert_true(ask_wait(&accepted, 500));
    assert_int_equal(accepted.status, KTH_OK);
    assert_int_equal(done_enqueue(2, "jobs").item, KTH_OK);
}

/* ---- The leader refuses ---- */

TEST(what_is_new_with_a_later_level_does_not_enter_the_log)
{
    struct ask ask;
    uint64_t end = ask_last_index(cluster, leader);
    uint64_t level = ask_level(replica->fsm, 0); /* before all that there is */
    ask_enqueue(&ask, cluster, leader, 1, "jobs");
    (void)ask_level(replica->fsm, level);
    assert_int_equal(ask.refused, KTH_ERR_VERSION);
    cluster_run(cluster, 100);
    assert_int_equal(ask_last_index(cluster, leader), end);
}

TEST(a_burst_of_copies_stays_within_the_memory_that_there_is)
{
    static struct ask asks[100];
    done_enqueue_large(1, 20000);
    struct ask ask = done_claim(1, 1, "large");
    done_complete(&ask);
    uint64_t bytes_max = fsm_state_bytes(replica->fsm) + 200000;
    replica->options.state_bytes_max = bytes_max;
    uint32_t taken = 0;
    for (uint32_t i = 0; i < 100; i++) { /* no time passes in between */
        ask_rerun(&asks[i], cluster, leader, 1, 2 + i);
        if (asks[i].refused == KTH_OK) taken++;
    }
    assert_int_equal(taken, 10);
    assert_int_equal(asks[99].refused, KTH_ERR_MEMORY);
    assert_true(ask_wait(&asks[taken - 1], 1000));
    assert_in_range(fsm_state_bytes(replica->fsm), bytes_max - 20000, bytes_max + 21000);
}

TEST(an_answer_for_which_there_is_no_room_is_there_when_it_is_asked_for_again)
{
    struct ask asks[3];
    for (uint32_t i = 0; i < 3; i++) {
        asks[i] = done_enqueue_large(1 + i, 20000);
    }
    buffer_release(&replica->results);
    replica->results.size_max = 50000;
    fill_the_flight();
    for (uint32_t i = 0; i < 3; i++) {
        ask_claim(&asks[i], cluster, leader, 1, 1 + i, 0, "large");
    }
    assert_true(ask_wait(&asks[2], 1000));
    assert_int_equal(asks[0].count, 1);
    assert_int_equal(asks[1].count, 1);
    assert_int_equal(asks[2].status, KTH_ERR_UNKNOWN);
    asks[2] = done_claim(1, 3, "large");
    assert_int_equal(asks[2].count, 1);
    struct kth_id last = ask_id(3);
    assert_true(kth_id_equal(&asks[2].job, &last));
}

EACH_TEST_WITH(setup, cluster_end)
