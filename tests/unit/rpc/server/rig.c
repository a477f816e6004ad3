#include "tests/unit/rpc/server/rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "tests/support/use_virtual_clock.h"

struct rig rig;

uint64_t rig_now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* ---- Nodes ---- */

static void on_note(void *context, int level, const char *text)
{
    struct rig_node *node = context;
    (void)level;
    (void)snprintf(node->note, sizeof(node->note), "%s", text);
}

int rig_setup(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof(rig));
    assert_int_equal(uv_loop_init(&rig.loop), 0);
    for (size_t i = 0; i < 2; i++) {
        struct rig_node *node = &rig.nodes[i];
        fake_service_init(&node->fake, i + 1);
        server_options_init(&node->options);
        node->options.loop = &rig.loop;
        node->options.service = &node->fake.service;
        node->options.listen = "127.0.0.1:0";
        node->options.context = node;
        node->options.on_note = on_note;
    }
    return 0;
}

int rig_setup_one(void **state)
{
    (void)rig_setup(state);
    rig_start(0);
    return 0;
}

void rig_start(size_t index)
{
    struct rig_node *node = &rig.nodes[index];
    struct error err;
    enum kth_status status = server_start(&node->options, &node->server, &err);
    if (status != KTH_OK) fail_msg("%s", err.text);
    node->alive = true;
    node->stopped = false;
    (void)snprintf(node->fake.leader_address, sizeof(node->fake.leader_address), "127.0.0.1:%u",
                   server_port(node->server));
}

static void on_stopped(void *context)
{
    ((struct rig_node *)context)->stopped = true;
}

/* Keeps the port of a stopped node from being assigned to another test program, which would get the
 * requests that the other node still forwards. The port refuses connections, and the node can
 * restart on it. */
