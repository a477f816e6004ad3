#include "rpc/client/protocol.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "rpc/net/tls.h"

#define IN_MAX (FRAME_HEADER_BYTES + FRAME_RESULT_BYTES_MAX + PROTOCOL_READ_BYTES)

/* The request id of a hello, which nodes ignore. On the wire it is the bytes " /\r\n\r\n\r\n". If
 * the client connects to an HTTP server by mistake, these bytes end a malformed HTTP request. The
 * server then responds immediately instead of waiting for more input. */
#define HELLO_REQUEST_ID 0x0a0d0a0d0a0d2f20u

/* An empty buffer larger than this is freed. */
#define KEPT_BYTES (256u * 1024)

void protocol_init(struct protocol *protocol)
{
    *protocol = (struct protocol){0};
    buffer_init(&protocol->in, IN_MAX);
    buffer_init(&protocol->out, PROTOCOL_OUT_MAX);
}

/* Erases the access token. Before the welcome, the buffer holds only the hello and a ping. */
static void wipe_hello(struct protocol *protocol)
{
    if (protocol->welcomed || protocol->out.size == 0) return;
    explicit_bzero(protocol->out.data, protocol->out.size);
}

void protocol_release(struct protocol *protocol)
{
    wipe_hello(protocol);
    buffer_release(&protocol->in);
    buffer_release(&protocol->out);
    protocol_init(protocol);
}

/* Rolls back a partially encoded frame. Returns false if encoding failed. */
static bool rollback_if_failed(struct protocol *protocol, size_t size_before)
{
    if (!protocol->out.failed) return true;
    protocol->out.size = size_before;
    protocol->out.failed = false;
    return false;
}

static bool put_frame(struct protocol *protocol, const struct frame *frame)
{
    size_t before = protocol->out.size;
    frame_encode(&protocol->out, frame);
    return rollback_if_failed(protocol, before);
}

void protocol_hello(struct protocol *protocol, const char *program, const char *name,
                    struct slice token)
{
    struct wire_hello hello = {
        .version_min = WIRE_VERSION,
        .version_max = WIRE_VERSION,
        .token = token,
    };
    char client[WIRE_CLIENT_NAME_MAX + 1];
    bool named = name[0] != '\0' && text_is_printable_utf8(slice_text(name));
    (void)snprintf(client, sizeof client, "%s%s%s", program, named ? " " : "", named ? name : "");
    hello.client = slice_text(client);
    hello.client.size = text_cut(hello.client, hello.client.size);

    size_t before = protocol->out.size;
    /* Reserve up front, so that a reallocation cannot leave a copy of the token behind. */
    (void)buffer_reserve(&protocol->out, FRAME_HEADER_BYTES + FRAME_HELLO_BYTES_MAX);
    size_t begin = frame_begin(&protocol->out);
    wire_hello_encode(&protocol->out, &hello);
    frame_end(&protocol->out, begin,
              &(struct frame){.type = FRAME_HELLO, .request_id = HELLO_REQUEST_ID});
    if (!rollback_if_failed(protocol, before)) protocol->broken = true;
}

void protocol_hello_held(struct protocol *protocol, const char *program, const char *name,
                         struct slice token)
{
    const struct frame ping = {.type = FRAME_PING, .request_id = HELLO_REQUEST_ID};
    KTH_ASSERT(protocol->out.size == 0);
    if (!put_frame(protocol, &ping)) protocol->broken = true;
    protocol->held = true;
    protocol_hello(protocol, program, name, token);
}

bool protocol_request(struct protocol *protocol, const struct frame *request)
{
    KTH_ASSERT(request->type == FRAME_REQUEST);
    KTH_ASSERT(request->request_id != 0);
    KTH_ASSERT(request->payload.size <= FRAME_REQUEST_BYTES_MAX);
    return put_frame(protocol, request);
}

void protocol_forget(struct protocol *protocol, uint64_t request_id)
{
    (void)put_frame(protocol, &(struct frame){.type = FRAME_CANCEL, .request_id = request_id});
}

