/* test_feature_level.c - Tests when the leader raises the feature level, and what prevents that. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define DELAY_MS  20000u /* Replaces the hour. */
#define PREVIOUS  LEVEL_SERVED_MIN
#define TOO_OLD   (LEVEL_SERVED_MIN - 1)
#define SETTLE_MS 2000u

static int three_nodes(void **state)
{
    (void)cluster_of_three(state);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_node_options(cluster, id)->level_raise_delay_ms = DELAY_MS;
    }
    return 0;
}

static void restart(uint64_t id)
{
    cluster_stop(cluster, id);
    cluster_run(cluster, SETTLE_MS);
    cluster_start(cluster, id);
    (void)ask_leader(cluster);
    assert_true(ask_all_equal(cluster, 5000));
}

static void stop_all(void)
{
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_stop(cluster, id);
    }
    cluster_run(cluster, SETTLE_MS);
}

static const struct replica_status *status_of(uint64_t id)
{
    static struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return &status;
}

static uint32_t level(void)
{
    return status_of(ask_leader(cluster))->level;
}

static uint32_t level_after(uint64_t ms)
{
    cluster_run(cluster, ms);
    return level();
}

static uint64_t follower(void)
{
    return other_than(ask_leader(cluster));
}

/* Runs the release with the level @old until it has a job. Later starts use the newest release. */
static void begin_at(uint32_t old)
{
    release_all(old);
    cluster_start_all(cluster);
    (void)done_enqueue(1, "jobs");
    assert_true(ask_all_equal(cluster, 5000));
    assert_int_equal(level(), old);
    release_all(0);
}

static void upgrade_from_previous(void)
{
    begin_at(PREVIOUS);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        restart(id);
    }
}

/* Asks the leader for the newest level, as `kathikon cluster upgrade` does. */
static enum kth_status raise_now(void)
{
    struct ask ask;
    struct buffer bytes;
    buffer_init(&bytes, 4096);
    command_encode_level(&bytes, &(struct command_level){.level = FSM_LEVEL});
    ask_send(&ask, cluster, ask_leader(cluster), &bytes);
    if (ask.refused != KTH_OK) return ask.refused;
    assert_true(ask_wait(&ask, 5000));
    return ask.status;
}

/* ---- A cluster without data ---- */

TEST(a_new_cluster_starts_at_the_newest_level)
{
    cluster_start_all(cluster);
    assert_int_equal(level(), FSM_LEVEL);
    cluster_run(cluster, 1000);
    assert_int_equal(status_of(ask_leader(cluster))->level_possible, FSM_LEVEL);
    assert_null(cluster_note(cluster, ask_leader(cluster), "upgrade_possible"));
    assert_null(cluster_note(cluster, ask_leader(cluster), "level_raise"));
}

TEST(a_restart_before_the_first_election_keeps_a_cluster_new)
{
    cluster_start_all(cluster);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        assert_within(5000, cluster_replica(cluster, id)->raft_started);
    }
    assert_int_equal(status_of(1)->level, 1);
    stop_all();
    cluster_start(cluster, 1);
    cluster_start(cluster, 2); /* The third node delays nothing. */
    assert_int_equal(level(), FSM_LEVEL);
}

TEST(a_new_cluster_obeys_the_hold_or_the_release_of_any_member)
{
    for (uint64_t i = 0; i < 2 * CLUSTER_THREE; i++) {
        uint64_t id = 1 + i % CLUSTER_THREE;
        if (i < CLUSTER_THREE) cluster_node_options(cluster, id)->level_hold = PREVIOUS;
        if (i >= CLUSTER_THREE) cluster_release(cluster, id, PREVIOUS);
        cluster_start_all(cluster);
        assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
        (void)cluster_end(NULL);
        (void)three_nodes(NULL);
    }
}

/* ---- The floor ---- */

TEST(old_data_is_raised_to_the_floor_before_the_first_command)
{
    begin_at(1);
    stop_all();
    cluster_start(cluster, 1);
    cluster_start(cluster, 2); /* A majority suffices. */
    assert_int_equal(level(), LEVEL_SERVED_MIN);
    assert_non_null(cluster_note(cluster, ask_leader(cluster), "event=level_raise from=1"));
    assert_int_equal(level_after(2 * DELAY_MS), LEVEL_SERVED_MIN);
    cluster_start(cluster, 3);
    assert_int_equal(level_after(DELAY_MS + SETTLE_MS), FSM_LEVEL);
    (void)done_session(1);
    assert_int_equal(done_claim(1, 1, "jobs").count, 1);
}

