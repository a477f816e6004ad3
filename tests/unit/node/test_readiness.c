/* test_readiness.c - Tests the judgement of a node's readiness, and the count of spare voters. */
#include <string.h>

#include "node/service/readiness.h"
#include "tests/support/test.h"

static struct replica_status status;

/* Sets `status` to that of node @id in a healthy cluster of @voters, in which node 1 leads. */
static void make_healthy(uint64_t id, uint32_t voters)
{
    status = (struct replica_status){.id = id,
                                     .role = id == 1 ? REPLICA_LEADER : REPLICA_FOLLOWER,
                                     .ready = id == 1,
                                     .caught_up = id != 1,
                                     .leader_id = 1,
                                     .member_count = voters};
    for (uint32_t i = 0; i < voters; i++) {
        status.members[i] = (struct replica_member_status){
            .id = i + 1, .voter = true, .connected = true, .healthy = id == 1 || id == i + 1};
    }
}

static void expect(bool forwarding_fails, const char *name)
{
    const struct port_problems ports = {.forwarding_fails = forwarding_fails};
    assert_string_equal(readiness_name(readiness_judge(&status, ports)), name);
}

TEST(a_node_below_the_floor_is_not_ready)
{
    char text[READINESS_TEXT_SIZE];
    make_healthy(2, 3);
    status.level = 1;
    status.is_below_floor = true;
    expect(false, "leader_loading"); /* A new cluster needs no operator. */
    assert_false(readiness_has_old_level(&status));
    status.has_data = true;
    expect(false, "old_level");
    readiness_explain(READINESS_OLD_LEVEL, &status, text);
    assert_non_null(strstr(text, "at feature level 1, but"));
    assert_non_null(strstr(text, "upgrade and start all nodes"));
    status.caught_up = false; /* The node may still be replaying old entries. */
    expect(false, "catching_up");
    assert_false(readiness_has_old_level(&status));
}

TEST(a_leader_that_cannot_raise_the_level_reports_it)
{
    make_healthy(1, 3);
    status.ready = false;
    status.is_below_floor = status.has_data = true;
    expect(false, "leader_loading");
    status.is_floor_blocked = true;
    expect(false, "old_level");
}

TEST(the_most_serious_problem_is_reported)
{
    make_healthy(2, 3);
    expect(false, "ready");
    status.state_differs = true;
    expect(false, "state_differs");
    status.repairing = true;
    expect(false, "repairing");
    expect(true, "cannot_forward");
    status.caught_up = false;
    expect(true, "catching_up");
    status.members[1].voter = false;
    expect(true, "joining");
    status.members[0].connected = false;
    expect(true, "leader_unreachable");
    status.commit_stalled = true;
    expect(true, "cannot_commit");
    status.leader_id = 0;
    expect(true, "no_leader");
    status.removed = true;
    expect(true, "removed");
    status.disk_stalled = true;
    expect(true, "disk_stalled");
    status.diverged_index = 7;
    expect(true, "diverged");
    status.fenced_by = 9;
    expect(true, "fenced");
}

TEST(a_leader_with_damage_or_a_stalled_disk_is_not_ready)
{
    make_healthy(1, 3);
    expect(false, "ready");
    status.repairing = true;
    expect(false, "repairing");
    status.disk_stalled = true;
    expect(false, "disk_stalled");
}

TEST(a_node_whose_data_differs_stays_in_the_load_balancer)
{
    const struct port_problems none = {.forwarding_fails = false};
    make_healthy(1, 3);
    status.state_differs = true;
    expect(false, "state_differs");
    assert_true(readiness_is_ready(readiness_judge(&status, none)));
    status.repairing = true;
    assert_false(readiness_is_ready(readiness_judge(&status, none)));
}

TEST(a_leader_that_cannot_commit_is_not_ready)
{
    make_healthy(1, 3);
    status.commit_stalled = true;
    expect(false, "cannot_commit");
}

TEST(a_degraded_cluster_is_ready_but_has_no_spare_voter)
{
    for (uint64_t id = 1; id <= 2; id++) {
        make_healthy(id, 5);
        assert_int_equal(replica_count_voters(&status).spare, 2);
        status.members[3].connected = false;
        status.members[4].emptied = true;
        assert_int_equal(replica_count_voters(&status).available, 3);
        assert_int_equal(replica_count_voters(&status).spare, 0);
        expect(false, "ready");
    }
}

