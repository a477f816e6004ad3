/* frame.h - Framing for the client protocol. A frame is a header and a size-limited payload.
 *
 * The header is 24 bytes, little-endian:
 *    0  u32 payload size
 *    4  u32 checksum: the low half of XXH3-64 over the remaining header bytes and the payload
 *    8  u64 request id, chosen by the client and echoed in the response (0 if there is no request)
 *   16  u16 type (enum frame_type)
 *   18  u16 flags
 *   20  u32 deadline: milliseconds from receipt until the client gives up (0 for the default)
 *
 * Requests are pipelined up to the server's limit, and responses can arrive in any order.
 * rpc/README.md specifies the protocol. All functions are thread-safe and do no I/O. */
#ifndef KTH_RPC_WIRE_FRAME_H
#define KTH_RPC_WIRE_FRAME_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

#define FRAME_HEADER_BYTES 24u
/* Payload limit for a hello, and for any frame from a client that has not yet been welcomed. */
#define FRAME_HELLO_BYTES_MAX   1024u
#define FRAME_REQUEST_BYTES_MAX KTH_COMMAND_BYTES_MAX
#define FRAME_RESULT_BYTES_MAX  KTH_RESULT_BYTES_MAX
#define FRAME_ERROR_BYTES_MAX   1024u /* Payload limit for an error or a goodbye. */
#define FRAME_PING_BYTES_MAX    64u

enum frame_type {
    FRAME_HELLO = 1,   /* The client's first message: struct wire_hello. */
    FRAME_WELCOME = 2, /* The server's response to a hello: struct wire_welcome. */
    FRAME_REQUEST = 3, /* One encoded command or query (raft_fsm/command/command.h). */
    FRAME_RESULT = 4,  /* The encoded result of a request. */
    FRAME_ERROR = 5,   /* A failure outside the state machine: struct wire_error. */
    FRAME_CANCEL = 6,  /* The client abandons a request, such as a blocked claim. No response. */
    FRAME_PING = 7,    /* Sent by either side. The pong echoes the payload of up to 64 bytes. */
    FRAME_PONG = 8,
    FRAME_GOODBYE = 9, /* The server will close soon, so use another node: struct wire_error. */
};

#define FRAME_FLAG_FORWARDED 1u /* Forwarded by another node. Do not forward it again. */
#define FRAME_FLAG_STALE     2u /* Serve this query immediately from the node's local state. */
#define FRAME_FLAG_UNORDERED 4u /* This request and the others may overtake each other. */

#define FRAME_LARGE_BYTES 4096u /* An overloaded node holds back commands of this size or more. */

struct frame {
    uint64_t request_id;
    uint16_t type;
    uint16_t flags;
    uint32_t deadline_ms;
    struct slice payload;
};

/* Returns the payload limit for a frame of @type, or 0 if the type is unknown. */
size_t frame_payload_max(uint16_t type);

/* Appends a complete frame. The payload must not exceed the limit for its type. */
void frame_encode(struct buffer *to, const struct frame *frame);

/* These functions encode a frame whose payload is written in place. frame_begin() reserves space
 * for the header and returns the frame's offset. After the caller has appended the payload,
 * frame_end() fills in the header. frame->payload is ignored. */
size_t frame_begin(struct buffer *to);
void frame_end(struct buffer *to, size_t begin, const struct frame *frame);

/* Returns the total size of the frame at the start of @bytes, or 0 if more bytes are needed to
 * tell. Returns SIZE_MAX if the payload exceeds @payload_max, in which case the caller should close
 * the connection. */
size_t frame_peek_size(struct slice bytes, size_t payload_max);

/* Returns the request id from a frame header without validating it. The server uses the id to
 * reject a request whose payload it discards. @bytes must contain at least FRAME_HEADER_BYTES. */
uint64_t frame_peek_request_id(struct slice bytes);

/* Decodes a complete frame. Returns KTH_ERR_FORMAT for a wrong size, a wrong checksum, an unknown
 * type, or a payload that exceeds the limit for its type. Does not validate the flags. */
enum kth_status frame_decode(struct slice bytes, struct frame *frame_out);

#endif
