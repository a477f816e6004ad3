/* test_server.c - Tests connection handling: unknown protocols, garbage, limits, deadlines and
 * draining. */
#include <stdio.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/server/rig.h"

static struct rig_node *const node = &rig.nodes[0];

static uint32_t connections(void)
{
    struct server_stats stats;
    server_stats(node->server, &stats);
    return stats.connections;
}

/* Others are served as before. */
static void expect_service(void)
{
    struct client *client = client_greet(0);
    node->echo = true;
    client_heartbeat(client, 1, 0);
    expect_result(client, 1);
    node->echo = false;
}

static void send_hello(struct client *client, uint16_t version_min, uint16_t version_max)
{
    struct wire_hello hello = {.version_min = version_min, .version_max = version_max};
    struct buffer payload;
    buffer_init(&payload, 1024);
    wire_hello_encode(&payload, &hello);
    struct frame frame = {.type = FRAME_HELLO, .payload = buffer_slice(&payload)};
    client_send(client, &frame);
    buffer_release(&payload);
}

/* ---- Strangers ---- */

TEST(garbage_ends_its_connection_and_nothing_else)
{
    static const char *const garbage[] = {
        "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
        "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        "+{\"hostname\":\"a\"}\r\n",
        "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff",
    };
    for (size_t i = 0; i < sizeof(garbage) / sizeof(garbage[0]); i++) {
        struct client *client = client_open(0, 0);
        client_send_bytes(client, slice_text(garbage[i]));
        expect_error(client, FRAME_ERROR, 0, KTH_ERR_TOO_LARGE, "1024");
        assert_true(client_ended(client));
        client_close(client);
    }
    expect_service();
}

TEST(each_flipped_bit_of_a_frame_ends_its_connection_at_the_latest_when_more_comes)
{
    struct buffer bytes;
    static const uint8_t more[2048]; /* in case the size was made larger */
    struct frame frame = {
        .type = FRAME_REQUEST, .request_id = 1, .payload = command_heartbeat_bytes(1)};
    buffer_init(&bytes, 1024);
    frame_encode(&bytes, &frame);
    for (size_t bit = 0; bit < bytes.size * 8; bit++) {
        if (bit / 8 >= 1 && bit / 8 < 4) continue; /* sizes that would be waited for: elsewhere */
        struct client *client = client_greet(0);
        bytes.data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        client_send_bytes(client, buffer_slice(&bytes));
        client_send_bytes(client, slice_of(more, sizeof(more)));
        bytes.data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        expect_error(client, FRAME_ERROR, 0, KTH_ERR_FORMAT, "checksum");
        assert_true(client_ended(client));
        client_close(client);
    }
    assert_int_equal(node->fake.taken_count, 0);
    buffer_release(&bytes);
}

TEST(a_payload_over_the_limit_is_refused_from_its_first_bytes)
{
    uint8_t size[4];
    struct client *client = client_greet(0);
    put_u32(size, FRAME_REQUEST_BYTES_MAX + 1);
    client_send_bytes(client, slice_of(size, 4));
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_TOO_LARGE, "4194304");
    assert_true(client_ended(client));
    client_close(client);

    client = client_open(0, 0); /* a stranger may send far less */
    put_u32(size, FRAME_HELLO_BYTES_MAX + 1);
    client_send_bytes(client, slice_of(size, 4));
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_TOO_LARGE, "1024");
    assert_true(client_ended(client));
}

TEST(the_first_frame_must_be_a_hello_and_no_later_one)
{
    struct client *client = client_open(0, 0);
    client_heartbeat(client, 1, 0);
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_FORMAT, "hello");
    assert_true(client_ended(client));
    client_close(client);

    client = client_greet(0);
    send_hello(client, 1, 1);
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_FORMAT, "type 1");
    assert_true(client_ended(client));
    client_close(client);
    assert_int_equal(node->fake.taken_count, 0);
}

TEST(frames_of_a_server_are_refused_from_a_client)
{
    static const uint16_t types[] = {FRAME_WELCOME, FRAME_RESULT, FRAME_ERROR, FRAME_GOODBYE};
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        struct frame frame = {.type = types[i]};
        struct client *client = client_greet(0);
        client_send(client, &frame);
        expect_error(client, FRAME_ERROR, 0, KTH_ERR_FORMAT, "unexpected frame type");
        assert_true(client_ended(client));
        client_close(client);
    }
}

TEST(a_client_of_another_version_is_told_which_one_is_spoken)
{
    struct client *client = client_open(0, 0);
    send_hello(client, 2, 9);
    expect_error(client, FRAME_ERROR, 0, KTH_ERR_VERSION, "version 1");
    assert_true(client_ended(client));
}

/* ---- Deadlines ---- */

