/* frame_reader.h - Splits a byte stream into peer frames.
 *
 * A frame that arrives in one piece is not copied. For a partial frame, the buffer grows with the
 * bytes received, not with the size that the header announces. An unidentified peer may send only a
 * hello. This module does no I/O. Free the buffer with frame_reader_release(). */
#ifndef KTH_NODE_PEERS_FRAME_READER_H
#define KTH_NODE_PEERS_FRAME_READER_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"

struct frame_reader {
    bool hello_only; /* Reject any other frame type as soon as its header arrives. */
    bool returned;   /* The frame in @bytes has been returned to the caller. */
    uint8_t *bytes;  /* The part of a frame received so far. */
    size_t size;
    size_t capacity;
    size_t frame_size; /* 0 until the header is complete. */
};

void frame_reader_init(struct frame_reader *reader, bool hello_only);
void frame_reader_release(struct frame_reader *reader);

/* Consumes bytes from the front of @input and stores the next complete frame in @frame_out. The
 * frame is valid until the next call, provided that the input's memory stays valid. A frame of size
 * 0 means that all input was consumed and more is needed.
 *
 * Returns KTH_ERR_NOMEM or an error from peer_header_decode() on failure. The stream cannot be read
 * after an error. */
enum kth_status frame_reader_next(struct frame_reader *reader, struct slice *input,
                                  struct slice *frame_out, struct error *err);

/* Returns true if the reader holds the start of a frame that is larger than any hello. On the Raft
 * channel, only an AppendEntries message can be that large. */
bool frame_reader_has_large_part(const struct frame_reader *reader);

#endif
