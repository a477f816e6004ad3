/* buffer.h - growable bytes with a cap.
 *
 * A write that would pass the cap, or for which there is no memory, marks the buffer failed; later
 * writes do nothing. An encoder writes all its fields and asks once at the end.
 * Owner: whoever called buffer_init(); buffer_release() frees. One thread. */
#ifndef KTH_RAFT_FSM_BASE_BUFFER_H
#define KTH_RAFT_FSM_BASE_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

struct buffer {
    uint8_t *data;
    size_t size;
    size_t capacity; /* never above size_max */
    size_t size_max;
    bool failed; /* the cap was reached or memory ran out */
};

/* An empty buffer that never holds more than @size_max bytes; takes no memory yet. */
void buffer_init(struct buffer *buffer, size_t size_max);
void buffer_release(struct buffer *buffer);

/* Empties it, keeps its memory, forgets a failure. */
void buffer_clear(struct buffer *buffer);

/* The part of buffer_grow() that may take memory. */
uint8_t *buffer_grow_slow_path(struct buffer *buffer, size_t size);

/* Makes room for @size more bytes, appends them uninitialised and returns where they begin (valid
 * until the next write). NULL: failed. */
static inline uint8_t *buffer_grow(struct buffer *buffer, size_t size)
{
    if (buffer->failed || size >= buffer->capacity - buffer->size) {
        return buffer_grow_slow_path(buffer, size);
    }
    uint8_t *at = buffer->data + buffer->size;
    buffer->size += size;
    return at;
}

/* Room for @size more bytes without appending them; false: failed. */
bool buffer_reserve(struct buffer *buffer, size_t size);

void buffer_put_u8(struct buffer *buffer, uint8_t v);
void buffer_put_u16(struct buffer *buffer, uint16_t v);
void buffer_put_u32(struct buffer *buffer, uint32_t v);
void buffer_put_u64(struct buffer *buffer, uint64_t v);
void buffer_put(struct buffer *buffer, const void *data, size_t size);

/* The size as u16 or u32, then the bytes. Requires: the size fits. */
void buffer_put_slice16(struct buffer *buffer, struct slice bytes);
void buffer_put_slice32(struct buffer *buffer, struct slice bytes);

/* Takes the memory out of @buffer, which is empty afterwards; free() it. NULL if it was empty. */
uint8_t *buffer_take(struct buffer *buffer, size_t *size_out);

static inline struct slice buffer_slice(const struct buffer *buffer)
{
    return slice_of(buffer->data, buffer->size);
}

#endif
