/* test_ready_links.c - Tests `cluster wait` against a cluster with broken or slow links. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

#define NODES   4u
#define LEADER  2u
#define STANDBY 4u

/* Three voters and a standby. The arrays are indexed by node id. */
struct scene {
    bool is_cut[NODES + 1][NODES + 1]; /* The first node cannot reach the second node. */
    uint64_t lagging_id;
    uint64_t lag_ms;       /* How far that node is behind. The log grows by one entry per ms. */
    uint64_t lag_until_ms; /* When that node catches up, or 0 if it never does. */
    uint32_t for_s;        /* The value of --for. With 0, the command polls once. */
    uint64_t unready_id;
    uint64_t no_spare_id; /* This node is ready, but reports that no voter may stop. */
    bool has_two_voters;  /* Node 3 is a standby too. */
    char *argument;       /* The NODE argument, or NULL. */
    struct fake_server *servers[NODES + 1];
    char printed[1024];
};

static uint64_t index_of(const struct scene *scene, uint64_t id)
{
    uint64_t now_ms = os_now_ms();
    bool lags =
        id == scene->lagging_id && (scene->lag_until_ms == 0 || now_ms < scene->lag_until_ms);
    return 100000 + now_ms - (lags ? scene->lag_ms : 0);
}

static void put_members(struct buffer *to, const struct scene *scene, uint64_t self)
{
    static const char *const peers[] = {"", "one:7700", "two:7700", "three:7700", "four:7700"};
    size_t begin = result_begin(to, QUERY_CLUSTER);
    buffer_put_u16(to, NODES);
    for (uint64_t id = 1; id <= NODES; id++) {
        const struct member_row row = {
            .id = id,
            .role =
                id == STANDBY || (id == 3 && scene->has_two_voters) ? MEMBER_STANDBY : MEMBER_VOTER,
            .is_leader = id == LEADER,
            .is_self = id == self,
            .connected = !scene->is_cut[self][id],
            .last_index = index_of(scene, LEADER),
            .applied_index = index_of(scene, id),
            .peer_address = slice_text(peers[id]),
            .client_address = slice_text(scene->servers[id]->address),
        };
        member_row_encode(to, &row);
    }
    result_end(to, begin);
}

static void serve(struct fake_server *server, const struct fake_request *request, uint32_t number,
                  struct fake_reply *reply)
{
    const struct scene *scene = server->context;
    reply->action = FAKE_ANSWER;
    if (request->type == QUERY_CLUSTER) {
        put_members(&reply->result, scene, server->node_id);
    } else if (request->type == QUERY_STATS) {
        size_t begin = result_begin(&reply->result, QUERY_STATS);
        stats_result_encode(&reply->result,
                            &(struct stats_result){.applied_index = index_of(scene, LEADER)});
        result_end(&reply->result, begin);
    } else if (request->type != QUERY_NODE) {
        fake_good(server, request, number, reply);
    } else if (server->node_id == scene->unready_id) {
        size_t begin = result_begin(&reply->result, QUERY_NODE);
        node_result_encode(&reply->result, &(struct node_result){.text = slice_text("stopping")});
        result_end(&reply->result, begin);
    } else if (server->node_id == scene->no_spare_id) {
        struct command command;
        const char *why = NULL;
        assert_int_equal(command_decode(slice_of(request->bytes, request->size), &command, &why),
                         KTH_OK);
        bool good = command.query_node.about != NODE_ABOUT_SPARE;
        struct node_result result = {good, slice_text(good ? "ready" : "no voter may stop")};
        size_t begin = result_begin(&reply->result, QUERY_NODE);
        node_result_encode(&reply->result, &result);
        result_end(&reply->result, begin);
    } else { /* The node does not report its readiness. */
        result_encode_status(&reply->result, QUERY_NODE, KTH_ERR_INVALID, "unknown query");
    }
}

