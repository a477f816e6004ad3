/* test_node_conn.c - Tests which calls reach a node that holds all of the earlier calls. */
#include <sys/socket.h>
#include <unistd.h>

#include "raft_fsm/command/command.h"
#include "rpc/api/upstream/node_conn.h"
#include "rpc/client/os.h"
#include "rpc/wire/message.h"
#include "tests/support/test.h"

#define HELD_COUNT 1100u /* More than a channel carries. */

static uv_loop_t loop;
static struct node_conn conn;
static struct node_call calls[HELD_COUNT + 8];
static size_t call_count;
static int node_fds[2];
static size_t fd_count;

/* Returns a connection to a node that sends its welcome, and nothing else. */
static int open_fd(void *context)
{
    const struct wire_welcome welcome = {.version = WIRE_VERSION,
                                         .node_id = 1,
                                         .cluster_id = 1,
                                         .leader_id = 1,
                                         .payload_max = 4096,
                                         .in_flight_max = 1024,
                                         .idle_ms = 60000};
    struct buffer bytes;
    int fds[2];
    (void)context;
    assert_true(fd_count < 2);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    buffer_init(&bytes, 1024);
    size_t begin = frame_begin(&bytes);
    wire_welcome_encode(&bytes, &welcome);
    frame_end(&bytes, begin, &(struct frame){.type = FRAME_WELCOME});
    assert_int_equal(write(fds[1], bytes.data, bytes.size), bytes.size);
    buffer_release(&bytes);
    node_fds[fd_count++] = fds[1];
    return fds[0];
}

static int start(void **state)
{
    static const struct token anonymous;
    (void)state;
    call_count = fd_count = 0;
    node_conn_init(&conn, &loop, open_fd, NULL, &anonymous);
    return uv_loop_init(&loop);
}

static void on_closed(struct node_conn *closed)
{
    (void)closed;
    for (size_t i = 0; i < fd_count; i++) {
        (void)close(node_fds[i]);
    }
}

static int stop(void **state)
{
    (void)state;
    for (size_t i = 0; i < call_count; i++) {
        node_conn_cancel(&calls[i]);
        call_release(&calls[i].call);
    }
    node_conn_close(&conn, on_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    return uv_loop_close(&loop);
}

static struct buffer *next_command(void)
{
    call_init(&calls[call_count].call, 1024);
    return &calls[call_count].call.command;
}

/* Submits the call of next_command(), and returns true if it is sent to the node. */
static bool submit(void)
{
    struct node_call *upstream = &calls[call_count++];
    upstream->call.deadline_ms = os_now_ms() + 60000;
    assert_true(node_conn_submit(&conn, upstream, false));
    for (int i = 0; i < 10 && upstream->call.state != CALL_SENT; i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    return upstream->call.state == CALL_SENT;
}

static void hold(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        command_encode_release(next_command(), &(struct command_release){{{1}}, 1});
        (void)submit();
    }
}

TEST(renewals_and_metrics_go_around_held_calls)
{
    struct command_extend extend = {.id = {{1}}, .token = 1};
    hold(HELD_COUNT);
    command_encode_heartbeat(next_command(), &(struct command_heartbeat){.session = {{1}}});
    assert_true(submit());
    command_encode_session_open(next_command(), &(struct command_session_open){.session = {{1}}});
    assert_true(submit());
    command_encode_query_node(next_command(), &(struct query_node){.about = NODE_ABOUT_METRICS});
    assert_true(submit());
    command_encode_query_queue_facts(next_command(),
                                     &(struct query_queue_facts){.queue = slice_text("mail")});
    assert_true(submit());
    command_encode_extend(next_command(), &extend);
    assert_true(submit());
    extend.is_visibility = true;
    command_encode_extend(next_command(), &extend); /* A timeout of zero ends the lease. */
    assert_false(submit());
    extend.lease_ms = 1000;
    command_encode_extend(next_command(), &extend);
    assert_true(submit());
}

TEST(a_renewal_opens_no_connection_beside_a_few_calls)
{
    hold(3);
    command_encode_heartbeat(next_command(), &(struct command_heartbeat){.session = {{1}}});
    assert_true(submit());
    assert_int_equal(fd_count, 1);
}

EACH_TEST_WITH(start, stop)