void protocol_ping(struct protocol *protocol)
{
    (void)put_frame(protocol, &(struct frame){.type = FRAME_PING});
}

void protocol_on_behalf_of(struct protocol *protocol, const char *address)
{
    const struct frame frame = {.type = FRAME_PING, .payload = slice_text(address)};
    KTH_ASSERT(frame.payload.size <= FRAME_PING_BYTES_MAX);
    (void)put_frame(protocol, &frame);
}

struct slice protocol_pending(const struct protocol *protocol)
{
    /* While the hello is held back, only the ping in front of it may be sent. */
    size_t end = protocol->held ? FRAME_HEADER_BYTES : protocol->out.size;
    if (end == protocol->out_sent) return slice_of(NULL, 0);
    return slice_of(protocol->out.data + protocol->out_sent, end - protocol->out_sent);
}

/* Empties a fully consumed buffer. */
static void drop_all(struct buffer *buffer)
{
    if (buffer->capacity > KEPT_BYTES) {
        buffer_release(buffer);
    } else {
        buffer_clear(buffer);
    }
}

void protocol_sent(struct protocol *protocol, size_t size)
{
    KTH_ASSERT(size <= protocol->out.size - protocol->out_sent);
    protocol->out_sent += size;
    if (protocol->out_sent == protocol->out.size) {
        wipe_hello(protocol);
        drop_all(&protocol->out);
        protocol->out_sent = 0;
    } else if (protocol->welcomed && protocol->out_sent > protocol->out.size / 2) {
        size_t left = protocol->out.size - protocol->out_sent;
        memmove(protocol->out.data, protocol->out.data + protocol->out_sent, left);
        protocol->out.size = left;
        protocol->out_sent = 0;
    }
}

uint8_t *protocol_read_buffer(struct protocol *protocol, size_t *size_out)
{
    struct buffer *in = &protocol->in;
    KTH_ASSERT(protocol->in_used <= in->size);
    if (protocol->in_used == in->size) {
        drop_all(in);
    } else if (protocol->in_used > 0) {
        memmove(in->data, in->data + protocol->in_used, in->size - protocol->in_used);
        in->size -= protocol->in_used;
    }
    protocol->in_used = 0;
    size_t room = in->capacity - in->size;
    if (room < PROTOCOL_READ_BYTES / 4 && !buffer_reserve(in, PROTOCOL_READ_BYTES / 4)) {
        in->failed = false;
        return NULL;
    }
    *size_out = in->capacity - in->size;
    return in->data + in->size;
}

void protocol_received(struct protocol *protocol, size_t size)
{
    KTH_ASSERT(size <= protocol->in.capacity - protocol->in.size);
    protocol->in.size += size;
}

static bool set_broken(struct protocol *protocol, struct protocol_event *event_out,
                       enum kth_status status, const char *why)
{
    protocol->broken = true;
    *event_out = (struct protocol_event){.type = PROTOCOL_BROKEN, .status = status, .why = why};
    return true;
}

/* Decodes the response to the hello. */
static bool take_welcome(struct protocol *protocol, const struct frame *frame,
                         struct protocol_event *event)
{
    if (frame->type == FRAME_ERROR || frame->type == FRAME_GOODBYE) {
        event->type = PROTOCOL_ERROR;
        if (wire_error_decode(frame->payload, &event->error) == KTH_OK) return true;
        return set_broken(
            protocol, event, KTH_ERR_FORMAT,
            "the node rejected the connection, and its error message could not be decoded");
    }
    if (frame->type != FRAME_WELCOME) {
        return set_broken(
            protocol, event, KTH_ERR_FORMAT,
            "the server did not respond like a Kathikon node; check the address and port");
    }
    enum kth_status status = wire_welcome_decode(frame->payload, &event->welcome);
    if (status != KTH_OK) {
        return set_broken(protocol, event, status,
                          status == KTH_ERR_VERSION
                              ? "the node uses a newer protocol version; upgrade this client"
                              : "cannot decode the node's response to the connection request");
    }
    protocol->welcomed = true;
    event->type = PROTOCOL_WELCOME;
    return true;
}

