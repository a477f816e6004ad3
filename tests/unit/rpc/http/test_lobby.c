/* test_lobby.c - Tests the order and the pace of TLS handshakes, which take virtual time. */
#include <dlfcn.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include "rpc/http/http_internal.h"
#include "tests/support/test.h"
#include "tests/support/virtual_clock.h"
#include "tests/unit/rpc/http/certificates.h"
#include "tests/unit/rpc/http/stub_server.h"

#define REQUEST     "GET /who HTTP/1.1\r\nHost: me\r\n\r\n"
#define CLIENTS_MAX 200u

static struct papers papers;
static struct guest *clients[CLIENTS_MAX];
static unsigned client_count;
static unsigned handshake_ms;
static unsigned handshakes;

enum MHD_Result slow_add(struct MHD_Daemon *daemon, int fd, const struct sockaddr *from,
                         socklen_t size) __asm__("MHD_add_connection");
enum MHD_Result slow_add(struct MHD_Daemon *daemon, int fd, const struct sockaddr *from,
                         socklen_t size)
{
    typeof(slow_add) *add;
    *(void **)&add = dlsym(RTLD_NEXT, "MHD_add_connection");
    handshakes++;
    virtual_clock_skip(handshake_ms);
    return add(daemon, fd, from, size);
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

static int start(void **state)
{
    (void)state;
    client_count = handshakes = 0;
    handshake_ms = LOBBY_SLICE_MS;
    owner_start(NULL, papers.node);
    return 0;
}

/* Connects clients that send the first byte of a ClientHello, and lets the server accept them. */
static void arrive(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        clients[client_count] = guest_open();
        assert_int_equal(send(clients[client_count++]->fd, "\x16", 1, 0), 1);
    }
    guest_turn(1);
}

/* Runs one iteration, and checks that its last handshake is for the client with this index. */
static void expect_next(unsigned index)
{
    struct sockaddr_storage address;
    socklen_t size = sizeof(address);
    char text[ADDRESS_SHOW_MAX];
    guest_turn(1);
    assert_int_equal(getsockname(clients[index]->fd, (struct sockaddr *)&address, &size), 0);
    assert_string_equal(RING_OWNER(owner.http->idle.previous, struct http_connection, link)->peer,
                        address_show((struct sockaddr *)&address, text));
}

TEST(the_newest_socket_goes_first)
{
    arrive(3);
    expect_next(2);
    expect_next(1);
    expect_next(0);
    guest_expect_rest();
}

TEST(overdue_sockets_get_every_fourth_handshake)
{
    handshake_ms = 100;
    arrive(7);
    virtual_clock_skip(LOBBY_OVERDUE_MS);
    expect_next(0);
    expect_next(6);
    expect_next(5);
    expect_next(4);
    expect_next(1);
}

TEST(a_client_that_has_left_gets_no_handshake)
{
    arrive(4);
    guest_close(clients[0]);
    guest_close(clients[3]);
    expect_next(2);
    assert_int_equal(handshakes, 1);
    assert_int_equal(owner.http->lobby.count, 1);
}

TEST(handshakes_get_a_slice_that_grows_on_a_busy_server)
{
    handshake_ms = 1;
    arrive(CLIENTS_MAX);
    guest_turn(1);
    assert_int_equal(handshakes, 10);
    virtual_clock_skip(200);
    guest_turn(1);
    assert_int_equal(handshakes, 10 + 50);
    virtual_clock_skip(2000);
    guest_turn(1);
    assert_int_equal(handshakes, 10 + 50 + 100);
}

TEST(a_client_with_a_certificate_is_served_while_others_wait)
{
    arrive(CLIENTS_MAX);
    struct guest *client = guest_open_tls(papers.client);
    guest_say(client, REQUEST);
    expect(guest_hear(client), 200, "known");
    assert_in_range(handshakes, 1, CLIENTS_MAX / 4);
}

TEST(the_kernel_holds_a_connection_until_its_hello_arrives)
{
    int seconds = 0;
    socklen_t size = sizeof(seconds);
    int listener = owner.http->acceptor.listeners.fds[0];
    assert_int_equal(getsockopt(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, &size), 0);
    assert_int_equal(seconds, 1);
}

TEST(at_the_connection_limit_clients_wait_in_the_backlog)
{
    const uint32_t limit = 8;
    owner.http->options.limits.connections = limit;
    arrive(CLIENTS_MAX);
    for (unsigned i = 0; i < CLIENTS_MAX; i++) {
        assert_in_range(owner.http->lobby.count, 1, limit + 2 * ACCEPTOR_BURST_MAX);
        guest_turn(1);
    }
    assert_int_equal(handshakes, CLIENTS_MAX);
}

TEST(spare_sockets_keep_the_backlog_of_a_full_server_empty)
{
    owner.http->options.limits.connections = 8;
    owner.http->options.limits.spare_sockets = CLIENTS_MAX;
    arrive(CLIENTS_MAX);
    expect_next(CLIENTS_MAX - 1);
}

TEST(a_drain_closes_the_waiting_sockets)
{
    arrive(2);
    http_drain(owner.http);
    guest_hear_end(clients[0]);
    guest_hear_end(clients[1]);
    assert_int_equal(handshakes, 0);
}

TEST(a_stop_closes_the_waiting_sockets)
{
    arrive(1);
    struct pollfd client = {.fd = dup(clients[0]->fd), .events = POLLRDHUP};
    owner_stop();
    owner_start(NULL, papers.node);
    assert_int_equal(poll(&client, 1, 1000), 1);
    assert_int_equal(close(client.fd), 0);
}

TEST(the_statistics_count_the_waiting_sockets)
{
    static struct http_stats stats;
    owner.http->options.stats = &stats;
    arrive(CLIENTS_MAX);
    guest_turn(CLIENTS_MAX / 4);
    assert_in_range(stats.handshakes_waiting, CLIENTS_MAX - handshakes, CLIENTS_MAX - 1);
}

EACH_TEST_WITH(start, owner_teardown)
ALL_TESTS_WITH(create_certificates, free_certificates)
