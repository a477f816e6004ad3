#include "tests/support/fake_server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

struct fake_connection {
    int fd; /* -1: free */
    uint32_t number;
    bool welcomed;
    bool frozen;
    struct buffer in;
};

[[noreturn]] static void die(const char *what)
{
    perror(what);
    abort();
}

/* ---- Sockets ---- */

static int bind_loopback(uint16_t *port_out)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof(address);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) != 0) {
        die("fake server");
    }
    *port_out = ntohs(address.sin_port);
    return fd;
}

uint16_t fake_dead_port(void)
{
    uint16_t port = 0;
    (void)bind_loopback(&port); /* stays open, so that no other process gets the port */
    return port;
}

/* Blocking; a client that has gone is none of our business. */
static void send_all(int fd, struct slice bytes)
{
    while (bytes.size > 0) {
        ssize_t sent = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent <= 0) return;
        bytes = slice_of(bytes.data + sent, bytes.size - (size_t)sent);
    }
}

static void send_frame(int fd, const struct frame *frame)
{
    struct buffer out;
    buffer_init(&out, FRAME_HEADER_BYTES + FRAME_RESULT_BYTES_MAX);
    frame_encode(&out, frame);
    if (!out.failed) send_all(fd, buffer_slice(&out));
    buffer_release(&out);
}

static void send_error(int fd, uint16_t type, uint64_t request_id, const struct wire_error *error)
{
    struct buffer payload;
    buffer_init(&payload, FRAME_ERROR_BYTES_MAX);
    wire_error_encode(&payload, error);
    struct frame frame = {
        .request_id = request_id, .type = type, .payload = buffer_slice(&payload)};
    send_frame(fd, &frame);
    buffer_release(&payload);
}

/* Reads what is there first, so that what was sent is not thrown away by a reset. */
static void hang_up(struct fake_connection *connection)
{
    char bytes[4096];
    (void)shutdown(connection->fd, SHUT_WR);
    while (recv(connection->fd, bytes, sizeof(bytes), MSG_DONTWAIT) > 0) {
    }
    (void)close(connection->fd);
    connection->fd = -1;
    buffer_release(&connection->in);
}

/* ---- Frames ---- */

static void welcome(struct fake_server *server, struct fake_connection *connection)
{
    struct buffer payload;
    struct wire_welcome words = {
        .version = server->version == 0 ? WIRE_VERSION : server->version,
        .node_id = server->node_id,
        .cluster_id = server->cluster_id,
        .leader_id = server->leader_id,
        .leader_address = slice_text(server->leader_address == NULL ? "" : server->leader_address),
        .nodes = slice_text(server->members == NULL ? "" : server->members),
        .payload_max = FRAME_REQUEST_BYTES_MAX,
        .in_flight_max = server->in_flight_max,
        .idle_ms = 60000,
    };
    if (server->silent_hello) return;
    if (server->hello_ms > 0) (void)poll(NULL, 0, (int)server->hello_ms);
    if (server->welcome_raw != NULL) {
        send_all(connection->fd, buffer_slice(server->welcome_raw));
        hang_up(connection);
        return;
    }
    if (server->refusal != NULL) {
        send_error(connection->fd, FRAME_ERROR, 0, server->refusal);
        hang_up(connection);
        return;
    }
    buffer_init(&payload, FRAME_HELLO_BYTES_MAX);
    wire_welcome_encode(&payload, &words);
    struct frame frame = {.type = FRAME_WELCOME, .payload = buffer_slice(&payload)};
    send_frame(connection->fd, &frame);
    buffer_release(&payload);
    connection->welcomed = true;
}

static const struct fake_request *keep(struct fake_server *server, uint32_t connection,
                                       const struct frame *frame)
{
    if (server->request_count == FAKE_REQUESTS_MAX) die("fake server: too many requests");
    struct fake_request *request = &server->requests[server->request_count];
    *request = (struct fake_request){
        .request_id = frame->request_id,
        .connection = connection,
        .type = command_type_peek(frame->payload),
        .flags = frame->flags,
        .deadline_ms = frame->deadline_ms,
        .bytes = malloc(frame->payload.size + 1),
        .size = frame->payload.size,
    };
    if (request->bytes == NULL) die("fake server");
    memcpy(request->bytes, frame->payload.data, frame->payload.size);
    server->request_count++;
    return request;
}