static void reserve_port(size_t index, uint16_t port)
{
    static int reserved[2] = {-1, -1};
    const int on = 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (reserved[index] >= 0) (void)close(reserved[index]);
    reserved[index] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(reserved[index], SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    (void)bind(reserved[index], (struct sockaddr *)&address, sizeof(address));
}

void rig_stop(size_t index)
{
    struct rig_node *node = &rig.nodes[index];
    if (!node->alive) return;
    uint16_t port = server_port(node->server);
    server_stop(node->server, on_stopped, node);
    reserve_port(index, port);
    RIG_WAIT(node->stopped);
    node->alive = false;
    assert_int_equal(node->fake.pending_count, 0);
}

int rig_teardown(void **state)
{
    (void)state;
    while (rig.clients != NULL) {
        struct client *client = rig.clients;
        rig.clients = client->next;
        client_close(client);
        free(client);
    }
    for (size_t i = 0; i < 2; i++) {
        rig_stop(i);
        fake_service_release(&rig.nodes[i].fake);
    }
    assert_int_equal(uv_run(&rig.loop, UV_RUN_NOWAIT), 0);
    assert_int_equal(uv_loop_close(&rig.loop), 0);
    return 0;
}

static void turn(int wait_ms)
{
    for (size_t i = 0; i < 2; i++) {
        if (rig.nodes[i].echo) fake_service_echo(&rig.nodes[i].fake);
    }
    /* What the loop waits for is not always a descriptor, so that it is asked again soon. */
    struct pollfd loop = {.fd = uv_backend_fd(&rig.loop), .events = POLLIN};
    if (uv_backend_timeout(&rig.loop) != 0) (void)poll(&loop, 1, wait_ms);
    (void)uv_run(&rig.loop, UV_RUN_NOWAIT);
}

void rig_turn(void)
{
    turn(10);
}

void rig_turns(unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        turn(1);
}

/* ---- Clients ---- */

struct client *client_open(size_t node, int receive_bytes)
{
    struct sockaddr_in to = {.sin_family = AF_INET};
    to.sin_port = htons(server_port(rig.nodes[node].server));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    struct client *client = calloc(1, sizeof(*client));
    assert_non_null(client);
    client->next = rig.clients;
    rig.clients = client;
    client->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(client->fd >= 0);
    const int on = 1;
    assert_int_equal(setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    if (receive_bytes > 0) {
        assert_int_equal(
            setsockopt(client->fd, SOL_SOCKET, SO_RCVBUF, &receive_bytes, sizeof(receive_bytes)),
            0);
    }
    assert_int_equal(connect(client->fd, (struct sockaddr *)&to, sizeof(to)), 0);
    buffer_init(&client->in, 64u * 1024 * 1024);
    return client;
}

struct client *client_hello(size_t node, const char *token)
{
    struct wire_hello hello = {.version_min = 1,
                               .version_max = 1,
                               .client = slice_text("a test"),
                               .token = slice_text(token)};
    struct buffer payload;
    struct frame frame = {.type = FRAME_HELLO};
    struct client *client = client_open(node, 0);
    buffer_init(&payload, 1024);
    wire_hello_encode(&payload, &hello);
    frame.payload = buffer_slice(&payload);
    client_send(client, &frame);
    buffer_release(&payload);
    return client;
}

struct client *client_greet_as(size_t node, const char *token)
{
    struct frame frame;
    struct client *client = client_hello(node, token);
    assert_true(client_next(client, &frame));
    assert_int_equal(frame.type, FRAME_WELCOME);
    return client;
}

struct client *client_greet(size_t node)
{
    return client_greet_as(node, "");
}

void client_close(struct client *client)
{
    if (client->fd >= 0) (void)close(client->fd);
    client->fd = -1;
    buffer_release(&client->in);
}

void client_send_bytes(struct client *client, struct slice bytes)
{
    uint64_t end_ms = rig_now_ms() + RIG_WAIT_MS;
    size_t done = 0;
    while (done < bytes.size) {
        ssize_t sent =
            send(client->fd, bytes.data + done, bytes.size - done, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent > 0) {
            done += (size_t)sent;
            continue;
        }
        if (sent < 0 && errno != EAGAIN) return; /* the server has closed: the test will see */
        assert_true(rig_now_ms() < end_ms);
        rig_turn();
    }
}

void client_send(struct client *client, const struct frame *frame)
{
    struct buffer bytes;
    buffer_init(&bytes, 16u * 1024 * 1024);
    frame_encode(&bytes, frame);
    assert_false(bytes.failed);
    client_send_bytes(client, buffer_slice(&bytes));
    buffer_release(&bytes);
}

/* False: the other side has ended. */
static bool receive_some(struct client *client)
{
    static uint8_t bytes[64 * 1024];
    ssize_t size = recv(client->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (size > 0) {
        buffer_put(&client->in, bytes, (size_t)size);
        assert_false(client->in.failed);
        return true;
    }
    if (size == 0 || errno != EAGAIN) return false;
    rig_turn();
    return true;
}

bool client_next(struct client *client, struct frame *frame_out)
{
    uint64_t end_ms = rig_now_ms() + RIG_WAIT_MS;
    if (client->used > 0) {
        memmove(client->in.data, client->in.data + client->used, client->in.size - client->used);
        client->in.size -= client->used;
        client->used = 0;
    }
    for (;;) {
        struct slice bytes = buffer_slice(&client->in);
        size_t size = frame_peek_size(bytes, FRAME_RESULT_BYTES_MAX);
        assert_true(size != SIZE_MAX);
        if (size > 0 && bytes.size >= size) {
            assert_int_equal(frame_decode(slice_of(bytes.data, size), frame_out), KTH_OK);
            client->used = size;
            return true;
        }
        if (rig_now_ms() > end_ms) fail_msg("waited for a frame");
        if (!receive_some(client)) return false;
    }
}

bool client_ended(struct client *client)
{
    struct frame frame;
    while (client_next(client, &frame))
        continue;
    return true;
}

void client_heartbeat(struct client *client, uint64_t id, uint32_t deadline_ms)
{
    struct frame frame = {.type = FRAME_REQUEST,
                          .request_id = id,
                          .deadline_ms = deadline_ms,
                          .payload = command_heartbeat_bytes(id)};
    client_send(client, &frame);
}

void client_heartbeats(struct client *client, uint64_t first, uint64_t last)
{
    for (uint64_t id = first; id <= last; id++)
        client_heartbeat(client, id, 0);
}

void client_request(struct client *client, uint64_t id, uint16_t flags, struct slice command)
{
    struct frame frame = {
        .type = FRAME_REQUEST, .request_id = id, .flags = flags, .payload = command};
    client_send(client, &frame);
}

void expect_result(struct client *client, uint64_t id)
{
    struct frame frame;
    struct result_header header;
    assert_true(client_next(client, &frame));
    assert_int_equal(frame.type, FRAME_RESULT);
    assert_int_equal(frame.request_id, id);
    assert_int_equal(result_decode(frame.payload, &header), KTH_OK);
}

void expect_results(struct client *client, uint64_t first, uint64_t last)
{
    for (uint64_t id = first; id <= last; id++)
        expect_result(client, id);
}

void expect_served(struct fake_service *fake, struct client *client, uint64_t id)
{
    RIG_WAIT(fake->pending_count == 1);
    fake_service_echo(fake);
    expect_result(client, id);
}

void expect_error(struct client *client, uint16_t type, uint64_t id, enum kth_status status,
                  const char *text_part)
{
    struct frame frame;
    struct wire_error error;
    assert_true(client_next(client, &frame));
    assert_int_equal(frame.type, type);
    assert_int_equal(frame.request_id, id);
    assert_int_equal(wire_error_decode(frame.payload, &error), KTH_OK);
    if (error.status != status ||
        memmem(error.text.data, error.text.size, text_part, strlen(text_part)) == NULL) {
        fail_msg("%s: %.*s", kth_status_name(error.status), (int)error.text.size,
                 (const char *)error.text.data);
    }
}

/* ---- Commands ---- */

static struct slice keep(const struct buffer *bytes)
{
    static uint8_t kept[1024];
    assert_true(!bytes->failed && bytes->size <= sizeof(kept));
    memcpy(kept, bytes->data, bytes->size);
    return slice_of(kept, bytes->size);
}

struct slice command_heartbeat_bytes(uint64_t number)
{
    struct command_heartbeat heartbeat = {.session = {{1}}};
    struct buffer bytes;
    put_u64(heartbeat.session.bytes + 8, number);
    buffer_init(&bytes, 1024);
    command_encode_heartbeat(&bytes, &heartbeat);
    struct slice kept = keep(&bytes);
    buffer_release(&bytes);
    return kept;
}

struct slice command_claim_bytes(uint32_t wait_ms)
{
    struct command_claim claim = {.session = {{1}},
                                  .claim_no = 1,
                                  .count_max = 1,
                                  .wait_ms = wait_ms,
                                  .queue_count = 1,
                                  .queues = {slice_text("default")}};
    struct buffer bytes;
    buffer_init(&bytes, 1024);
    command_encode_claim(&bytes, &claim);
    struct slice kept = keep(&bytes);
    buffer_release(&bytes);
    return kept;
}

static struct slice plain(uint16_t type)
{
    struct buffer bytes;
    buffer_init(&bytes, 1024);
    command_encode_query_plain(&bytes, type);
    struct slice kept = keep(&bytes);
    buffer_release(&bytes);
    return kept;
}

struct slice command_stats_bytes(void)
{
    return plain(QUERY_STATS);
}

struct slice command_cluster_bytes(void)
{
    return plain(QUERY_CLUSTER);
}
