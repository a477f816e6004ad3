/* frame.h - the frames of the client protocol: one header, one payload, a hard size limit.
 *
 * Header, 24 bytes, little-endian:
 *   0  u32 payload bytes
 *   4  u32 low half of XXH3-64 over all that follows: 16 header bytes and the payload
 *   8  u64 request id, chosen by the asker, repeated in the answer; 0 for frames without a request
 *  16  u16 type (enum frame_type)
 *  18  u16 flags
 *  20  u32 deadline: ms from receipt until the asker gives up; 0: none given
 * Requests pipeline: any number may be on their way (up to the server's limit), answers come in any
 * order. rpc/README.md is the whole protocol with worked bytes. Pure, any thread. */
#ifndef KTH_RPC_WIRE_FRAME_H
#define KTH_RPC_WIRE_FRAME_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

#define FRAME_HEADER_BYTES      24u
#define FRAME_HELLO_BYTES_MAX   1024u /* payload of a hello: all that a stranger may send */
#define FRAME_REQUEST_BYTES_MAX KTH_COMMAND_BYTES_MAX
#define FRAME_RESULT_BYTES_MAX  KTH_RESULT_BYTES_MAX
#define FRAME_ERROR_BYTES_MAX   1024u /* of an error or a goodbye */
#define FRAME_PING_BYTES_MAX    64u

enum frame_type {
    FRAME_HELLO = 1,   /* client to server, first: message.h hello */
    FRAME_WELCOME = 2, /* server's answer */
    FRAME_REQUEST = 3, /* payload: one encoded command or query (raft_fsm/command/command.h) */
    FRAME_RESULT = 4,  /* payload: its encoded result */
    FRAME_ERROR = 5,   /* not answered by the state machine: message.h frame_error */
    FRAME_CANCEL = 6,  /* client: forget request id (a blocked claim); no answer */
    FRAME_PING = 7,    /* either side, payload up to 64 bytes; answered by the same in a pong */
    FRAME_PONG = 8,
    FRAME_GOODBYE = 9, /* server: closing soon, take another node; payload: frame_error */
};

#define FRAME_FLAG_FORWARDED 1u /* from another node for its client: do not forward again */
#define FRAME_FLAG_STALE     2u /* a query: answer from this node's own state at once */

struct frame {
    uint64_t request_id;
    uint16_t type;
    uint16_t flags;
    uint32_t deadline_ms;
    struct slice payload;
};

/* The largest payload of a frame of @type; 0 as well for a type that is not known. */
size_t frame_payload_max(uint16_t type);

/* Appends the whole frame. Requires: the payload is within its type's limit. */
void frame_encode(struct buffer *to, const struct frame *frame);

/* In two steps, when the payload is written in place: frame_begin() reserves the header and returns
 * where the frame begins, frame_end() fills it in. @frame's payload is ignored. */
size_t frame_begin(struct buffer *to);
void frame_end(struct buffer *to, size_t begin, const struct frame *frame);

/* Looks at the first bytes of a stream. Returns the size of the whole frame that begins there, or 0
 * if more bytes are needed to know; SIZE_MAX: its payload is over @payload_max: close. */
size_t frame_peek_size(struct slice bytes, size_t payload_max);

/* The request id of a frame of which only the header is there yet, so that a frame which is thrown
 * away can be answered; nothing is checked. Requires: FRAME_HEADER_BYTES are there. */
uint64_t frame_peek_request_id(struct slice bytes);

/* Decodes a whole frame. KTH_ERR_FORMAT: wrong size, wrong checksum, unknown type, or a payload over
 * the limit of its type. Flags are not looked at. */
enum kth_status frame_decode(struct slice bytes, struct frame *frame_out);

#endif