TEST(neither_a_standby_nor_a_voter_with_a_stalled_disk_is_spare)
{
    make_healthy(1, 4);
    status.members[3].voter = false;
    assert_int_equal(replica_count_voters(&status).spare, 1);
    status.members[2].healthy = false;
    assert_int_equal(replica_count_voters(&status).spare, 0);
}

static void expect_text(const char *name, const char *part)
{
    char text[READINESS_TEXT_SIZE];
    expect(false, name);
    readiness_explain(readiness_judge(&status, (struct port_problems){0}), &status, text);
    if (strstr(text, part) == NULL) fail_msg("'%s' lacks '%s'", text, part);
}

static void expect_spare(bool has_spare, const char *part)
{
    char text[READINESS_TEXT_SIZE];
    assert_int_equal(readiness_has_spare(&status, text), has_spare);
    if (strstr(text, part) == NULL) fail_msg("'%s' lacks '%s'", text, part);
}

TEST(no_voter_of_five_may_stop_in_any_step_of_a_rebuild)
{
    for (uint64_t id = 1; id <= 2; id++) {
        make_healthy(id, 5);
        expect_spare(true, "5 of 5 voters are available, so one of them may stop");
        status.members[4].emptied = true;
        expect_spare(false, "until node 5 has been rebuilt");
        status.members[4].voter = false;
        expect_spare(false, "until node 5 has been rebuilt");
        status.members[4].emptied = false;
        expect_spare(false, "until node 5 has become a voter");
        status.members[4].permanent = status.members[4].emptied = true;
        expect_spare(true, "4 of 4");
    }
}

TEST(a_joining_member_that_stays_down_does_not_block_a_rolling_restart)
{
    for (uint64_t id = 1; id <= 2; id++) {
        make_healthy(id, 4);
        status.members[3].voter = status.members[3].connected = false;
        status.members[3].down_ms = 29999;
        expect_spare(false, "until node 4 has become a voter");
        status.members[3].down_ms = 30000;
        expect_spare(true, "3 of 3 voters are available, so one of them may stop");
        status.members[2].connected = status.members[2].healthy = false;
        expect_spare(false, "2 of 3 voters are available, so stopping one");
    }
}

TEST(the_leader_names_the_voter_that_delays_a_rebuild)
{
    make_healthy(1, 5);
    status.members[2].emptied = true;
    status.members[3].healthy = false;
    expect_spare(false, "waits for node 4, which is silent");
    status.members[3].connected = false;
    expect_spare(false, "waits for node 4, which is down");
}

TEST(a_survivor_reports_that_the_voters_with_data_are_no_majority)
{
    for (uint32_t voters = 3; voters <= 4; voters++) {
        make_healthy(2, voters);
        status.leader_id = 0;
        status.members[0].emptied = true;
        expect_text("no_leader", "check that a majority of nodes is running");
        status.members[2].emptied = true;
        expect_text("no_leader", "too many voters have lost their data");
    }
}

TEST(an_empty_node_names_its_next_step)
{
    make_healthy(2, 3);
    status.role = REPLICA_NEW;
    expect_text("no_cluster", "waiting for the other members");
    status.emptied = status.members[1].emptied = true;
    expect_text("no_cluster", "'kathikon cluster replace 2'");
    status.wants_rebuild = true;
    expect_text("no_cluster", "without a command");
    status.members[2].emptied = true;
    expect_text("no_cluster", "the cluster stays down");
}

TEST(a_copying_node_reports_its_progress)
{
    make_healthy(2, 3);
    status.caught_up = false;
    status.copied_bytes = 3u << 20;
    status.copy_total_bytes = (7u << 20) + 1;
    expect_text("catching_up", "3 of 8 MiB");
    status.member_count = 0;
    expect_text("joining", "3 of 8 MiB");
}

TEST(no_explanation_is_truncated)
{
    char text[READINESS_TEXT_SIZE];
    status = (struct replica_status){.id = UINT64_MAX};
    for (enum readiness each = 0; each <= READINESS_READY; each++) {
        readiness_explain(each, &status, text);
        assert_in_range(strlen(text), 1, sizeof(text) - 2);
    }
}

TEST(a_node_that_copies_a_snapshot_is_not_ready_even_if_it_had_caught_up)
{
    make_healthy(2, 3);
    status.copy_total_bytes = 100;
    expect(false, "catching_up");
    status.space_short = true; /* The node will probably reject the snapshot. */
    expect(false, "ready");
    status.copied_bytes = 1;
    expect(false, "catching_up");
}