/* Makes node @id the leader, and expects it to give way to a node that still serves. */
static void expect_resignation(uint64_t id)
{
    struct ask ask;
    ask_change(&ask, cluster, ask_leader(cluster), CLUSTER_TRANSFER, id, "");
    (void)ask_wait(&ask, 5000);
    assert_within(5000, cluster_note(cluster, id, "event=leader_resigned") != NULL);
    (void)done_enqueue(10 + (uint32_t)id, "jobs");
    assert_int_equal(level(), TOO_OLD);
}

TEST(a_leader_below_the_floor_gives_way_to_an_older_voter)
{
    begin_at(TOO_OLD);
    for (uint64_t id = 1; id < CLUSTER_THREE; id++) { /* First a minority, and then a majority. */
        restart(id);
        assert_true(status_of(id)->is_below_floor);
        expect_resignation(id);
    }
    restart(CLUSTER_THREE);
    assert_int_equal(level(), LEVEL_SERVED_MIN);
}

TEST(a_level_that_can_be_held_rises_to_the_floor_only_with_every_member)
{
    begin_at(TOO_OLD);
    stop_all();
    cluster_start(cluster, 1);
    cluster_start(cluster, 2);
    assert_within(5000, status_of(1)->is_floor_blocked || status_of(2)->is_floor_blocked);
    cluster_run(cluster, 2 * DELAY_MS);
    assert_int_equal(status_of(1)->level, TOO_OLD);
    cluster_start(cluster, 3);
    assert_int_equal(level(), LEVEL_SERVED_MIN);
}

TEST(upgraded_voters_do_not_raise_the_level_beyond_a_standby)
{
    struct ask ask;
    begin_at(TOO_OLD);
    uint64_t standby = follower();
    ask_change(&ask, cluster, ask_leader(cluster), CLUSTER_STANDBY, standby, "");
    (void)ask_wait(&ask, 5000);
    cluster_run(cluster, SETTLE_MS);
    assert_true(ask_all_equal(cluster, 5000));
    stop_all();
    cluster_release(cluster, standby, TOO_OLD);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_start(cluster, id);
    }
    cluster_run(cluster, 2 * DELAY_MS);
    uint64_t voter = other_than(standby);
    assert_true(status_of(status_of(voter)->leader_id)->is_floor_blocked);
    assert_int_equal(status_of(voter)->level, TOO_OLD);
    assert_true(cluster_is_up(cluster, standby));
}

TEST(a_minority_below_the_floor_exits_with_the_cause)
{
    begin_at(1);
    stop_all();
    cluster_start(cluster, 1);
    cluster_start(cluster, 2);
    assert_int_equal(level(), LEVEL_SERVED_MIN);
    cluster_release(cluster, 3, 1);
    cluster_allow_failure(cluster, 3, true);
    cluster_start(cluster, 3);
    assert_within(5000, !cluster_is_up(cluster, 3));
    assert_non_null(cluster_note(cluster, 3, "this kathikond supports only level"));
}

TEST(a_forced_recovery_raises_old_data)
{
    begin_at(1);
    stop_all();
    cluster_force(cluster, 1, 77);
    cluster_start(cluster, 1);
    assert_int_equal(level(), LEVEL_SERVED_MIN);
}

/* ---- Above the floor ---- */

TEST(the_default_wait_is_an_hour)
{
    struct replica_options options;
    replica_options_init(&options);
    assert_int_equal(options.level_raise_delay_ms, 3600000);
}

TEST(the_wait_starts_when_the_last_member_is_upgraded)
{
    begin_at(PREVIOUS);
    restart(1);
    restart(2);
    assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
    assert_int_equal(raise_now(), KTH_ERR_VERSION);
    restart(3);
    assert_int_equal(level_after(DELAY_MS - SETTLE_MS), PREVIOUS);
    assert_int_equal(status_of(ask_leader(cluster))->level_next, FSM_LEVEL);
    assert_in_range(status_of(ask_leader(cluster))->level_raise_in_ms, 1, 2 * SETTLE_MS);
    assert_int_equal(level_after(2 * SETTLE_MS), FSM_LEVEL);
    assert_int_equal(status_of(ask_leader(cluster))->level_next, 0);
}

