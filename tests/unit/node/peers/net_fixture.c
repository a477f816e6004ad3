#include "tests/unit/node/peers/net_fixture.h"

#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

#define HELLO_MS 300u

/* ---- What a node answers to its peers ---- */

static void hello_fill(void *context, struct peer_hello *hello)
{
    struct node *node = context;
    hello->cluster_id = node->cluster_id;
    hello->membership = PEER_MEMBER_FULL;
    hello->wall_ms = node->wall_ms;
    hello->client_address =
        slice_text(node->client_address != NULL ? node->client_address : "127.0.0.1:7500");
}

static bool hello_check(void *context, const struct peer_hello *hello, struct error *why)
{
    struct node *node = context;
    assert_false(node->stopped);
    assert_true(hello->from >= 1 && hello->from <= NODES_MAX);
    node->hello_count++;
    if (hello->cluster_id != node->cluster_id) {
        (void)error_set(why, KTH_ERR_REFUSED, "node is of cluster %llx",
                        (unsigned long long)hello->cluster_id);
        return false;
    }
    node->seen_wall_ms[hello->from] = hello->wall_ms;
    return true;
}

static void on_stopped(void *context)
{
    struct node *node = context;
    assert_false(node->stopped);
    node->stopped = true;
    node->peers = NULL;
}

static bool on_frame(void *context, uint64_t from, enum net_channel channel, const uint8_t *frame,
                     size_t size)
{
    struct node *node = context;
    struct peer_message message;
    struct error err;
    assert_false(node->stopped);
    if (node->refuse_frames) return false;
    if (peer_decode(frame, size, from, &message, &err) != KTH_OK) return false;
    node->frame_count[from][channel]++;
    node->frame_bytes[from][channel] += size;
    if (message.type == PEER_FRAME_SNAPSHOT_CHUNK) {
        assert_true(message.chunk.offset >= node->next_offset[from][channel]);
        node->next_offset[from][channel] = message.chunk.offset + 1;
    }
    peer_message_release(&message, true);
    if (node->stop_on_frame) {
        node->stop_on_frame = false;
        peers_stop(node->peers, on_stopped, node);
    }
    return true;
}

static void on_frame_part(void *context, uint64_t from, enum net_channel channel)
{
    struct node *node = context;
    assert_false(node->stopped);
    node->part_count[from][channel]++;
}

static void on_gone(void *context, uint64_t id)
{
    struct node *node = context;
    assert_false(node->up[id][NET_CHANNEL_RAFT]);
    node->gone_count++;
}

static void on_connection(void *context, uint64_t id, enum net_channel channel, bool up)
{
    struct node *node = context;
    assert_false(node->stopped);
    assert_int_not_equal(node->up[id][channel], up); /* they take turns */
    node->up[id][channel] = up;
    if (up) {
        node->up_count++;
        node->next_offset[id][channel] = 0;
    } else {
        node->down_count++;
    }
}

static void on_note(void *context, int level, const char *text)
{
    struct node *node = context;
    assert_false(node->stopped);
    node->note_count[level]++;
    if (level >= 3) return;
    size_t used = strlen(node->notes);
    (void)snprintf(node->notes + used, sizeof(node->notes) - used, "%d %s\n", level, text);
}

/* ---- Nodes ---- */

struct node *node_of(struct fixture *fixture, uint64_t id)
{
    return &fixture->nodes[id - 1];
}

static void on_pulse(uv_timer_t *timer)
{
    (void)timer;
}

static struct sockaddr_in loopback(uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return to;
}

static int bind_loopback(uint16_t port, uint16_t *port_out)
{
    struct sockaddr_in to = loopback(port);
    socklen_t size = sizeof(to);
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&to, &size), 0);
    if (port_out != NULL) *port_out = ntohs(to.sin_port);
    return fd;
}

int fixture_set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    assert_non_null(fixture);
    (void)signal(SIGPIPE, SIG_IGN);
    assert_int_equal(uv_loop_init(&fixture->loop), 0);
    assert_int_equal(uv_timer_init(&fixture->loop, &fixture->pulse), 0);
    assert_int_equal(uv_timer_start(&fixture->pulse, on_pulse, 10, 10), 0);
    for (uint64_t id = 1; id <= NODES_MAX; id++) {
        struct node *node = node_of(fixture, id);
        node->fixture = fixture;
        node->id = id;
        node->cluster_id = CLUSTER_ID;
        node->wall_ms = 1000 * id;
        node->options.hello_ms = HELLO_MS;
        node->port_fd = bind_loopback(0, &node->port);
    }
    *state = fixture;
    return 0;
}

int fixture_tear_down(void **state)
{
    struct fixture *fixture = *state;
    for (uint64_t id = 1; id <= NODES_MAX; id++) {
        if (node_of(fixture, id)->peers != NULL) node_stop(fixture, id);
        assert_int_equal(close(node_of(fixture, id)->port_fd), 0);
    }
    uv_close((uv_handle_t *)&fixture->pulse, NULL);
    assert_int_equal(uv_run(&fixture->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&fixture->loop), 0);
    free(fixture);
    return 0;
}

