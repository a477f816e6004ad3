/* test_daemons.c - Tests a server whose connections need several libmicrohttpd daemons. */
#include <poll.h>
#include <sys/socket.h>

#include "rpc/http/connection.h"
#include "rpc/http/daemons.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/http/certificates.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD    " HTTP/1.1\r\nHost: me\r\n"
#define CLIENTS (2 * DAEMON_CONNECTIONS + 4)

enum role { IDLE, WAITING, IN_HEAD, IN_BODY, ROLES };

static struct papers papers;
static struct guest *clients[CLIENTS];

static unsigned count_daemons(void)
{
    unsigned count = 0;
    for (const struct http_daemon *at = owner.http->daemons; at != NULL; at = at->next) {
        assert_true(at->connection_count <= DAEMON_CONNECTIONS);
        count++;
    }
    return count;
}

static bool all_are_connected(void)
{
    return owner.http->connection_count == CLIENTS;
}

static bool none_is_connected(void)
{
    return owner.http->connection_count == 0;
}

TEST(a_burst_of_connections_fills_the_daemons_of_closed_connections)
{
    owner_start(NULL, NULL);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < CLIENTS; i++) {
            clients[i] = guest_open();
            if (i % 50 == 0) guest_turn(4);
        }
        guest_until(all_are_connected);
        assert_int_equal(count_daemons(), 3);
        assert_true(owner.http->acceptor.burst_max > ACCEPTOR_BURST_MAX);
        guests_free();
        guest_until(none_is_connected);
    }
}

/* Starts a server on which each of three daemons has clients in every role. */
static void start_crowded(bool is_tls)
{
    static const char *const requests[ROLES] = {
        [WAITING] = "GET /long" HEAD "\r\n",
        [IN_HEAD] = "GET /now" HEAD,
        [IN_BODY] = "POST /take" HEAD "Content-Length: 3\r\n\r\nx",
    };
    owner_start(&(struct http_limits){.head_ms = UINT32_MAX,
                                      .idle_ms = UINT32_MAX,
                                      .min_rate_ms = UINT32_MAX},
                is_tls ? papers.node : NULL);
    for (unsigned i = 0; i < CLIENTS; i++) {
        clients[i] = is_tls ? guest_open_tls(papers.anybody) : guest_open();
        guest_say(clients[i], "GET /now" HEAD "\r\n");
        expect(guest_hear(clients[i]), 200, "now");
        if (i % ROLES != IDLE) guest_say(clients[i], requests[i % ROLES]);
    }
    owner_until_waiting(CLIENTS / ROLES);
    guest_expect_rest();
    assert_int_equal(count_daemons(), 3);
}

static void expect_drain(void)
{
    http_drain(owner.http);
    while (owner.waiting_count > 0) {
        owner_answer_one();
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        if (i % ROLES >= IN_HEAD) guest_say(clients[i], "\r\n");
        if (i % ROLES != IDLE) expect(guest_hear(clients[i]), 200, NULL);
        guest_hear_end(clients[i]);
    }
    guest_until(none_is_connected);
}

TEST(a_drain_finishes_the_requests_of_all_daemons)
{
    start_crowded(false);
    expect_drain();
}

TEST(a_drain_finishes_the_tls_requests_of_all_daemons)
{
    start_crowded(true);
    expect_drain();
}

/* In the next two tests, the teardown stops the server and checks that every request has ended. */
TEST(a_stop_ends_the_requests_of_all_daemons)
{
    start_crowded(false);
    owner_answer_one();
}

TEST(a_stop_during_a_drain_ends_tls_requests_and_handshakes)
{
    start_crowded(true);
    guest_say(guest_open(), "\x16\x03\x01\x02");
    guest_turn(10);
    http_drain(owner.http);
    owner_answer_one();
}

static bool poll_is_watched(void)
{
    return owner.waiting_count == 1 && owner.waiting[0]->is_watched;
}

/* Returns a client whose socket is still watched after its long poll. */
static struct guest *poll_once(void)
{
    struct guest *client = guest_open();
    guest_say(client, "GET /long" HEAD "\r\n");
    guest_until(poll_is_watched);
    owner_answer_one();
    expect(guest_hear(client), 200, "at last");
    return client;
}

