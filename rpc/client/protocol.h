/* protocol.h - the client's side of one connection as a pure machine: bytes in, events out.
 *
 * It makes and reads frames (rpc/wire) and knows the order in which they may come: a welcome first,
 * then answers, pongs, pings (answered by itself) and perhaps one goodbye. It trusts no byte; after
 * PROTOCOL_BROKEN it gives nothing else. Memory grows with what was received, never with what a
 * header promises. No socket, no clock. One owner. */
#ifndef KTH_RPC_CLIENT_PROTOCOL_H
#define KTH_RPC_CLIENT_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/wire/frame.h"
#include "rpc/wire/message.h"

#define PROTOCOL_READ_BYTES (64u * 1024)

/* What may wait to be written: one request of the largest size, and as much as others gathered. */
#define PROTOCOL_OUT_MAX (2u * (FRAME_REQUEST_BYTES_MAX + FRAME_HEADER_BYTES))

struct protocol {
    bool welcomed;
    bool held; /* the hello waits behind a ping until that is answered */
    bool broken;
    struct buffer in;
    size_t in_used; /* of `in`: handed out already */
    struct buffer out;
    size_t out_sent;
};

enum protocol_event_type {
    PROTOCOL_WELCOME,
    PROTOCOL_RESULT,  /* request_id, result */
    PROTOCOL_ERROR,   /* request_id, error; request_id 0: about the connection, which ends */
    PROTOCOL_GOODBYE, /* error: the node takes no further requests here */
    PROTOCOL_PONG,
    PROTOCOL_BROKEN, /* status, why: close it. KTH_ERR_MISUSE: it is an HTTP port */
};

struct protocol_event {
    enum protocol_event_type type;
    uint64_t request_id;
    struct slice result;
    struct wire_welcome welcome;
    struct wire_error error;
    enum kth_status status;
    const char *why; /* fixed text */
};

void protocol_init(struct protocol *protocol);
void protocol_release(struct protocol *protocol);

/* Writes the hello: for the node's logs what program asks, and the name that its user gave it (may be
 * empty), cut if they are too long; and the token of who asks (empty: none). That is wiped from memory once it was sent.
 * Requires: @token is printable and at most WIRE_TOKEN_MAX bytes long. */
void protocol_hello(struct protocol *protocol, const char *program, const char *name,
                    struct slice token);

/* The same behind a ping, and sent only when that has its pong: a port that speaks TLS, or something else, gets no token. Nodes
 * of releases before 0.3 refuse the ping with KTH_ERR_FORMAT while protocol->held, and are asked again without it. */
void protocol_hello_held(struct protocol *protocol, const char *program, const char *name,
                         struct slice token);

/* Writes a request. False: no memory or too much waits to be written; nothing changed. */
bool protocol_request(struct protocol *protocol, const struct frame *request);

/* The node may forget the request; nothing comes back. */
void protocol_forget(struct protocol *protocol, uint64_t request_id);
void protocol_ping(struct protocol *protocol);

/* What follows is asked for a client at @address: see rpc/README.md, "Who asks". */
void protocol_speak_for(struct protocol *protocol, const char *address);

/* What is to be written, and that so much of it was. */
struct slice protocol_pending(const struct protocol *protocol);
void protocol_sent(struct protocol *protocol, size_t size);

/* Room for received bytes (at least 1 in *@size_out); then protocol_received() says how many came.
 * NULL: no memory. Slices of earlier events are gone after it. */
uint8_t *protocol_room(struct protocol *protocol, size_t *size_out);
void protocol_received(struct protocol *protocol, size_t size);

/* The next event; false: none without more bytes. */
bool protocol_next(struct protocol *protocol, struct protocol_event *event_out);

/* Returns how many bytes of an incomplete frame have arrived, or 0 until its header is complete. Requires: protocol_next()
 * returned false. */
size_t protocol_partial(const struct protocol *protocol, uint64_t *request_id_out);

#endif
