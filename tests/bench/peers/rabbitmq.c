/* rabbitmq.c - Drives a RabbitMQ quorum queue over AMQP 0-9-1, with publisher confirms, push
 * delivery and manual acks.
 *
 * AMQP never confirms an ack, so a job counts as completed once its ack is sent. Up to
 * `prefetch` jobs are delivered in advance. Both choices favor RabbitMQ. */
#include <arpa/inet.h>
#include <string.h>

#include "tests/bench/peers/peer.h"

enum { FRAME_METHOD = 1, FRAME_HEADER = 2, FRAME_BODY = 3 };
#define FRAME_AROUND 8u /* bytes of a frame beside its payload */

#define METHOD(class, number) ((uint32_t)(class) << 16 | (number))
#define CONNECTION_START      METHOD(10, 10)
#define CONNECTION_START_OK   METHOD(10, 11)
#define CONNECTION_TUNE       METHOD(10, 30)
#define CONNECTION_TUNE_OK    METHOD(10, 31)
#define CONNECTION_OPEN       METHOD(10, 40)
#define CONNECTION_OPEN_OK    METHOD(10, 41)
#define CONNECTION_CLOSE      METHOD(10, 50)
#define CHANNEL_OPEN          METHOD(20, 10)
#define CHANNEL_OPEN_OK       METHOD(20, 11)
#define CHANNEL_CLOSE         METHOD(20, 40)
#define QUEUE_DECLARE         METHOD(50, 10)
#define QUEUE_DECLARE_OK      METHOD(50, 11)
#define BASIC_QOS             METHOD(60, 10)
#define BASIC_QOS_OK          METHOD(60, 11)
#define BASIC_CONSUME         METHOD(60, 20)
#define BASIC_PUBLISH         METHOD(60, 40)
#define BASIC_DELIVER         METHOD(60, 60)
#define BASIC_ACK             METHOD(60, 80)
#define BASIC_NACK            METHOD(60, 120)
#define CONFIRM_SELECT        METHOD(85, 10)
#define CONFIRM_SELECT_OK     METHOD(85, 11)

/* ---- Bytes, most significant first ---- */

static void put_8(struct peer_connection *connection, uint8_t v)
{
    peer_put(connection, &v, 1);
}

static void put_16(struct peer_connection *connection, uint16_t v)
{
    uint16_t bytes = htons(v);
    peer_put(connection, &bytes, sizeof(bytes));
}

static void put_32(struct peer_connection *connection, uint32_t v)
{
    uint32_t bytes = htonl(v);
    peer_put(connection, &bytes, sizeof(bytes));
}

static void put_64(struct peer_connection *connection, uint64_t v)
{
    put_32(connection, (uint32_t)(v >> 32));
    put_32(connection, (uint32_t)v);
}

static void put_text(struct peer_connection *connection, const char *text)
{
    put_8(connection, (uint8_t)strlen(text));
    peer_put(connection, text, strlen(text));
}

static uint32_t read_32_at(const char *at)
{
    uint32_t bytes;
    memcpy(&bytes, at, sizeof(bytes));
    return ntohl(bytes);
}

static uint64_t read_64_at(const char *at)
{
    return (uint64_t)read_32_at(at) << 32 | read_32_at(at + 4);
}

/* ---- Frames ---- */

/* Returns where the payload begins, for frame_close(). */
static size_t frame_open(struct peer_connection *connection, uint8_t type, uint16_t channel)
{
    put_8(connection, type);
    put_16(connection, channel);
    put_32(connection, 0);
    return connection->out.size;
}

static void frame_close(struct peer_connection *connection, size_t begin)
{
    uint32_t size = htonl((uint32_t)(connection->out.size - begin));
    memcpy(connection->out.data + begin - 4, &size, sizeof(size));
    put_8(connection, 0xCE);
}

static size_t method_open(struct peer_connection *connection, uint16_t channel, uint32_t method)
{
    size_t begin = frame_open(connection, FRAME_METHOD, channel);
    put_32(connection, method);
    return begin;
}

/* The size of the frame that begins at @at; 0: not all of it is there yet. */
static size_t frame_size(const char *at, size_t size)
{
    if (size < FRAME_AROUND || size - FRAME_AROUND < read_32_at(at + 3)) return 0;
    size_t whole = FRAME_AROUND + read_32_at(at + 3);
    if (*at == FRAME_METHOD) {
        uint32_t method = read_32_at(at + 7);
        if (method == CONNECTION_CLOSE || method == CHANNEL_CLOSE) {
            peer_fail("rabbitmq: %.*s", at[13], at + 14);
        }
        if (method == BASIC_NACK) peer_fail("rabbitmq: a job was refused");
    }
    return whole;
}

static void wait_for(struct peer_connection *connection, uint32_t method)
{
    struct buffer *in = &connection->in;
    for (;;) {
        size_t size = in->size == 0 ? 0 : frame_size((const char *)in->data, in->size);
        if (size == 0) {
            peer_exchange(connection);
            continue;
        }
        bool found =
            in->data[0] == FRAME_METHOD && read_32_at((const char *)in->data + 7) == method;
        memmove(in->data, in->data + size, in->size - size);
        in->size -= size;
        if (found) return;
    }
}

/* ---- The protocol ---- */

