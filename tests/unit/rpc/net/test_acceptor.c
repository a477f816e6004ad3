/* test_acceptor.c - Tests that connections are accepted a few at a time, and rejected when no
 * descriptor is left. */
#include <sys/resource.h>
#include <unistd.h>

#include "rpc/net/acceptor.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

#define CLIENTS (ACCEPTOR_BURST_MAX + 4u)

struct fixture {
    uv_loop_t loop;
    struct acceptor acceptor;
    uint32_t count;
    bool closes;
    bool closed;
};

static void on_closed(void *context)
{
    ((struct fixture *)context)->closed = true;
}

static void on_connection(void *context, int fd)
{
    struct fixture *fixture = context;
    fixture->count++;
    assert_int_equal(close(fd), 0);
    if (fixture->closes) acceptor_close(&fixture->acceptor, on_closed);
}

static void set_up(struct fixture *fixture)
{
    struct address_list addresses;
    struct listeners listeners;
    struct error err;
    *fixture = (struct fixture){.count = 0};
    assert_int_equal(uv_loop_init(&fixture->loop), 0);
    assert_int_equal(address_resolve("127.0.0.1:0", &addresses, &err), KTH_OK);
    assert_int_equal(listeners_open(&addresses, &listeners, &err), KTH_OK);
    acceptor_open(&fixture->acceptor, &fixture->loop, &listeners, on_connection, fixture);
}

static void tear_down(struct fixture *fixture)
{
    acceptor_close(&fixture->acceptor, on_closed);
    assert_int_equal(uv_run(&fixture->loop, UV_RUN_DEFAULT), 0);
    assert_true(fixture->closed);
    assert_int_equal(uv_loop_close(&fixture->loop), 0);
}

static int client_open(const struct fixture *fixture)
{
    struct sockaddr_in to;
    struct timeval patience = {.tv_sec = hang_ms() / 1000};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", fixture->acceptor.listeners.port, &to), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    return fd;
}

TEST(a_crowd_is_taken_in_several_turns_of_the_loop)
{
    struct fixture fixture;
    int fds[CLIENTS];
    set_up(&fixture);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        fds[i] = client_open(&fixture);
    }
    while (fixture.count == 0) {
        (void)uv_run(&fixture.loop, UV_RUN_ONCE);
    }
    assert_in_range(fixture.count, 1, ACCEPTOR_BURST_MAX);
    while (fixture.count < CLIENTS) {
        (void)uv_run(&fixture.loop, UV_RUN_ONCE);
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
    tear_down(&fixture);
}

TEST(nothing_comes_after_the_close)
{
    struct fixture fixture;
    set_up(&fixture);
    fixture.closes = true;
    int one = client_open(&fixture);
    int other = client_open(&fixture);
    assert_int_equal(uv_run(&fixture.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(fixture.count, 1);
    assert_int_equal(close(one), 0);
    assert_int_equal(close(other), 0);
    tear_down(&fixture);
}

TEST(without_a_descriptor_a_client_is_turned_away_at_once)
{
    struct fixture fixture;
    struct rlimit limit;
    char byte;
    set_up(&fixture);
    int client = client_open(&fixture);
    (void)uv_run(&fixture.loop, UV_RUN_NOWAIT); /* the loop has its own descriptors by now */
    while (fixture.count == 0) {
        (void)uv_run(&fixture.loop, UV_RUN_ONCE);
    }
    assert_int_equal(close(client), 0);
    client = client_open(&fixture);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    struct rlimit none = {.rlim_cur = (rlim_t)client + 1, .rlim_max = limit.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    for (uint32_t i = 0; i < 3; i++) {
        (void)uv_run(&fixture.loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(fixture.count, 1);
    assert_int_equal(read(client, &byte, 1), 0);
    assert_int_equal(close(client), 0);
    client = client_open(&fixture);
    while (fixture.count == 1) {
        (void)uv_run(&fixture.loop, UV_RUN_ONCE); /* and the next one gets in */
    }
    assert_int_equal(close(client), 0);
    tear_down(&fixture);
}
