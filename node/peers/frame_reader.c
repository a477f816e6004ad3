#include "node/peers/frame_reader.h"

#include <stdlib.h>

#include "node/peers/peer_codec.h"
#include "raft_fsm/base/assert.h"

#define FIRST_BYTES (PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX)
/* A buffer larger than this is freed once its frame has been processed. */
#define KEPT_BYTES (256u * 1024)

static void advance(struct slice *input, size_t size)
{
    input->data += size;
    input->size -= size;
}

static enum kth_status find_size(const struct frame_reader *reader, const uint8_t *header,
                                 size_t *size_out, struct error *err)
{
    uint8_t type = 0;
    uint32_t payload_bytes = 0;
    enum kth_status status = peer_header_decode(header, &type, &payload_bytes, err);
    if (status != KTH_OK) return status;
    if (reader->hello_only && type != PEER_FRAME_HELLO) {
        return error_set(err, KTH_ERR_FORMAT,
                         "expected a handshake as the first message, got frame type %u", type);
    }
    *size_out = PEER_HEADER_BYTES + (size_t)payload_bytes;
    return KTH_OK;
}

/* Appends up to @wanted bytes of @input to the buffer. */
static enum kth_status gather(struct frame_reader *reader, struct slice *input, size_t wanted,
                              struct error *err)
{
    size_t size = input->size < wanted ? input->size : wanted;
    if (size == 0) return KTH_OK;
    if (reader->size + size > reader->capacity) {
        size_t capacity = 2 * reader->capacity;
        if (capacity > reader->frame_size) capacity = reader->frame_size;
        if (capacity < reader->size + size) capacity = reader->size + size;
        if (capacity < FIRST_BYTES) capacity = FIRST_BYTES;
        uint8_t *bytes = realloc(reader->bytes, capacity);
        if (bytes == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
        reader->bytes = bytes;
        reader->capacity = capacity;
    }
    memcpy(reader->bytes + reader->size, input->data, size);
    reader->size += size;
    advance(input, size);
    return KTH_OK;
}

static void reset(struct frame_reader *reader)
{
    if (reader->capacity > KEPT_BYTES) {
        free(reader->bytes);
        reader->bytes = NULL;
        reader->capacity = 0;
    }
    reader->size = 0;
    reader->frame_size = 0;
    reader->returned = false;
}

void frame_reader_init(struct frame_reader *reader, bool hello_only)
{
    *reader = (struct frame_reader){.hello_only = hello_only};
}

void frame_reader_release(struct frame_reader *reader)
{
    free(reader->bytes);
    *reader = (struct frame_reader){.bytes = NULL};
}

enum kth_status frame_reader_next(struct frame_reader *reader, struct slice *input,
                                  struct slice *frame_out, struct error *err)
{
    enum kth_status status = KTH_OK;
    if (reader->returned) reset(reader);
    *frame_out = slice_of(NULL, 0);

    if (reader->size == 0 && input->size >= PEER_HEADER_BYTES) {
        size_t size = 0;
        status = find_size(reader, input->data, &size, err);
        if (status != KTH_OK) return status;
        if (input->size >= size) {
            *frame_out = slice_of(input->data, size);
            advance(input, size);
            return KTH_OK;
        }
    }
    if (reader->size < PEER_HEADER_BYTES) {
        status = gather(reader, input, PEER_HEADER_BYTES - reader->size, err);
        if (status != KTH_OK || reader->size < PEER_HEADER_BYTES) return status;
        status = find_size(reader, reader->bytes, &reader->frame_size, err);
        if (status != KTH_OK) return status;
    }
    KTH_ASSERT(reader->size <= reader->frame_size);
    status = gather(reader, input, reader->frame_size - reader->size, err);
    if (status != KTH_OK) return status;
    if (reader->size == reader->frame_size) {
        *frame_out = slice_of(reader->bytes, reader->size);
        reader->returned = true;
    }
    return KTH_OK;
}

bool frame_reader_has_large_part(const struct frame_reader *reader)
{
    return reader->frame_size > FIRST_BYTES && reader->size < reader->frame_size;
}