static void log_in(struct peer_connection *connection)
{
    peer_put(connection, "AMQP\0\0\x09\x01", 8);
    wait_for(connection, CONNECTION_START);
    size_t at = method_open(connection, 0, CONNECTION_START_OK);
    put_32(connection, 0);
    put_text(connection, "PLAIN");
    put_32(connection, 12);
    peer_put(connection, "\0guest\0guest", 12);
    put_text(connection, "en_US");
    frame_close(connection, at);
    wait_for(connection, CONNECTION_TUNE);
    at = method_open(connection, 0, CONNECTION_TUNE_OK);
    put_16(connection, 64);
    put_32(connection, 131072);
    put_16(connection, 0);
    frame_close(connection, at);
    at = method_open(connection, 0, CONNECTION_OPEN);
    put_text(connection, "/");
    put_16(connection, 0);
    frame_close(connection, at);
    wait_for(connection, CONNECTION_OPEN_OK);
    at = method_open(connection, 1, CHANNEL_OPEN);
    put_8(connection, 0);
    frame_close(connection, at);
    wait_for(connection, CHANNEL_OPEN_OK);
}

/* A durable quorum queue; nothing happens if it is there. */
static void declare(struct peer_connection *connection)
{
    static const char kind[] = "\x0cx-queue-typeS\0\0\0\x06quorum";
    size_t at = method_open(connection, 1, QUEUE_DECLARE);
    put_16(connection, 0);
    put_text(connection, peer_options.queue);
    put_8(connection, 2);
    put_32(connection, sizeof(kind) - 1);
    peer_put(connection, kind, sizeof(kind) - 1);
    frame_close(connection, at);
    wait_for(connection, QUEUE_DECLARE_OK);
}

static void setup(struct peer_connection *connection)
{
    log_in(connection);
    if (connection->number == 0) declare(connection);
    if (!connection->worker) {
        size_t at = method_open(connection, 1, CONFIRM_SELECT);
        put_8(connection, 0);
        frame_close(connection, at);
        wait_for(connection, CONFIRM_SELECT_OK);
        return;
    }
    size_t at = method_open(connection, 1, BASIC_QOS);
    put_32(connection, 0);
    put_16(connection, (uint16_t)peer_options.prefetch);
    put_8(connection, 0);
    frame_close(connection, at);
    wait_for(connection, BASIC_QOS_OK);
    at = method_open(connection, 1, BASIC_CONSUME);
    put_16(connection, 0);
    put_text(connection, peer_options.queue);
    put_text(connection, "");
    put_8(connection, 0);
    put_32(connection, 0);
    frame_close(connection, at);
    connection->since_ns = peer_now_ns();
}

static void enqueue(struct peer_connection *connection, unsigned jobs)
{
    for (unsigned i = 0; i < jobs; i++) {
        size_t at = method_open(connection, 1, BASIC_PUBLISH);
        put_16(connection, 0);
        put_text(connection, "");
        put_text(connection, peer_options.queue);
        put_8(connection, 0);
        frame_close(connection, at);
        at = frame_open(connection, FRAME_HEADER, 1);
        put_32(connection, (uint32_t)60 << 16);
        put_64(connection, peer_options.args_bytes);
        put_16(connection, 0x1000); /* delivery mode: */
        put_8(connection, 2);       /* persistent */
        frame_close(connection, at);
        at = frame_open(connection, FRAME_BODY, 1);
        peer_put_args(connection);
        frame_close(connection, at);
    }
}

/* Completes all that was delivered up to connection->tag. */
static void acknowledge(struct peer_connection *connection)
{
    size_t at = method_open(connection, 1, BASIC_ACK);
    put_64(connection, connection->tag);
    put_8(connection, connection->held > 1);
    frame_close(connection, at);
    peer_completed(connection, connection->held);
    connection->since_ns = peer_now_ns();
}

static void take_method(struct peer_connection *connection, const char *payload)
{
    uint32_t method = read_32_at(payload);
    if (method == BASIC_ACK) { /* a confirm: of one job, or of all up to it */
        uint64_t tag = read_64_at(payload + 4);
        bool all = payload[12] != 0;
        do {
            connection->tag++;
            peer_part_done(connection, peer_oldest(connection)->jobs,
                           peer_oldest(connection)->jobs);
        } while (all && connection->tag < tag);
    } else if (method == BASIC_DELIVER) {
        if (connection->since_ns != 0) peer_claim_took(peer_now_ns() - connection->since_ns);
        connection->since_ns = 0;
    }
}

static size_t receive(struct peer_connection *connection, const char *bytes, size_t size)
{
    size_t at = 0;
    size_t whole;
    while ((whole = frame_size(bytes + at, size - at)) > 0) {
        const char *payload = bytes + at + 7;
        uint8_t type = (uint8_t)bytes[at];
        at += whole;
        if (type == FRAME_METHOD) {
            take_method(connection, payload);
        } else if (type == FRAME_BODY && !peer_is_ending()) {
            connection->tag++; /* Tags are consecutive, and a delivery counts only with its body. */
            peer_job(connection, "", 0, payload);
            if (connection->held >= peer_options.claim_list) acknowledge(connection);
        }
    }
    if (connection->held > 0) acknowledge(connection); /* all that came at once, if it is a list */
    return at;
}

const struct peer_protocol peer_rabbitmq = {
    .name = "rabbitmq",
    .pushes = true,
    .setup = setup,
    .enqueue = enqueue,
    .receive = receive,
};