TEST(a_hangup_is_noticed_between_long_polls_and_during_a_later_one)
{
    owner_start(NULL, NULL);
    guest_close(poll_once());
    guest_until(none_is_connected);
    struct guest *client = poll_once();
    guest_say(client, "GET /long" HEAD "\r\n");
    owner_until_waiting(1);
    guest_close(client);
    guest_until(none_is_connected);
    assert_int_equal(owner.http->wait_count, 0);
}

TEST(a_client_that_half_closes_after_a_long_poll_gets_its_response)
{
    owner_start(NULL, NULL);
    struct guest *client = poll_once();
    assert_int_equal(uv_timer_stop(&owner.http->sweep), 0);
    guest_say(client, "GET /wait" HEAD "\r\n");
    owner_until_waiting(1);
    assert_int_equal(shutdown(client->fd, SHUT_WR), 0);
    guest_expect_rest();
    owner_answer_one();
    expect(guest_hear(client), 200, "at last");
}

TEST(a_sweep_checks_an_idle_socket_only_before_closing_it)
{
    start_crowded(false);
    const struct http_connection *in_head =
        RING_OWNER(owner.http->idle.previous, struct http_connection, link);
    connections_sweep(owner.http);
    assert_false(in_head->has_begun);
    owner.http->options.limits.idle_ms = 1;
    guest_hear_end(clients[IDLE]);
    guest_say(clients[IN_HEAD], "\r\n");
    expect(guest_hear(clients[IN_HEAD]), 200, "now");
}

TEST(a_sweep_skips_a_long_poll_until_its_deadline_is_near)
{
    owner_start(&(struct http_limits){.wait_ms = UINT32_MAX}, NULL);
    struct guest *client = guest_open();
    for (unsigned round = 0; round < 2; round++) {
        guest_say(client, "GET /long" HEAD "\r\n");
        guest_until(poll_is_watched);
        assert_true(ring_is_empty(&owner.http->active));
        if (round == 0) {
            owner.http->unpark_ms = UINT64_MAX;
            exchange_set_deadline(owner.waiting[0], 1, NULL);
        } else {
            owner.http->unpark_ms = owner.waiting[0]->deadline_ms = 1; /* Both have passed. */
        }
        expect(guest_hear(client), 504, NULL);
        owner.http->unpark_ms = 0;
    }
}

/* ---- Held requests ---- */

#define BODY   HEAD "Content-Length: 1\r\n\r\nx"
#define COMMIT "POST /commit" BODY

/* Starts a server without sweeps, and returns a client whose request is held. Another client, which
 * is idle, is clients[0]. */
static struct guest *start_holding(bool is_tls)
{
    owner_start(NULL, is_tls ? papers.node : NULL);
    assert_int_equal(uv_timer_stop(&owner.http->sweep), 0);
    for (unsigned i = 0; i < 2; i++) {
        clients[i] = is_tls ? guest_open_tls(papers.anybody) : guest_open();
        guest_say(clients[i], "GET /now" HEAD "\r\n");
        expect(guest_hear(clients[i]), 200, "now");
    }
    guest_expect_rest();
    guest_say(clients[1], COMMIT);
    owner_until_waiting(1);
    assert_true(owner.waiting[0]->is_held);
    return clients[1];
}

static bool none_is_held(void)
{
    return owner.http->daemons->held_count == 0;
}

TEST(held_requests_are_answered_in_order_before_and_after_their_suspension)
{
    for (unsigned is_tls = 0; is_tls < 2; is_tls++) {
        if (is_tls) owner_stop();
        struct guest *client = start_holding(is_tls);
        guest_say(client, COMMIT "GET /now" HEAD "\r\n" COMMIT);
        guest_expect_rest();
        owner_answer_one();
        expect(guest_hear(client), 200, "at last");
        owner_until_waiting(1);
        guest_until(none_is_held);
        owner_answer_one();
        expect(guest_hear(client), 200, "at last");
        expect(guest_hear(client), 200, "now");
        owner_until_waiting(1); /* The stop must end this request. */
    }
}