void node_start(struct fixture *fixture, uint64_t id, unsigned others)
{
    struct node *node = node_of(fixture, id);
    struct error err = {.status = KTH_OK};
    char listen_on[32];
    node->member_count = 0;
    for (uint64_t other = 1; other <= NODES_MAX; other++) {
        if ((others & (1u << other)) == 0) continue;
        char *address = node->address[node->member_count];
        (void)snprintf(address, sizeof(node->address[0]), "127.0.0.1:%u",
                       node_of(fixture, other)->port);
        node->members[node->member_count++] =
            (struct peers_member){.id = other, .address = address};
    }
    (void)snprintf(listen_on, sizeof(listen_on), "127.0.0.1:%u", node->port);
    node->stopped = false;
    memset(node->up, 0, sizeof(node->up));
    node->options.loop = &fixture->loop;
    node->options.self_id = id;
    node->options.listen = listen_on;
    node->options.members = node->members;
    node->options.member_count = node->member_count;
    node->options.context = node;
    node->options.hello_fill = hello_fill;
    node->options.hello_check = hello_check;
    node->options.on_frame = on_frame;
    node->options.on_frame_part = on_frame_part;
    node->options.on_connection = on_connection;
    node->options.on_gone = on_gone;
    node->options.on_note = on_note;
    if (peers_start(&node->options, &node->peers, &err) != KTH_OK) fail_msg("%s", err.text);
    assert_int_equal(peers_port(node->peers), node->port);
}

void node_stop(struct fixture *fixture, uint64_t id)
{
    struct node *node = node_of(fixture, id);
    if (!node->stopped && node->peers != NULL) peers_stop(node->peers, on_stopped, node);
    RUN_UNTIL(fixture, node->stopped);
}

bool all_up(const struct node *node, uint64_t other)
{
    return node->up[other][NET_CHANNEL_RAFT] && node->up[other][NET_CHANNEL_BULK];
}

bool both_up(struct fixture *fixture)
{
    return all_up(node_of(fixture, 1), 2) && all_up(node_of(fixture, 2), 1);
}

void start_two(struct fixture *fixture)
{
    node_start(fixture, 1, NODE(2));
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
}

bool node_send(struct node *node, uint64_t to, enum net_channel channel, uint64_t offset,
               size_t size)
{
    struct peer_snapshot_chunk chunk = {.transfer = 1, .offset = offset};
    struct net *net = peers_net(node->peers);
    size_t frame_size = 0;
    uint8_t *bytes = malloc(size);
    assert_non_null(bytes);
    memset(bytes, (int)offset, size);
    chunk.bytes = slice_of(bytes, size);
    uint8_t *frame = peer_encode_snapshot_chunk(&chunk, &frame_size);
    free(bytes);
    assert_non_null(frame);
    return net->ops->send(net, to, channel, frame, frame_size);
}

uint64_t deadline_of(struct fixture *fixture)
{
    uv_update_time(&fixture->loop);
    return uv_now(&fixture->loop) + WAIT_MS;
}

bool turn(struct fixture *fixture, uint64_t deadline_ms)
{
    (void)uv_run(&fixture->loop, UV_RUN_ONCE);
    return uv_now(&fixture->loop) < deadline_ms;
}

void run_for(struct fixture *fixture, uint64_t ms)
{
    uv_update_time(&fixture->loop);
    uint64_t until_ms = uv_now(&fixture->loop) + ms;
    while (turn(fixture, until_ms))
        continue;
}

/* ---- Strangers ---- */

int stranger_connect(uint16_t port)
{
    struct sockaddr_in to = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_true(fd >= 0);
    int code = connect(fd, (struct sockaddr *)&to, sizeof(to));
    assert_true(code == 0 || errno == EINPROGRESS);
    return fd;
}

int stranger_listen(uint16_t port, uint16_t *port_out)
{
    int fd = bind_loopback(port, port_out);
    assert_int_equal(listen(fd, 16), 0);
    return fd;
}

void stranger_send(int fd, const void *bytes, size_t size)
{
    ssize_t sent = send(fd, bytes, size, MSG_NOSIGNAL);
    assert_int_equal(sent, size);
}

bool stranger_is_closed(int fd, size_t *bytes_read)
{
    uint8_t bytes[4096];
    ssize_t size = 0;
    do {
        size = recv(fd, bytes, sizeof(bytes), 0);
        if (size > 0 && bytes_read != NULL) *bytes_read += (size_t)size;
    } while (size > 0);
    return size == 0 || errno != EAGAIN;
}

size_t stranger_end(struct fixture *fixture, int fd)
{
    size_t bytes = 0;
    RUN_UNTIL(fixture, stranger_is_closed(fd, &bytes));
    assert_int_equal(close(fd), 0);
    return bytes;
}

void stranger_hello(int fd, const struct peer_hello *hello)
{
    size_t size = 0;
    uint8_t *frame = peer_encode_hello(hello, &size);
    assert_non_null(frame);
    stranger_send(fd, frame, size);
    free(frame);
}