TEST_WITH(a_silent_client_is_sent_away_if_places_are_short, rig_setup, rig_teardown)
{
    node->options.hello_ms = 60;
    node->options.connections_max = 2;
    rig_start(0);
    uint64_t begin_ms = rig_now_ms();
    struct client *silent = client_open(0, 0);
    struct client *slow = client_open(0, 0);
    client_send_bytes(slow, slice_text("\x10")); /* bytes that come are no hello */
    expect_error(silent, FRAME_ERROR, 0, KTH_ERR_TIMEOUT, "60 ms");
    assert_true(rig_now_ms() - begin_ms >= 60);
    expect_error(slow, FRAME_ERROR, 0, KTH_ERR_TIMEOUT, "60 ms");
    assert_true(client_ended(silent));
    assert_true(client_ended(slow));
}

/* The client of the second node comes later: when that one is sent away, the time of the first is over, too. */
TEST_WITH(a_slow_client_is_waited_for_while_there_are_places, rig_setup, rig_teardown)
{
    node->options.hello_ms = 60;
    rig.nodes[1].options.hello_ms = 60;
    rig.nodes[1].options.connections_max = 1;
    rig_start(0);
    rig_start(1);
    struct frame welcome;
    struct client *slow = client_open(0, 0);
    RIG_WAIT(connections() == 1);
    struct client *silent = client_open(1, 0);
    expect_error(silent, FRAME_ERROR, 0, KTH_ERR_TIMEOUT, "60 ms");
    send_hello(slow, 1, 1);
    assert_true(client_next(slow, &welcome));
    assert_int_equal(welcome.type, FRAME_WELCOME);
}

TEST_WITH(a_silent_client_has_no_longer_than_an_idle_one, rig_setup, rig_teardown)
{
    node->options.hello_ms = 30;
    node->options.idle_ms = 90;
    rig_start(0);
    struct client *silent = client_open(0, 0);
    expect_error(silent, FRAME_ERROR, 0, KTH_ERR_TIMEOUT, "90 ms");
    assert_true(client_ended(silent));
}

TEST_WITH(an_idle_connection_is_told_goodbye, rig_setup, rig_teardown)
{
    node->options.idle_ms = 80;
    rig_start(0);
    uint64_t begin_ms = rig_now_ms();
    struct client *client = client_greet(0);
    expect_error(client, FRAME_GOODBYE, 0, KTH_ERR_TIMEOUT, "80 ms");
    assert_in_range(rig_now_ms() - begin_ms, 80, 2 * 80);
    assert_true(client_ended(client));
}

TEST_WITH(a_ping_or_an_unanswered_request_keeps_a_connection, rig_setup, rig_teardown)
{
    node->options.idle_ms = 200;
    rig_start(0);
    struct frame ping = {.type = FRAME_PING};
    struct frame pong;
    struct client *pinging = client_greet(0);
    struct client *waiting = client_greet(0);
    client_request(waiting, 1, 0, command_claim_bytes(10000));
    uint64_t end_ms = rig_now_ms() + 500;
    while (rig_now_ms() < end_ms) {
        uint64_t next_ms = rig_now_ms() + 40;
        client_send(pinging, &ping);
        assert_true(client_next(pinging, &pong));
        assert_int_equal(pong.type, FRAME_PONG);
        RIG_WAIT(rig_now_ms() >= next_ms);
    }
    assert_int_equal(connections(), 2);
    node->echo = true;
    expect_result(waiting, 1);
}

/* ---- Limits ---- */

TEST_WITH(one_connection_too_many_is_told_so, rig_setup, rig_teardown)
{
    node->options.connections_max = 3;
    rig_start(0);
    struct client *clients[3];
    for (size_t i = 0; i < 3; i++)
        clients[i] = client_greet(0);
    struct client *over = client_open(0, 0);
    expect_error(over, FRAME_ERROR, 0, KTH_ERR_OVERLOADED, "");
    assert_true(client_ended(over));
    client_close(over);
    client_close(clients[0]);
    RIG_WAIT(connections() == 2);
    expect_service();
}

static unsigned logged_rejections;

static void count_rejection(void *context, int level, const char *text)
{
    (void)context;
    (void)level;
    if (strstr(text, "event=client_refused") != NULL) logged_rejections++;
}

/* Far more than are told why: they are closed without words, and the port stays open. */
TEST_WITH(a_flood_of_connections_does_not_close_the_port, rig_setup, rig_teardown)
{
    enum { FLOOD = 200 };
    uint64_t begin_ms = rig_now_ms();
    node->options.on_note = count_rejection;
    node->options.connections_max = 1;
    rig_start(0);
    static struct client *flood[FLOOD];
    struct server_stats stats;
    struct client *client = client_greet(0);
    for (size_t i = 0; i < FLOOD; i++)
        flood[i] = client_open(0, 0);
    for (size_t i = 0; i < FLOOD; i++)
        assert_true(client_ended(flood[i]));
    for (size_t i = 0; i < FLOOD; i++)
        client_close(flood[i]);
    server_stats(node->server, &stats);
    assert_int_equal(stats.refused, FLOOD);
    assert_in_range(logged_rejections, 1, 2 + (rig_now_ms() - begin_ms) / 60000);
    assert_int_equal(stats.connections, 1);
    client_close(client);
    RIG_WAIT(connections() == 0);
    expect_service();
}