/* Runs the command, and checks the exit code and that standard error contains @text. */
static void expect(struct scene *scene, int code, const char *text)
{
    char flag[32];
    (void)snprintf(flag, sizeof(flag), "--for=%us", scene->for_s);
    char *argv[] = {flag, scene->argument, NULL};
    for (uint64_t id = 1; id <= NODES; id++) {
        scene->servers[id] = fake_server_start(serve, scene);
        scene->servers[id]->node_id = id;
    }
    struct cli cli = {.command = &command_cluster_wait,
                      .nodes = scene->servers[LEADER]->address,
                      .timeout_ms = 3000,
                      .argc = scene->argument == NULL ? 1 : 2,
                      .argv = argv};
    FILE *file = tmpfile();
    assert_non_null(file);
    int original = dup(STDERR_FILENO);
    assert_true(original >= 0 && dup2(fileno(file), STDERR_FILENO) >= 0);
    int actual = command_cluster_wait.run(&cli);
    assert_true(dup2(original, STDERR_FILENO) >= 0);
    assert_true(pread(fileno(file), scene->printed, sizeof(scene->printed) - 1, 0) >= 0);
    (void)close(original);
    (void)fclose(file);
    kth_client_close(cli.client, 0);
    for (uint64_t id = 1; id <= NODES; id++) {
        fake_server_free(scene->servers[id]);
    }
    if (actual != code || strstr(scene->printed, text) == NULL) {
        fail_msg("exit code %d with '%s' instead of %d with '%s'", actual, scene->printed, code,
                 text);
    }
}

TEST(a_broken_link_between_two_followers_is_reported_in_either_direction)
{
    expect(&(struct scene){.is_cut[1][3] = true}, CLI_UNREACHABLE,
           "node 1 is not ready: it cannot reach node 3 at three:7700");
    expect(&(struct scene){.is_cut[3][1] = true}, CLI_UNREACHABLE,
           "node 3 is not ready: it cannot reach node 1 at one:7700");
}

TEST(a_broken_link_between_a_follower_and_a_standby_is_ignored)
{
    expect(&(struct scene){.is_cut[1][STANDBY] = true, .is_cut[STANDBY][1] = true}, CLI_OK, "");
}

TEST(a_wait_for_one_node_ignores_its_links_to_other_followers)
{
    char id[] = "1";
    expect(&(struct scene){.is_cut[1][3] = true, .argument = id}, CLI_OK, "");
}

TEST(a_problem_of_a_node_is_reported_instead_of_a_broken_link)
{
    expect(&(struct scene){.is_cut[1][3] = true, .unready_id = 3}, CLI_UNREACHABLE,
           "node 3 is not ready: stopping");
    expect(&(struct scene){.is_cut[3][1] = true, .lagging_id = 1, .lag_ms = 60000}, CLI_UNREACHABLE,
           "node 1 is not ready: it has not caught up");
}

TEST(a_node_that_stays_far_behind_a_growing_log_is_not_ready)
{
    expect(&(struct scene){.lagging_id = 1, .lag_ms = 5000, .for_s = 12}, CLI_UNREACHABLE,
           "timed out: node 1 is not ready: it has not caught up");
}

TEST(a_node_that_stays_slightly_behind_a_growing_log_is_ready)
{
    expect(&(struct scene){.lagging_id = 1, .lag_ms = 2000, .for_s = 12}, CLI_OK, "");
}

TEST(a_node_that_was_far_behind_is_ready_once_it_has_caught_up)
{
    uint64_t until_ms = os_now_ms() + 8000;
    expect(&(struct scene){.lagging_id = 1, .lag_ms = 5000, .lag_until_ms = until_ms, .for_s = 12},
           CLI_OK, "");
    assert_true(os_now_ms() >= until_ms);
}

TEST(a_wait_for_all_nodes_fails_if_the_leader_needs_every_available_voter)
{
    expect(&(struct scene){.no_spare_id = LEADER}, CLI_UNREACHABLE,
           "node 2 is not ready: as the leader, it reports that no voter may stop");
}

TEST(a_missing_spare_voter_is_ignored_for_one_node_and_for_two_voters)
{
    char id[] = "2";
    expect(&(struct scene){.no_spare_id = LEADER, .argument = id}, CLI_OK, "");
    expect(&(struct scene){.no_spare_id = LEADER, .has_two_voters = true}, CLI_OK, "");
}

TEST(a_wait_for_one_node_warns_with_the_verdict_of_the_leader_or_else_counts)
{
    char id[] = "1";
    expect(&(struct scene){.no_spare_id = LEADER, .argument = id}, CLI_OK,
           "another voter: no voter may stop");
    expect(&(struct scene){.is_cut[LEADER][3] = true, .argument = id}, CLI_OK,
           "reaches only 2 of 3 voters");
}