/* Returns true if @event was filled in, or false if the frame was handled internally. */
static bool take_frame(struct protocol *protocol, const struct frame *frame,
                       struct protocol_event *event)
{
    *event = (struct protocol_event){.request_id = frame->request_id};
    if (protocol->held && frame->type == FRAME_PONG) {
        protocol->held = false;
        return false;
    }
    if (!protocol->welcomed) return take_welcome(protocol, frame, event);
    switch ((enum frame_type)frame->type) {
    case FRAME_RESULT:
        event->type = PROTOCOL_RESULT;
        event->result = frame->payload;
        return true;
    case FRAME_ERROR:
    case FRAME_GOODBYE:
        event->type = frame->type == FRAME_ERROR ? PROTOCOL_ERROR : PROTOCOL_GOODBYE;
        if (wire_error_decode(frame->payload, &event->error) == KTH_OK) return true;
        return set_broken(protocol, event, KTH_ERR_FORMAT,
                          "the node reported an error that could not be decoded");
    case FRAME_PONG: event->type = PROTOCOL_PONG; return true;
    case FRAME_PING: {
        struct frame pong = *frame;
        pong.type = FRAME_PONG;
        /* Skip the pong if the node is not reading, so that the output buffer cannot grow without
         * limit. */
        if (protocol->out.size < PROTOCOL_READ_BYTES) (void)put_frame(protocol, &pong);
        return false;
    }
    case FRAME_HELLO:
    case FRAME_WELCOME:
    case FRAME_REQUEST:
    case FRAME_CANCEL: break;
    }
    return set_broken(protocol, event, KTH_ERR_FORMAT,
                      "the node sent a type of message that this client does not expect");
}

static bool is_http(const struct protocol *protocol, struct slice bytes)
{
    KTH_ASSERT(bytes.data != NULL); /* The caller has already read a size from these bytes. */
    return !protocol->welcomed && memcmp(bytes.data, "HTTP", 4) == 0;
}

/* Returns an error message that guesses what sent @bytes, which do not start a valid frame. */
static const char *describe_bad_frame(const struct protocol *protocol, struct slice bytes)
{
    if (protocol->welcomed) return "the node sent a message that exceeds this client's size limit";
    if (is_http(protocol, bytes)) {
        return "this is an HTTP port; use the node's client port instead (7600 by default)";
    }
    if (tls_is_alert(bytes)) return "the node requires TLS; set tls_ca (KATHIKON_TLS_CA)";
    return "the server is not a Kathikon node; check the address and port";
}

bool protocol_next(struct protocol *protocol, struct protocol_event *event_out)
{
    while (!protocol->broken) {
        struct slice rest = slice_of(NULL, 0);
        struct frame frame;
        if (protocol->in_used < protocol->in.size) {
            rest = slice_of(protocol->in.data + protocol->in_used,
                            protocol->in.size - protocol->in_used);
        }
        size_t payload_max = protocol->welcomed ? FRAME_RESULT_BYTES_MAX : FRAME_HELLO_BYTES_MAX;
        size_t size = frame_peek_size(rest, payload_max);
        if (size == SIZE_MAX) {
            return set_broken(protocol, event_out,
                              is_http(protocol, rest) ? KTH_ERR_MISUSE : KTH_ERR_FORMAT,
                              describe_bad_frame(protocol, rest));
        }
        if (size == 0 || size > rest.size) return false;
        if (frame_decode(slice_of(rest.data, size), &frame) != KTH_OK) {
            return set_broken(protocol, event_out, KTH_ERR_FORMAT,
                              "the server sent damaged data or is not a Kathikon node");
        }
        protocol->in_used += size;
        if (take_frame(protocol, &frame, event_out)) return true;
    }
    return false;
}

size_t protocol_partial(const struct protocol *protocol, uint64_t *request_id_out)
{
    size_t size = protocol->in.size - protocol->in_used;
    if (size < FRAME_HEADER_BYTES) return 0;
    *request_id_out = frame_peek_request_id(slice_of(protocol->in.data + protocol->in_used, size));
    return size;
}
