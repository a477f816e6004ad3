/* test_sandbox_tunnel.c - Tests one connection of the sandbox's proxy, with a simulated clock. */
#include <sys/socket.h>
#include <unistd.h>

#include "client/cli/sandbox/tunnel.h"
#include "tests/support/test.h"

static struct tunnel tunnel;
static struct faults faults;
static struct fault_counts counts;
static int client;
static int node;
static char block[65536];

static int begin(void **state)
{
    int near[2];
    int far[2];
    (void)state;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, near) != 0) return -1;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, far) != 0) return -1;
    client = near[0];
    node = far[0];
    faults = (struct faults){0};
    counts = (struct fault_counts){0};
    tunnel_open(&tunnel, (int[]){near[1], far[1]}, false, &faults, &counts);
    return 0;
}

static int end(void **state)
{
    (void)state;
    tunnel_close(&tunnel);
    return close(client) | close(node);
}

/* Runs one iteration of the proxy, and returns true if the tunnel stays open. */
static bool pump(uint64_t now_ms)
{
    struct pollfd polls[TUNNEL_ENDS];
    (void)tunnel_watch(&tunnel, now_ms, polls);
    (void)poll(polls, TUNNEL_ENDS, 0);
    return tunnel_pump(&tunnel, polls, now_ms);
}

static void put(int fd, const char *text)
{
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

/* Returns the number of bytes that @fd receives at @now_ms. */
static size_t received(int fd, uint64_t now_ms)
{
    (void)pump(now_ms);
    ssize_t size = read(fd, block, sizeof(block));
    return size < 0 ? 0 : (size_t)size;
}

TEST(each_direction_gets_half_of_the_delay_even_after_the_sender_has_closed)
{
    faults.delay_ms = 80;
    put(client, "request");
    (void)shutdown(client, SHUT_WR);
    assert_int_equal(received(node, 1000), 0);
    assert_int_equal(received(node, 1039), 0);
    assert_int_equal(received(node, 1040), 7);
    put(node, "response");
    (void)shutdown(node, SHUT_WR);
    assert_int_equal(received(client, 1040), 0);
    assert_true(pump(1079));
    assert_int_equal(received(client, 1079), 0);
    assert_int_equal(received(client, 1080), 8);
    assert_false(pump(1080));
    assert_int_equal(counts.delayed, 1);
}

TEST(a_slow_receiver_holds_back_the_sender_and_loses_nothing)
{
    size_t pending = 0;
    for (int i = 0; i < 200; i++) {
        ssize_t size = write(client, block, sizeof(block));
        if (size > 0) pending += (size_t)size;
        assert_true(pump(1));
    }
    assert_in_range(tunnel.ends[TUNNEL_NODE].output.memory, DELAY_QUEUE_FULL_BYTES,
                    DELAY_QUEUE_FULL_BYTES + 2 * sizeof(block));
    for (int i = 0; i < 200; i++) {
        pending -= received(node, 1);
    }
    assert_int_equal(pending, 0);
}

TEST(mute_passes_a_continue_and_hides_the_response_and_the_close_until_it_ends)
{
    faults.mute = true;
    put(node, "HTTP/1.1 100 Continue\r\n\r\n");
    assert_int_equal(received(client, 1), 25);
    put(node, "HTTP/1.1 201 Created\r\n\r\n");
    assert_int_equal(received(client, 1), 0);
    put(node, "{}");
    (void)shutdown(node, SHUT_WR);
    assert_int_equal(received(client, 1), 0);
    assert_true(pump(1));
    assert_int_equal(counts.lost, 1);
    faults.mute = false;
    assert_false(pump(1));
}

TEST(a_split_frame_is_reassembled_and_another_protocol_is_passed_on)
{
    struct buffer frame;
    buffer_init(&frame, FRAME_HEADER_BYTES);
    frame_encode(&frame, &(struct frame){.type = FRAME_PING});
    tunnel.is_framed = true;
    for (size_t i = 0; i < frame.size; i++) {
        assert_int_equal(received(node, 1), 0);
        assert_int_equal(write(client, frame.data + i, 1), 1);
    }
    buffer_release(&frame);
    assert_int_equal(received(node, 1), FRAME_HEADER_BYTES);
    put(client, "GET /v1/queues HTTP/1.1\r\n");
    assert_int_equal(received(node, 1), 25);
}

EACH_TEST_WITH(begin, end)
