#include "rpc/wire/frame.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/base/assert.h"

enum {
    AT_SIZE = 0,
    AT_CHECKSUM = 4,
    AT_REQUEST = 8,
    AT_TYPE = 16,
    AT_FLAGS = 18,
    AT_DEADLINE = 20
};

static_assert(AT_DEADLINE + 4 == FRAME_HEADER_BYTES, "the deadline is the header's last field");

/* Returns the checksum of a complete frame. The size field is not hashed, but it determines how
 * many bytes are hashed. */
static uint32_t checksum(const uint8_t *frame, size_t size)
{
    return (uint32_t)XXH3_64bits(frame + AT_REQUEST, size - AT_REQUEST);
}

static bool type_known(uint16_t type)
{
    return type >= FRAME_HELLO && type <= FRAME_GOODBYE;
}

size_t frame_payload_max(uint16_t type)
{
    switch (type) {
    case FRAME_HELLO: return FRAME_HELLO_BYTES_MAX;
    case FRAME_WELCOME: return FRAME_HELLO_BYTES_MAX;
    case FRAME_REQUEST: return FRAME_REQUEST_BYTES_MAX;
    case FRAME_RESULT: return FRAME_RESULT_BYTES_MAX;
    case FRAME_ERROR: return FRAME_ERROR_BYTES_MAX;
    case FRAME_GOODBYE: return FRAME_ERROR_BYTES_MAX;
    case FRAME_PING: return FRAME_PING_BYTES_MAX;
    case FRAME_PONG: return FRAME_PING_BYTES_MAX;
    default: return 0; /* FRAME_CANCEL and unknown types. */
    }
}

void frame_encode(struct buffer *to, const struct frame *frame)
{
    size_t begin = frame_begin(to);
    if (frame->payload.size > 0) buffer_put(to, frame->payload.data, frame->payload.size);
    frame_end(to, begin, frame);
}

size_t frame_begin(struct buffer *to)
{
    size_t begin = to->size;
    (void)buffer_grow(to, FRAME_HEADER_BYTES);
    return begin;
}

void frame_end(struct buffer *to, size_t begin, const struct frame *frame)
{
    if (to->failed) return;
    KTH_ASSERT(to->size >= begin + FRAME_HEADER_BYTES);
    size_t payload_size = to->size - begin - FRAME_HEADER_BYTES;
    KTH_ASSERT(type_known(frame->type));
    KTH_ASSERT(payload_size <= frame_payload_max(frame->type));

    uint8_t *at = to->data + begin;
    put_u32(at + AT_SIZE, (uint32_t)payload_size);
    put_u64(at + AT_REQUEST, frame->request_id);
    put_u16(at + AT_TYPE, frame->type);
    put_u16(at + AT_FLAGS, frame->flags);
    put_u32(at + AT_DEADLINE, frame->deadline_ms);
    put_u32(at + AT_CHECKSUM, checksum(at, to->size - begin));
}

size_t frame_peek_size(struct slice bytes, size_t payload_max)
{
    if (bytes.size < AT_SIZE + 4) return 0;
    size_t payload_size = get_u32(bytes.data + AT_SIZE);
    if (payload_size > payload_max) return SIZE_MAX;
    return FRAME_HEADER_BYTES + payload_size;
}

uint64_t frame_peek_request_id(struct slice bytes)
{
    KTH_ASSERT(bytes.size >= FRAME_HEADER_BYTES);
    return get_u64(bytes.data + AT_REQUEST);
}

enum kth_status frame_decode(struct slice bytes, struct frame *frame_out)
{
    if (bytes.size < FRAME_HEADER_BYTES) return KTH_ERR_FORMAT;
    const uint8_t *at = bytes.data;
    size_t payload_size = bytes.size - FRAME_HEADER_BYTES;
    if (get_u32(at + AT_SIZE) != payload_size) return KTH_ERR_FORMAT;
    uint16_t type = get_u16(at + AT_TYPE);
    if (!type_known(type) || payload_size > frame_payload_max(type)) return KTH_ERR_FORMAT;
    if (get_u32(at + AT_CHECKSUM) != checksum(at, bytes.size)) return KTH_ERR_FORMAT;

    *frame_out = (struct frame){
        .request_id = get_u64(at + AT_REQUEST),
        .type = type,
        .flags = get_u16(at + AT_FLAGS),
        .deadline_ms = get_u32(at + AT_DEADLINE),
        .payload = slice_of(at + FRAME_HEADER_BYTES, payload_size),
    };
    return KTH_OK;
}
