/* test_ready.c - Tests when `cluster wait` considers a node ready, and how long it waits. */
#include <stdio.h>
#include <string.h>

#include "client/cli/cluster/ready.h"
#include "client/cli/commands.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"

/* What node 2 of three answers, with node 1 as leader. */
struct answer {
    struct kth_member members[3];
    struct kth_member_list list;
};

static const struct health_report healthy = {.is_unready = false};

static void answer_init(struct answer *answer)
{
    *answer = (struct answer){
        .members = {
            {.id = 1, .voter = true, .leader = true, .connected = true},
            {.id = 2, .voter = true, .self = true, .last_index = 70, .applied_index = 70},
            {.id = 3, .voter = true, .connected = true},
        }};
    answer->list = (struct kth_member_list){.count = 3, .members = answer->members};
}

static void expect(const struct answer *answer, enum ready ready, const char *words)
{
    char why[WHY_SIZE] = "untouched";
    assert_int_equal(ready_evaluate(&answer->list, 2, 70, &healthy, why), ready);
    if (strstr(why, words) == NULL) fail_msg("it says '%s' instead of '%s'", why, words);
}

TEST(a_node_with_vote_leader_and_log_is_ready)
{
    struct answer answer;
    answer_init(&answer);
    expect(&answer, READY_YES, "");
    answer.members[1].voter = false;
    answer.members[1].standby = true; /* it gets no vote, and needs none */
    expect(&answer, READY_YES, "");
}

TEST(a_node_that_was_just_started_is_not)
{
    struct answer answer;
    answer_init(&answer);
    answer.members[1].applied_index = 69;
    expect(&answer, READY_BEHIND, "has not caught up");
    answer.members[1].voter = false;
    expect(&answer, READY_NO, "not a voter yet");
    answer.members[0].connected = false;
    expect(&answer, READY_NO, "no connection to a leader");
    answer.members[0].leader = false;
    expect(&answer, READY_NO, "no connection to a leader");
    answer.list.count = 0;
    expect(&answer, READY_NO, "not in a cluster");
}

TEST(a_node_that_has_applied_entries_but_not_stored_them_is_behind)
{
    struct answer answer;
    answer_init(&answer);
    answer.members[1].last_index = 69;
    expect(&answer, READY_BEHIND, "has not caught up");
}

TEST(a_node_that_reports_a_problem_is_not_ready)
{
    struct answer answer;
    char why[WHY_SIZE];
    const struct health_report stalled = {.is_unready = true, .problem = "the disk is stalled"};
    answer_init(&answer);
    assert_int_equal(ready_evaluate(&answer.list, 2, 70, &stalled, why), READY_NO);
    assert_string_equal(why, "the disk is stalled");
}

TEST(a_ready_node_that_reports_a_problem_is_degraded)
{
    struct answer answer;
    char why[WHY_SIZE];
    const struct health_report differs = {.problem = "the data differs"};
    answer_init(&answer);
    assert_int_equal(ready_evaluate(&answer.list, 2, 70, &differs, why), READY_DEGRADED);
    assert_string_equal(why, "the data differs");
    assert_int_equal(ready_evaluate(&answer.list, 2, 71, &differs, why), READY_BEHIND);
}

TEST(another_node_is_not_taken_for_it)
{
    struct answer answer;
    char why[WHY_SIZE];
    answer_init(&answer);
    assert_int_equal(ready_evaluate(&answer.list, 3, 70, &healthy, why), READY_NO);
    assert_string_equal(why, "node 2 responds at its address instead; check the node addresses");
    assert_int_equal(ready_evaluate(&answer.list, 0, 70, &healthy, why),
                     READY_YES); /* any was asked for */
}

static void never_answer(struct fake_server *server, const struct fake_request *request,
                         uint32_t number, struct fake_reply *reply)
{
    (void)server;
    (void)request;
    (void)number;
    reply->action = FAKE_SILENCE;
}

TEST(no_request_gets_more_time_than_the_whole_wait)
{
    char nodes[64];
    char flag[] = "--for=500ms";
    char *argv[] = {flag, NULL};
    struct fake_server *frozen = fake_server_start(never_answer, NULL);
    (void)snprintf(nodes, sizeof nodes, "%s,127.0.0.1:%u", frozen->address, fake_dead_port());
    struct cli cli = {.command = &command_cluster_wait,
                      .nodes = nodes,
                      .timeout_ms = 30000,
                      .argc = 1,
                      .argv = argv};
    assert_int_equal(command_cluster_wait.run(&cli), CLI_UNREACHABLE);
    kth_client_close(cli.client, 0);
    fake_server_stop(frozen);
    for (uint32_t i = 0; i < frozen->request_count; i++) {
        assert_in_range(frozen->requests[i].deadline_ms, 0, 500);
    }
    fake_server_free(frozen);
}
