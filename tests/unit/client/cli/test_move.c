/* test_move.c - Tests that `kathikon cluster move` resumes from any intermediate state and
 * always keeps enough voters. */
#include <stdio.h>
#include <string.h>

#include "client/cli/cluster/move.h"
#include "tests/support/test.h"

#define NODES 6

/* Six nodes with the whole log, of which 1 to 3 vote and 1 leads. */
struct cluster {
    struct kth_member members[NODES];
    struct kth_member_list list;
};

static void cluster_init(struct cluster *cluster)
{
    *cluster = (struct cluster){.list = {.count = NODES, .members = cluster->members}};
    for (uint64_t i = 0; i < NODES; i++) {
        cluster->members[i] = (struct kth_member){.id = i + 1,
                                                  .voter = i < 3,
                                                  .standby = i >= 3,
                                                  .leader = i == 0,
                                                  .connected = true,
                                                  .last_index = 5000,
                                                  .state = ""};
    }
}

static void carry_out(struct cluster *cluster, enum move_step step, uint64_t id)
{
    struct kth_member *member = &cluster->members[id - 1];
    if (step == MOVE_LEAD) {
        assert_true(member->voter);
        for (size_t i = 0; i < NODES; i++) {
            cluster->members[i].leader = i == id - 1;
        }
    } else {
        assert_false(step == MOVE_STANDBY && member->leader);
        member->voter = step == MOVE_VOTE;
        member->standby = !member->voter;
    }
}

/* Returns the number of voters that are up. */
static size_t voters(const struct cluster *cluster)
{
    size_t count = 0;
    for (size_t i = 0; i < NODES; i++) {
        count += cluster->members[i].voter && cluster->members[i].connected;
    }
    return count;
}

/* Each word is a step. "+4 !4 -1" promotes node 4, transfers leadership to it, and demotes node
 * 1. */
static void expect_steps(struct cluster *cluster, const char *nodes, const char *steps)
{
    struct move move;
    char taken[128] = "";
    uint64_t id = 0;
    assert_true(move_read(nodes, &move));
    size_t fewest = voters(cluster) < move.count ? voters(cluster) : move.count;
    for (enum move_step step; (step = move_next(&move, &cluster->list, &id)) != MOVE_DONE;) {
        size_t used = strlen(taken);
        assert_true(used < sizeof(taken) - 8); /* it comes to an end */
        (void)snprintf(taken + used, sizeof(taken) - used, "%s%c%d", used > 0 ? " " : "",
                       " +!-"[step], (int)id);
        carry_out(cluster, step, id);
        assert_true(voters(cluster) >= fewest);
    }
    assert_string_equal(taken, steps);
}

TEST(nodes_take_the_votes_of_others_one_by_one)
{
    struct cluster cluster;
    cluster_init(&cluster);
    expect_steps(&cluster, "4,5,6", "+4 !4 -1 +5 -2 +6 -3");
    expect_steps(&cluster, "4,5,6", "");
    expect_steps(&cluster, "1,2,3", "+1 !1 -4 +2 -5 +3 -6");
    expect_steps(&cluster, "1,3,5", "+5 -2");
    expect_steps(&cluster, "6", "+6 !6 -1 -3 -5");
    expect_steps(&cluster, "5,6,1,2,3", "+5 +1 +2 +3");
}

TEST(a_move_that_broke_off_goes_on_where_it_was)
{
    struct cluster cluster;
    cluster_init(&cluster);
    cluster.members[3].voter = true; /* the command was killed after the first vote... */
    cluster.members[3].standby = false;
    expect_steps(&cluster, "4,5,6", "!4 -1 +5 -2 +6 -3");
    cluster_init(&cluster);
    carry_out(&cluster, MOVE_VOTE, 4); /* ...or node 4 was, and an old voter leads again */
    carry_out(&cluster, MOVE_STANDBY, 2);
    carry_out(&cluster, MOVE_LEAD, 3);
    expect_steps(&cluster, "4,5,6", "+5 !4 -1 +6 -3");
    cluster_init(&cluster);
    cluster.members[5].standby = false; /* node 6 is to get a vote by itself, and is not wanted */
    expect_steps(&cluster, "1,2,3", "-6");
}

TEST(an_old_voter_that_is_down_is_demoted_before_any_promotion)
{
    struct cluster cluster;
    cluster_init(&cluster);
    cluster.members[2].connected = false;
    expect_steps(&cluster, "4,5,6", "-3 +4 +5 !4 -1 +6 -2");
}

static void expect_found(const struct cluster *cluster, enum kth_status status, const char *words)
{
    const struct move move = {.count = 2, .nodes = {4, 5}};
    char why[WHY_SIZE] = "";
    assert_int_equal(move_check(&move, &cluster->list, why), status);
    if (strstr(why, words) == NULL) fail_msg("it says '%s' instead of '%s'", why, words);
}

TEST(a_node_that_could_not_take_over_gets_no_vote)
{
    struct cluster cluster;
    cluster_init(&cluster);
    cluster.members[4].last_index = 4000;
    cluster.members[5].last_index = 0; /* it is not wanted */
    expect_found(&cluster, KTH_OK, "");
    cluster.members[4].last_index = 3999;
    expect_found(&cluster, KTH_ERR_STATE, "node 5 lags by 1001 log entries");
    cluster.members[4].connected = false;
    expect_found(&cluster, KTH_ERR_UNAVAILABLE, "node 5 is not responding");
    cluster.members[3].state = "emptied";
    expect_found(&cluster, KTH_ERR_STATE, "node 4 has lost its data");
    cluster.members[3].id = 9;
    expect_found(&cluster, KTH_ERR_NOT_FOUND, "node 4 is not a member");
}

TEST(the_question_names_all_that_changes)
{
    struct move move = {.count = 3, .nodes = {5, 4, 6}};
    struct cluster cluster;
    char text[MOVE_TEXT_SIZE];
    cluster_init(&cluster);
    move_describe(&move, &cluster.list, text);
    assert_string_equal(text, "votes and leadership will move from nodes 1, 2, 3 to nodes 4, 5, 6; "
                              "all other members will be standbys");
    move = (struct move){.count = 1, .nodes = {6}};
    move_describe(&move, &cluster.list, text);
    assert_non_null(strstr(text, "to node 6; all other members will be standbys, and losing"));
}

TEST(a_list_of_nodes_is_numbers_between_commas)
{
    struct move move;
    assert_true(move_read("4,50,6", &move));
    assert_int_equal(move.count, 3);
    assert_int_equal(move.nodes[1], 50);
    assert_false(move_read("", &move));
    assert_false(move_read("4,", &move));
    assert_false(move_read(",4", &move));
    assert_false(move_read("4,b", &move));
    assert_false(move_read("4,4", &move));
    assert_false(move_read("4 5", &move));
    assert_false(move_read("1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17", &move));
}