static void act(struct fake_connection *connection, const struct fake_request *request,
                const struct fake_reply *reply)
{
    struct frame answer = {.request_id = request->request_id,
                           .type = FRAME_RESULT,
                           .payload = buffer_slice(&reply->result)};
    switch (reply->action) {
    case FAKE_ANSWER: send_frame(connection->fd, &answer); break;
    case FAKE_ANSWER_CLOSE:
        send_frame(connection->fd, &answer);
        hang_up(connection);
        break;
    case FAKE_ERROR:
        send_error(connection->fd, FRAME_ERROR, request->request_id, &reply->error);
        break;
    case FAKE_GOODBYE:
        send_error(connection->fd, FRAME_GOODBYE, 0, &reply->error);
        if (reply->result.size > 0) send_frame(connection->fd, &answer);
        break;
    case FAKE_SILENCE: break;
    case FAKE_CLOSE: hang_up(connection); break;
    case FAKE_RAW: send_all(connection->fd, buffer_slice(&reply->result)); break;
    case FAKE_STOP_READING: connection->frozen = true; break;
    }
}

static void on_request(struct fake_server *server, struct fake_connection *connection,
                       const struct frame *frame)
{
    struct fake_reply reply = {.action = FAKE_SILENCE};
    buffer_init(&reply.result, FRAME_RESULT_BYTES_MAX);
    (void)pthread_mutex_lock(&server->lock);
    uint32_t number = server->request_count;
    const struct fake_request *request = keep(server, connection->number, frame);
    (void)pthread_mutex_unlock(&server->lock);
    server->script(server, request, number, &reply);
    act(connection, request, &reply);
    buffer_release(&reply.result);
}

static void on_frame(struct fake_server *server, struct fake_connection *connection,
                     const struct frame *frame)
{
    if (frame->type == FRAME_HELLO) {
        struct wire_hello hello = {0};
        if (wire_hello_decode(frame->payload, &hello) != KTH_OK) die("fake server: no hello");
        (void)snprintf(server->token, sizeof server->token, "%.*s", (int)hello.token.size,
                       (const char *)hello.token.data);
        welcome(server, connection);
    } else if (frame->type == FRAME_REQUEST && connection->welcomed) {
        on_request(server, connection, frame);
    } else if (frame->type == FRAME_CANCEL) {
        server->cancel_count++;
    } else if (frame->type == FRAME_PING && !connection->welcomed) {
        struct frame pong = *frame;
        pong.type = FRAME_PONG;
        if (server->welcome_raw != NULL) {
            welcome(server, connection);
        } else {
            send_frame(connection->fd, &pong);
        }
    } else if (frame->type == FRAME_PING) {
        struct frame pong = *frame;
        pong.type = FRAME_PONG;
        server->ping_count++;
        if (server->answer_pings) send_frame(connection->fd, &pong);
    }
}

static void on_bytes(struct fake_server *server, struct fake_connection *connection)
{
    uint8_t bytes[8192];
    ssize_t got = recv(connection->fd, bytes, sizeof(bytes), 0);
    if (got <= 0) {
        hang_up(connection);
        return;
    }
    buffer_put(&connection->in, bytes, (size_t)got);
    while (connection->fd >= 0 && !connection->frozen && connection->in.size > 0) {
        struct frame frame;
        struct buffer *in = &connection->in;
        size_t size = frame_peek_size(buffer_slice(in), FRAME_REQUEST_BYTES_MAX);
        if (size == 0 || size > in->size) break;
        if (frame_decode(slice_of(in->data, size), &frame) != KTH_OK) {
            hang_up(connection);
            break;
        }
        on_frame(server, connection, &frame);
        if (connection->fd < 0) break;
        memmove(in->data, in->data + size, in->size - size);
        in->size -= size;
    }
}

/* ---- The thread ---- */

static void accept_one(struct fake_server *server)
{
    int fd = accept4(server->listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0) return;
    /* Nagle's algorithm would hold answers back for a time that the virtual clock cannot see. */
    const int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    for (uint32_t i = 0; i < FAKE_CONNECTIONS_MAX; i++) {
        struct fake_connection *connection = &server->connections[i];
        if (connection->fd >= 0) continue;
        *connection = (struct fake_connection){.fd = fd, .number = server->connection_count++};
        buffer_init(&connection->in, FRAME_REQUEST_BYTES_MAX + 2 * 65536);
        return;
    }
    (void)close(fd);
}

static void drop_connections(struct fake_server *server)
{
    for (uint32_t i = 0; i < FAKE_CONNECTIONS_MAX; i++) {
        if (server->connections[i].fd >= 0) hang_up(&server->connections[i]);
    }
}

static void *serve(void *argument)
{
    struct fake_server *server = argument;
    for (;;) {
        struct pollfd fds[FAKE_CONNECTIONS_MAX + 2] = {
            {.fd = server->wake[0], .events = POLLIN},
            {.fd = server->listener, .events = POLLIN},
        };
        for (uint32_t i = 0; i < FAKE_CONNECTIONS_MAX; i++) {
            bool reads = !server->connections[i].frozen;
            fds[i + 2] =
                (struct pollfd){.fd = reads ? server->connections[i].fd : -1, .events = POLLIN};
        }
        (void)poll(fds, FAKE_CONNECTIONS_MAX + 2, -1);
        if (fds[0].revents != 0) {
            char order = 0;
            if (read(server->wake[0], &order, 1) == 1 && order == 's') break;
            drop_connections(server);
            (void)!write(server->wake[0], "d", 1); /* done */
            continue;
        }
        if (fds[1].revents != 0) accept_one(server);
        for (uint32_t i = 0; i < FAKE_CONNECTIONS_MAX; i++) {
            if (fds[i + 2].fd >= 0 && fds[i + 2].revents != 0) {
                on_bytes(server, &server->connections[i]);
            }
        }
    }
    drop_connections(server);
    return NULL;
}