TEST(an_operator_can_raise_the_level_at_once)
{
    upgrade_from_previous();
    cluster_run(cluster, 1000);
    assert_int_equal(raise_now(), KTH_OK);
    assert_int_equal(level(), FSM_LEVEL);
}

TEST(a_member_that_is_down_prevents_the_raise_and_restarts_the_wait)
{
    upgrade_from_previous();
    uint64_t down = follower();
    cluster_run(cluster, DELAY_MS - SETTLE_MS);
    cluster_stop(cluster, down);
    assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
    assert_non_null(cluster_note(cluster, ask_leader(cluster), "event=upgrade_postponed"));
    assert_int_equal(raise_now(), KTH_ERR_VERSION);
    cluster_start(cluster, down);
    assert_int_equal(level_after(DELAY_MS - SETTLE_MS), PREVIOUS);
    assert_int_equal(level_after(2 * SETTLE_MS), FSM_LEVEL);
}

TEST(a_frozen_member_prevents_the_raise)
{
    upgrade_from_previous();
    cluster_run(cluster, 1000);
    cluster_pause(cluster, follower(), 3 * DELAY_MS);
    assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
    assert_int_equal(level_after(2 * DELAY_MS + SETTLE_MS), FSM_LEVEL);
}

TEST(a_rollback_just_before_the_raise_prevents_it)
{
    upgrade_from_previous();
    uint64_t rolled_back = follower();
    assert_within(2 * DELAY_MS, status_of(ask_leader(cluster))->level_next != 0 &&
                                    status_of(ask_leader(cluster))->level_raise_in_ms < 200);
    cluster_release(cluster, rolled_back, PREVIOUS);
    restart(rolled_back);
    assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
}

TEST(a_new_leader_starts_the_wait_again)
{
    upgrade_from_previous();
    cluster_run(cluster, DELAY_MS - SETTLE_MS);
    assert_int_equal(done_change(CLUSTER_TRANSFER, follower()).result, KTH_OK);
    assert_int_equal(level_after(DELAY_MS - SETTLE_MS), PREVIOUS);
    assert_int_equal(level_after(2 * SETTLE_MS), FSM_LEVEL);
}

TEST(the_wait_ignores_the_wall_clock)
{
    upgrade_from_previous();
    cluster_run(cluster, 1000);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_jump_wall(cluster, id, 10 * (int64_t)DELAY_MS);
    }
    assert_int_equal(level_after(SETTLE_MS), PREVIOUS);
}

TEST(one_hold_keeps_the_level_whoever_leads)
{
    cluster_node_options(cluster, 2)->level_hold = PREVIOUS;
    upgrade_from_previous();
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        (void)done_change(CLUSTER_TRANSFER, id);
        assert_int_equal(level_after(2 * DELAY_MS), PREVIOUS);
        assert_int_equal(ask_leader(cluster), id);
        assert_int_equal(raise_now(), KTH_ERR_VERSION);
        assert_int_equal(status_of(id)->level_possible, FSM_LEVEL);
        assert_int_equal(status_of(id)->members[1].level.allowed, PREVIOUS);
    }
    cluster_node_options(cluster, 2)->level_hold = FSM_LEVEL; /* This hold allows the raise. */
    restart(2);
    assert_int_equal(level_after(DELAY_MS + SETTLE_MS), FSM_LEVEL);
}

TEST(a_hold_after_the_raise_does_not_stop_its_node)
{
    cluster_start_all(cluster);
    (void)done_enqueue(1, "jobs");
    cluster_node_options(cluster, 1)->level_hold = PREVIOUS;
    restart(1);
    (void)done_change(CLUSTER_TRANSFER, 1);
    (void)done_enqueue(2, "jobs");
    assert_int_equal(raise_now(), KTH_OK);
    assert_int_equal(level(), FSM_LEVEL);
}

EACH_TEST_WITH(three_nodes, cluster_end)
