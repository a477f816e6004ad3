/* protocol.h - The client side of the wire protocol, as a state machine that turns bytes into
 * events.
 *
 * It encodes and decodes frames (rpc/wire) and enforces their order. A welcome comes first,
 * followed by responses, pongs, pings and at most one goodbye. Pings are answered automatically.
 * All input is untrusted, and no event follows PROTOCOL_BROKEN. Buffers grow with the bytes
 * received, never with the size that a header claims.
 *
 * Uses no socket and no clock. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_PROTOCOL_H
#define KTH_RPC_CLIENT_PROTOCOL_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/wire/frame.h"
#include "rpc/wire/message.h"

#define PROTOCOL_READ_BYTES (64u * 1024)

/* Size limit of the output buffer. It fits one request of the maximum size, even if that many bytes
 * are already waiting. */
#define PROTOCOL_OUT_MAX (2u * (FRAME_REQUEST_BYTES_MAX + FRAME_HEADER_BYTES))

struct protocol {
    bool welcomed;
    bool held; /* The hello is held back until the initial ping is answered. */
    bool broken;
    struct buffer in;
    size_t in_used; /* Bytes of `in` that were already decoded. */
    struct buffer out;
    size_t out_sent;
};

enum protocol_event_type {
    PROTOCOL_WELCOME,
    PROTOCOL_RESULT,  /* Sets request_id and result. */
    PROTOCOL_ERROR,   /* Sets request_id and error. Request id 0 means a fatal connection error. */
    PROTOCOL_GOODBYE, /* Sets error. The node accepts no more requests on this connection. */
    PROTOCOL_PONG,
    /* Sets status and why. The caller must close the connection. The status KTH_ERR_MISUSE means
     * that the client connected to an HTTP port. */
    PROTOCOL_BROKEN,
};

struct protocol_event {
    enum protocol_event_type type;
    uint64_t request_id;
    struct slice result;
    struct wire_welcome welcome;
    struct wire_error error;
    enum kth_status status;
    const char *why; /* Static string. */
};

void protocol_init(struct protocol *protocol);
void protocol_release(struct protocol *protocol);

/* Queues the hello. @program and the optional @name identify the client in the node's logs, and are
 * truncated if necessary. @token is the access token, or empty for none. It must be printable and
 * at most WIRE_TOKEN_MAX bytes long. The buffered token is wiped once it has been sent. */
void protocol_hello(struct protocol *protocol, const char *program, const char *name,
                    struct slice token);

/* Like protocol_hello(), but sends a ping first and holds the hello until the pong arrives. This
 * avoids sending a plaintext token to a port that speaks TLS or another protocol. */
void protocol_hello_held(struct protocol *protocol, const char *program, const char *name,
                         struct slice token);

/* Queues a request. Returns false and changes nothing if memory runs out or the buffer is full. */
bool protocol_request(struct protocol *protocol, const struct frame *request);

/* Tells the node that it may drop a request. The node does not reply. */
void protocol_forget(struct protocol *protocol, uint64_t request_id);
void protocol_ping(struct protocol *protocol);

/* Attributes the following requests to the client at @address. See rpc/README.md. */
void protocol_on_behalf_of(struct protocol *protocol, const char *address);

/* protocol_pending() returns the bytes to write, and protocol_sent() consumes @size of them. */
struct slice protocol_pending(const struct protocol *protocol);
void protocol_sent(struct protocol *protocol, size_t size);

/* Returns buffer space for at least one received byte, or NULL if memory runs out. Report the
 * number of bytes read with protocol_received(). Invalidates the slices in earlier events. */
uint8_t *protocol_read_buffer(struct protocol *protocol, size_t *size_out);
void protocol_received(struct protocol *protocol, size_t size);

/* Decodes the next event. Returns false if more bytes are needed. */
bool protocol_next(struct protocol *protocol, struct protocol_event *event_out);

/* Returns how many bytes of an incomplete frame have arrived, or 0 until its header is complete.
 * Call only after protocol_next() has returned false. */
size_t protocol_partial(const struct protocol *protocol, uint64_t *request_id_out);

#endif