struct fake_server *fake_server_start(fake_script *script, void *context)
{
    struct fake_server *server = calloc(1, sizeof(*server));
    if (server == NULL) die("fake server");
    server->script = script;
    server->context = context;
    server->node_id = 1;
    server->cluster_id = 7;
    server->leader_id = 1;
    server->in_flight_max = 1024;
    server->answer_pings = true;
    server->connections = calloc(FAKE_CONNECTIONS_MAX, sizeof(*server->connections));
    if (server->connections == NULL) die("fake server");
    for (uint32_t i = 0; i < FAKE_CONNECTIONS_MAX; i++) {
        server->connections[i].fd = -1;
    }
    server->listener = bind_loopback(&server->port);
    if (listen(server->listener, 64) != 0) die("fake server");
    (void)snprintf(server->address, sizeof(server->address), "127.0.0.1:%u", server->port);
    (void)pthread_mutex_init(&server->lock, NULL);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, server->wake) != 0 ||
        pthread_create(&server->thread, NULL, serve, server) != 0) {
        die("fake server");
    }
    return server;
}

void fake_server_stop(struct fake_server *server)
{
    if (server->listener < 0) return;
    (void)!write(server->wake[1], "s", 1);
    (void)pthread_join(server->thread, NULL);
    (void)close(server->listener);
    (void)close(server->wake[0]);
    (void)close(server->wake[1]);
    server->listener = -1;
}

void fake_server_free(struct fake_server *server)
{
    if (server == NULL) return;
    fake_server_stop(server);
    for (uint32_t i = 0; i < server->request_count; i++) {
        free(server->requests[i].bytes);
    }
    (void)pthread_mutex_destroy(&server->lock);
    free(server->connections);
    free(server);
}

void fake_server_drop_all(struct fake_server *server)
{
    char done = 0;
    (void)!write(server->wake[1], "c", 1);
    (void)!read(server->wake[1], &done, 1);
}

bool fake_server_wait(struct fake_server *server, uint32_t count, uint32_t ms)
{
    for (uint32_t waited = 0;; waited++) {
        (void)pthread_mutex_lock(&server->lock);
        bool enough = server->request_count >= count;
        (void)pthread_mutex_unlock(&server->lock);
        if (enough || waited >= ms) return enough;
        (void)usleep(1000);
    }
}

/* ---- Good will ---- */

static void put_items(struct buffer *to, uint16_t count, uint8_t state)
{
    buffer_put_u16(to, count);
    for (uint16_t i = 0; i < count; i++) {
        item_result_encode(to, KTH_OK, state, NULL);
    }
}

void fake_good(struct fake_server *server, const struct fake_request *request, uint32_t number,
               struct fake_reply *reply)
{
    struct command command;
    const char *why = NULL;
    struct buffer *to = &reply->result;
    (void)server;
    (void)number;
    reply->action = FAKE_ANSWER;
    if (command_decode(slice_of(request->bytes, request->size), &command, &why) != KTH_OK) {
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_FORMAT, .text = slice_text(why)};
        return;
    }
    size_t begin = result_begin(to, command.type);
    switch (command.type) {
    case COMMAND_ENQUEUE: put_items(to, command.enqueue.count, KTH_JOB_AVAILABLE); break;
    case COMMAND_COMPLETE: put_items(to, command.complete.count, KTH_JOB_COMPLETED); break;
    case COMMAND_CLAIM: buffer_put_u16(to, 0); break;
    case COMMAND_HEARTBEAT: buffer_put_u32(to, 0); break;
    case COMMAND_SESSION_OPEN: buffer_put_u64(to, 1); break;
    case COMMAND_SESSION_END: buffer_put_u32(to, 0); break;
    case QUERY_STATS: {
        struct stats_result stats = {.applied_index = 42};
        stats_result_encode(to, &stats);
        break;
    }
    case QUERY_JOBS:
    case QUERY_QUEUES:
        buffer_put_u16(to, 0);
        buffer_put_u16(to, 0);
        break;
    case QUERY_CLUSTER: buffer_put_u16(to, 0); break;
    default: {
        struct moved_result moved = {.state = KTH_JOB_AVAILABLE};
        moved_result_encode(to, &moved);
        break;
    }
    }
    result_end(to, begin);
}
