#include "tests/integration/harness/raw.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/wire/message.h"
#include "tests/integration/harness/process.h"

#define READ_BYTES 65536u

bool raw_open_host(struct raw *raw, const char *host, uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    const struct timeval to_connect = {.tv_sec = 20}; /* a full backlog takes a few tries */
    const struct timeval to_send = {.tv_sec = 2};     /* nobody may be reading */
    address.sin_addr.s_addr = inet_addr(host);
    buffer_init(&raw->in, FRAME_RESULT_BYTES_MAX + FRAME_HEADER_BYTES + READ_BYTES);
    raw->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    PROCESS_CHECK(raw->fd >= 0);
    /* connect(2) keeps to it as well. */
    (void)setsockopt(raw->fd, SOL_SOCKET, SO_SNDTIMEO, &to_connect, sizeof(to_connect));
    bool open = connect(raw->fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    (void)setsockopt(raw->fd, SOL_SOCKET, SO_SNDTIMEO, &to_send, sizeof(to_send));
    return open;
}

bool raw_open(struct raw *raw, uint16_t port)
{
    return raw_open_host(raw, "127.0.0.1", port);
}

void raw_close(struct raw *raw)
{
    if (raw->fd >= 0) (void)close(raw->fd);
    raw->fd = -1;
    buffer_release(&raw->in);
}

bool raw_send(struct raw *raw, struct slice bytes)
{
    size_t sent = 0;
    while (sent < bytes.size) {
        ssize_t n = send(raw->fd, bytes.data + sent, bytes.size - sent, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return false;
        sent += (size_t)n;
    }
    return true;
}

bool raw_send_frame(struct raw *raw, const struct frame *frame)
{
    struct buffer out;
    buffer_init(&out, FRAME_RESULT_BYTES_MAX + FRAME_HEADER_BYTES);
    frame_encode(&out, frame);
    bool ok = !out.failed && raw_send(raw, buffer_slice(&out));
    buffer_release(&out);
    return ok;
}

bool raw_say_hello(struct raw *raw, const char *token)
{
    struct buffer payload;
    const struct wire_hello hello = {.version_min = WIRE_VERSION,
                                     .version_max = WIRE_VERSION,
                                     .client = slice_text("integration test"),
                                     .token = slice_text(token)};
    buffer_init(&payload, FRAME_HELLO_BYTES_MAX);
    wire_hello_encode(&payload, &hello);
    const struct frame frame = {.type = FRAME_HELLO, .payload = buffer_slice(&payload)};
    bool ok = raw_send_frame(raw, &frame);
    buffer_release(&payload);
    return ok;
}

bool raw_hello(struct raw *raw)
{
    struct frame answer;
    return raw_say_hello(raw, "") && raw_receive(raw, &answer, 5000) &&
           answer.type == FRAME_WELCOME;
}

/* Reads what comes within the time; false: closed or nothing came. */
static bool read_some(struct raw *raw, uint64_t end, bool *closed_out)
{
    *closed_out = false;
    for (;;) {
        uint64_t now = now_ms();
        if (now >= end) return false;
        struct pollfd fd = {.fd = raw->fd, .events = POLLIN};
        if (poll(&fd, 1, (int)(end - now)) <= 0) continue;
        if (!buffer_reserve(&raw->in, READ_BYTES)) return false;
        ssize_t n = recv(raw->fd, raw->in.data + raw->in.size, READ_BYTES, 0);
        if (n < 0 && errno == EINTR) continue;
        *closed_out = n <= 0;
        if (n <= 0) return false;
        raw->in.size += (size_t)n;
        return true;
    }
}

/* How much of the buffer the frame that was given out last takes; dropped at the next call. */
static void drop_given(struct raw *raw, size_t size)
{
    memmove(raw->in.data, raw->in.data + size, raw->in.size - size);
    raw->in.size -= size;
}

bool raw_receive(struct raw *raw, struct frame *frame_out, uint64_t ms)
{
    static uint8_t copy[FRAME_RESULT_BYTES_MAX + FRAME_HEADER_BYTES];
    uint64_t end = now_ms() + scaled_ms(ms);
    bool closed = false;
    for (;;) {
        size_t size = frame_peek_size(buffer_slice(&raw->in), FRAME_RESULT_BYTES_MAX);
        if (size == SIZE_MAX) return false;
        if (size > 0 && size <= raw->in.size) {
            memcpy(copy, raw->in.data, size);
            drop_given(raw, size);
            return frame_decode(slice_of(copy, size), frame_out) == KTH_OK;
        }
        if (!read_some(raw, end, &closed)) return false;
    }
}

bool raw_closed(struct raw *raw, uint64_t ms)
{
    uint64_t end = now_ms() + scaled_ms(ms);
    bool closed = false;
    while (read_some(raw, end, &closed)) {
        buffer_clear(&raw->in);
    }
    return closed;
}

static bool stats_ask(struct raw *raw, struct stats_result *stats_out)
{
    struct buffer query;
    struct frame answer;
    struct result_header header;
    buffer_init(&query, 64);
    command_encode_query_plain(&query, QUERY_STATS);
    const struct frame frame = {.request_id = 1,
                                .type = FRAME_REQUEST,
                                .flags = FRAME_FLAG_STALE,
                                .payload = buffer_slice(&query)};
    bool ok = raw_send_frame(raw, &frame) && raw_receive(raw, &answer, 5000) &&
              answer.type == FRAME_RESULT && result_decode(answer.payload, &header) == KTH_OK &&
              header.status == KTH_OK && stats_result_decode(header.body, stats_out) == KTH_OK;
    buffer_release(&query);
    return ok;
}

bool raw_stats_of_host(const char *host, uint16_t port, struct stats_result *stats_out)
{
    struct raw raw;
    bool ok = raw_open_host(&raw, host, port) && raw_hello(&raw) && stats_ask(&raw, stats_out);
    raw_close(&raw);
    return ok;
}

bool raw_stats_of_node(uint16_t port, struct stats_result *stats_out)
{
    return raw_stats_of_host("127.0.0.1", port, stats_out);
}
