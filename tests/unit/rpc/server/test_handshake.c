/* test_handshake.c - Tests authentication, when a rejection is reported, and connected clients
 * that lose their permissions. */
#include "rpc/server/handshake.h"

#include "tests/support/test.h"
#include "tests/unit/rpc/server/rig.h"

static struct fake_service *const fake = &rig.nodes[0].fake;

static uint64_t refused(void)
{
    struct server_stats stats;
    server_stats(rig.nodes[0].server, &stats);
    return stats.logins_refused;
}

TEST(what_is_asked_comes_with_who_asks)
{
    struct client *client = client_greet_as(0, "ada");
    client_heartbeat(client, 1, 0);
    RIG_WAIT(fake->pending_count == 1);
    assert_string_equal(fake->pending[0].user, "ada");
    fake_service_echo(fake);
    expect_result(client, 1);
    fake->take_status = KTH_ERR_REFUSED;
    client_heartbeat(client, 2, 0);
    expect_error(client, FRAME_ERROR, 2, KTH_ERR_REFUSED, "you may not");
    client_request(client, 3, FRAME_FLAG_STALE, command_stats_bytes());
    expect_error(client, FRAME_ERROR, 3, KTH_ERR_REFUSED, "you may not");
}

TEST(a_command_that_admission_finds_invalid_is_rejected_with_the_reason)
{
    struct client *client = client_greet_as(0, "ada");
    fake->take_status = KTH_ERR_INVALID;
    client_heartbeat(client, 1, 0);
    expect_error(client, FRAME_ERROR, 1, KTH_ERR_INVALID, "that makes no sense");
}

TEST(a_ping_before_the_hello_is_answered)
{
    struct frame frame;
    struct client *client = client_open(0, 0);
    client_send(client, &(struct frame){.type = FRAME_PING, .request_id = 7});
    assert_true(client_next(client, &frame));
    assert_int_equal(frame.type, FRAME_PONG);
    assert_int_equal(frame.request_id, 7);
    assert_int_equal(fake->login_count, 0);
}

TEST(a_stranger_is_told_so_after_a_second_look)
{
    fake->stranger = "eve";
    uint64_t begin_ms = rig_now_ms();
    struct client *client = client_hello(0, "eve");
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_REFUSED, "nobody knows you");
    assert_true(rig_now_ms() - begin_ms >=
                rig.nodes[0].options.login_retry_ms - 20); /* a tick of its clock */
    assert_true(client_ended(client));
    assert_int_equal(refused(), 1);
}

TEST(who_is_known_by_the_second_look_is_let_in_and_heard)
{
    struct frame frame;
    fake->stranger = "eve";
    struct client *client = client_hello(0, "eve");
    client_heartbeat(client, 1, 0); /* it need not wait for the welcome */
    RIG_WAIT(fake->login_count == 1);
    fake->stranger = NULL;
    assert_int_equal(fake->taken_count, 0);
    assert_true(client_next(client, &frame));
    assert_int_equal(frame.type, FRAME_WELCOME);
    expect_served(fake, client, 1);
    assert_int_equal(refused(), 0);
    assert_int_equal(fake->login_count, 2);
}

TEST(a_node_that_cannot_know_refuses_nobody)
{
    fake->stranger = "eve";
    fake->refusal = KTH_ERR_UNAVAILABLE;
    struct client *client = client_hello(0, "eve");
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_UNAVAILABLE, "nobody knows you");
    assert_int_equal(refused(), 0);
}

/* Those who try wrong tokens in a loop wait for each other, and leave the places to the others. */
TEST(so_few_wait_for_a_second_look_that_the_others_do_not_miss_their_places)
{
    struct client *clients[12];
    rig_stop(0);
    rig.nodes[0].options.connections_max = 4;
    rig.nodes[0].options.login_retry_ms = 600000;
    rig_start(0);
    fake->stranger = "eve";
    for (size_t i = 0; i < 12; i++) {
        clients[i] = client_hello(0, "eve");
        if (i == 0) continue;
        expect_error(clients[i - 1], FRAME_ERROR, 0, KTH_ERR_REFUSED, "nobody knows you");
        client_close(clients[i - 1]);
        assert_int_equal(refused(), i);
    }
    struct client *ada = client_greet_as(0, "ada");
    client_heartbeat(ada, 1, 0);
    expect_served(fake, ada, 1);
}

TEST(who_loses_his_rights_gets_nothing_more)
{
    struct client *eve = client_greet_as(0, "eve");
    struct client *ada = client_greet_as(0, "ada");
    client_request(eve, 1, 0, command_claim_bytes(60000));
    client_request(eve, 2, 0, command_claim_bytes(60000));
    RIG_WAIT(fake->pending_count == 2);
    fake->stranger = "eve";
    for (unsigned i = 0; i < 5; i++)
        rig_turn();
    assert_int_equal(fake->pending_count, 2); /* nobody has looked */
    fake_service_answer(fake, 0, KTH_OK, slice_text("a job"));
    fake->rights_index++; /* in the same turn */
    expect_error(eve, FRAME_ERROR, 0, KTH_ERR_REFUSED, "permissions");
    assert_int_equal(fake->pending_count, 0);
    assert_true(client_ended(eve));
    client_heartbeat(ada, 1, 0);
    expect_served(fake, ada, 1);
}

EACH_TEST_WITH(rig_setup_one, rig_teardown)
