/* buffer.h - A growable byte buffer with a maximum size.
 *
 * If a write would exceed the maximum size or an allocation fails, the buffer is marked as failed
 * and ignores later writes. An encoder can therefore write all its fields and check for failure
 * once at the end.
 *
 * The caller of buffer_init() owns the buffer and frees its memory with buffer_release(). Not
 * thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_BUFFER_H
#define KTH_RAFT_FSM_BASE_BUFFER_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

struct buffer {
    uint8_t *data;
    size_t size;
    size_t capacity; /* Never exceeds size_max. */
    size_t size_max;
    bool failed; /* A write exceeded size_max, or an allocation failed. */
};

/* Initializes an empty buffer that can grow to @size_max bytes. Does not allocate. */
void buffer_init(struct buffer *buffer, size_t size_max);
void buffer_release(struct buffer *buffer);

/* Empties the buffer and clears its failed flag, but keeps the allocated memory. */
void buffer_clear(struct buffer *buffer);

/* Implements the slow path of buffer_grow(), which may allocate. */
uint8_t *buffer_grow_slow_path(struct buffer *buffer, size_t size);

/* Appends @size uninitialized bytes. Returns a pointer to them that is valid until the next write,
 * or NULL on failure. */
static inline uint8_t *buffer_grow(struct buffer *buffer, size_t size)
{
    if (buffer->failed || size >= buffer->capacity - buffer->size) {
        return buffer_grow_slow_path(buffer, size);
    }
    uint8_t *at = buffer->data + buffer->size;
    buffer->size += size;
    return at;
}

/* Reserves capacity for @size more bytes without appending them. Returns false on failure. */
bool buffer_reserve(struct buffer *buffer, size_t size);

void buffer_put_u8(struct buffer *buffer, uint8_t v);
void buffer_put_u16(struct buffer *buffer, uint16_t v);
void buffer_put_u32(struct buffer *buffer, uint32_t v);
void buffer_put_u64(struct buffer *buffer, uint64_t v);
void buffer_put(struct buffer *buffer, const void *data, size_t size);

/* Appends the length as a u16 or u32, followed by the bytes. The length must fit in that type. */
void buffer_put_slice16(struct buffer *buffer, struct slice bytes);
void buffer_put_slice32(struct buffer *buffer, struct slice bytes);

/* Transfers ownership of the contents to the caller, who must free() them, and leaves @buffer
 * empty. Returns NULL if the buffer has no allocated memory. */
uint8_t *buffer_take(struct buffer *buffer, size_t *size_out);

static inline struct slice buffer_slice(const struct buffer *buffer)
{
    return slice_of(buffer->data, buffer->size);
}

#endif