/* The server has no sweeps, so no timeout can close the connection. */
TEST(a_half_close_that_arrives_with_the_requests_ends_the_connection_after_their_responses)
{
    static const char *const requests[] = {COMMIT, "GET /now" HEAD "\r\n", "GET /wait" HEAD "\r\n"};
    static const unsigned counts[] = {1, 3, 600}; /* The last pipeline needs several reads. */
    (void)start_holding(false);
    owner_answer_one();
    for (unsigned round = 0; round < 9; round++) {
        const char *request = requests[round / 3];
        const bool waits = strstr(request, "/now") == NULL;
        struct guest *client = guest_open();
        guest_expect_rest();
        for (unsigned i = 0; i < counts[round % 3]; i++) {
            assert_int_equal(send(client->fd, request, strlen(request), MSG_MORE), strlen(request));
        }
        assert_int_equal(shutdown(client->fd, SHUT_WR), 0);
        for (unsigned i = 0; i < counts[round % 3]; i++) {
            if (waits) {
                owner_until_waiting(1);
                owner_answer_one();
            }
            expect(guest_hear(client), 200, waits ? "at last" : "now");
        }
        guest_hear_end(client);
    }
}

TEST(a_sweep_takes_a_half_close_for_a_disconnect_only_if_the_request_is_old)
{
    struct guest *client = start_holding(false);
    struct http_connection *connection = owner.waiting[0]->connection;
    guest_say(client, COMMIT);
    assert_int_equal(shutdown(client->fd, SHUT_WR), 0);
    connection->progress_ms = uv_now(&guest_loop) - 900;
    connections_sweep(owner.http);
    guest_expect_rest();
    assert_int_equal(owner.http->busy_count, 1);
    owner_answer_one();
    expect(guest_hear(client), 200, "at last");
    owner_until_waiting(1);
    connection->progress_ms = uv_now(&guest_loop) - 1000;
    connections_sweep(owner.http);
    owner_until_waiting(0);
}

TEST(a_head_that_needs_several_reads_is_served_beside_a_held_request)
{
    static char head[15000];
    (void)start_holding(false);
    (void)snprintf(head, sizeof head, "GET /now" HEAD "Padding: %014000d\r\n\r\n", 0);
    guest_say(clients[0], head);
    expect(guest_hear(clients[0]), 200, "now");
}

TEST(a_stalled_upload_beside_a_held_request_costs_no_cpu)
{
    (void)start_holding(true);
    assert_int_equal(uv_timer_stop(&owner.http->daemons->hold), 0);
    guest_say(clients[0], "POST /take" HEAD "Content-Length: 2\r\n\r\nx");
    guest_until(none_is_held);
    guest_expect_rest();
    guest_say(clients[0], "y");
    expect(guest_hear(clients[0]), 200, "xy");
}

TEST(a_reset_ends_a_held_request)
{
    const struct linger reset = {.l_onoff = 1};
    struct guest *client = start_holding(false);
    assert_int_equal(uv_timer_stop(&owner.http->daemons->hold), 0);
    assert_int_equal(setsockopt(client->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    guest_close(client);
    owner_until_waiting(0);
    assert_true(none_is_held());
    assert_int_equal(owner.http->daemons->active_count, 0);
}

static bool one_is_connected(void)
{
    return owner.http->connection_count == 1;
}

TEST(a_claim_does_not_succeed_after_a_hangup)
{
    struct guest *client = start_holding(false);
    owner_answer_one();
    expect(guest_hear(client), 200, "at last");
    guest_say(client, "POST /claim" BODY);
    owner_until_waiting(1);
    unsigned successes = owner.successes;
    struct pollfd hangup = {.fd = owner.waiting[0]->connection->fd, .events = POLLIN};
    /* This imitates the close of a distant client, whose reset arrives only after the response. */
    assert_int_equal(shutdown(client->fd, SHUT_WR), 0);
    assert_int_equal(poll(&hangup, 1, 60000), 1);
    owner_answer_one();
    guest_until(one_is_connected);
    assert_int_equal(owner.successes, successes);
}

static int create_certificates(void **state)
{
    (void)state;
    papers_make(&papers);
    return 0;
}

static int free_certificates(void **state)
{
    (void)state;
    papers_free(&papers);
    return 0;
}

EACH_TEST_WITH(NULL, owner_teardown)
ALL_TESTS_WITH(create_certificates, free_certificates)