/* Each may cost a handshake, and the node has other things to do: it takes some in each turn of its loop. */
TEST_WITH(a_crowd_is_let_in_little_by_little, rig_setup, rig_teardown)
{
    enum { CROWD = 200, TURN_MAX = 32 };
    static struct client *crowd[CROWD];
    rig_start(0);
    for (size_t i = 0; i < CROWD; i++)
        crowd[i] = client_open(0, 0);
    uint32_t in = 0;
    for (unsigned turns = 0; in < CROWD && turns < 1000; turns++) {
        rig_turn();
        assert_in_range(connections(), in, in + TURN_MAX);
        in = connections();
    }
    assert_int_equal(in, CROWD);
    for (size_t i = 0; i < CROWD; i++)
        client_close(crowd[i]);
    RIG_WAIT(connections() == 0);
    expect_service();
}

TEST_WITH(an_address_that_cannot_be_used_is_named, rig_setup, rig_teardown)
{
    struct server *server = NULL;
    struct error err;
    char taken[64];
    rig_start(0);
    (void)snprintf(taken, sizeof(taken), "127.0.0.1:%u", server_port(node->server));
    node->options.listen = taken;
    assert_int_equal(server_start(&node->options, &server, &err), KTH_ERR_BUSY);
    assert_non_null(strstr(err.text, taken));
    node->options.listen = "127.0.0.1";
    assert_int_equal(server_start(&node->options, &server, &err), KTH_ERR_INVALID);
    assert_null(server);
}

/* ---- Drain and stop ---- */

static void on_drained(void *context)
{
    ((struct rig_node *)context)->drained = true;
}

TEST(a_drain_answers_what_is_open_and_sends_the_clients_away)
{
    struct client *busy = client_greet(0);
    struct client *idle = client_greet(0);
    client_heartbeat(busy, 1, 0);
    RIG_WAIT(node->fake.pending_count == 1);
    server_drain(node->server, 10000, on_drained, node);
    expect_error(idle, FRAME_GOODBYE, 0, KTH_ERR_SHUTDOWN, "");
    assert_true(client_ended(idle));
    expect_error(busy, FRAME_GOODBYE, 0, KTH_ERR_SHUTDOWN, "");
    client_heartbeat(busy, 2, 0);
    expect_error(busy, FRAME_ERROR, 2, KTH_ERR_SHUTDOWN, "");
    assert_false(node->drained);
    fake_service_echo(&node->fake);
    expect_result(busy, 1);
    assert_true(client_ended(busy));
    client_close(busy);
    client_close(idle);
    RIG_WAIT(node->drained);
}

TEST(a_drain_does_not_wait_for_blocked_claims)
{
    struct client *client = client_greet(0);
    client_request(client, 1, 0, command_claim_bytes(60000));
    client_request(client, 2, 0, command_claim_bytes(60000));
    client_heartbeat(client, 3, 0);
    RIG_WAIT(node->fake.pending_count == 3);
    server_drain(node->server, 10000, on_drained, node);
    expect_error(client, FRAME_ERROR, 1, KTH_ERR_SHUTDOWN, "");
    expect_error(client, FRAME_ERROR, 2, KTH_ERR_SHUTDOWN, "");
    expect_error(client, FRAME_GOODBYE, 0, KTH_ERR_SHUTDOWN, "");
    assert_int_equal(node->fake.cancelled_count, 2);
    node->echo = true;
    expect_result(client, 3);
    assert_true(client_ended(client));
    client_close(client);
    RIG_WAIT(node->drained);
}

TEST(a_drain_is_cut_short_after_its_grace)
{
    struct client *client = client_greet(0);
    client_heartbeat(client, 1, 0);
    RIG_WAIT(node->fake.pending_count == 1);
    server_drain(node->server, 50, on_drained, node);
    RIG_WAIT(node->drained);
    assert_int_equal(node->fake.cancelled_count, 1);
    assert_true(client_ended(client));
}

TEST(a_drain_without_clients_is_over_at_once)
{
    server_drain(node->server, 10000, on_drained, &rig.nodes[0]);
    assert_false(node->drained); /* but from the loop */
    RIG_WAIT(node->drained);
}

TEST(a_stop_closes_all_and_withdraws_what_is_open)
{
    struct client *greeted = client_greet(0);
    struct client *stranger = client_open(0, 0);
    client_send_bytes(stranger, slice_text("\x10"));
    client_heartbeats(greeted, 1, 50);
    RIG_WAIT(node->fake.pending_count == 50);
    rig_stop(0);
    assert_int_equal(node->fake.cancelled_count, 50);
    assert_true(client_ended(greeted));
    assert_true(client_ended(stranger));
}

EACH_TEST_WITH(rig_setup_one, rig_teardown)
