#include "raft_fsm/base/buffer.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_MIN 256u

void buffer_init(struct buffer *buffer, size_t size_max)
{
    KTH_ASSERT(size_max > 0);
    *buffer = (struct buffer){.size_max = size_max};
}

void buffer_release(struct buffer *buffer)
{
    free(buffer->data);
    *buffer = (struct buffer){.size_max = buffer->size_max};
}

void buffer_clear(struct buffer *buffer)
{
    buffer->size = 0;
    buffer->failed = false;
}

bool buffer_reserve(struct buffer *buffer, size_t size)
{
    KTH_ASSERT(buffer->size <= buffer->size_max);
    if (buffer->failed || size > buffer->size_max - buffer->size) {
        buffer->failed = true;
        return false;
    }
    size_t wanted = buffer->size + size;
    if (wanted <= buffer->capacity) return true;

    size_t capacity = buffer->capacity < CAPACITY_MIN ? CAPACITY_MIN : buffer->capacity;
    while (capacity < wanted && capacity <= buffer->size_max / 2) {
        capacity *= 2;
    }
    if (capacity < wanted || capacity > buffer->size_max) capacity = buffer->size_max;
    uint8_t *data = realloc(buffer->data, capacity);
    if (data == NULL) {
        buffer->failed = true;
        return false;
    }
    buffer->data = data;
    buffer->capacity = capacity;
    return true;
}

uint8_t *buffer_grow_slow_path(struct buffer *buffer, size_t size)
{
    if (!buffer_reserve(buffer, size)) return NULL;
    if (buffer->data == NULL && !buffer_reserve(buffer, 1)) return NULL;
    uint8_t *at = buffer->data + buffer->size;
    buffer->size += size;
    return at;
}

void buffer_put_u8(struct buffer *buffer, uint8_t v)
{
    uint8_t *at = buffer_grow(buffer, 1);
    if (at != NULL) *at = v;
}

void buffer_put_u16(struct buffer *buffer, uint16_t v)
{
    uint8_t *at = buffer_grow(buffer, 2);
    if (at != NULL) put_u16(at, v);
}

void buffer_put_u32(struct buffer *buffer, uint32_t v)
{
    uint8_t *at = buffer_grow(buffer, 4);
    if (at != NULL) put_u32(at, v);
}

void buffer_put_u64(struct buffer *buffer, uint64_t v)
{
    uint8_t *at = buffer_grow(buffer, 8);
    if (at != NULL) put_u64(at, v);
}

void buffer_put(struct buffer *buffer, const void *data, size_t size)
{
    if (size == 0) return;
    uint8_t *at = buffer_grow(buffer, size);
    if (at != NULL) memcpy(at, data, size);
}

void buffer_put_slice16(struct buffer *buffer, struct slice bytes)
{
    KTH_ASSERT(bytes.size <= UINT16_MAX);
    buffer_put_u16(buffer, (uint16_t)bytes.size);
    buffer_put(buffer, bytes.data, bytes.size);
}

void buffer_put_slice32(struct buffer *buffer, struct slice bytes)
{
    KTH_ASSERT(bytes.size <= UINT32_MAX);
    buffer_put_u32(buffer, (uint32_t)bytes.size);
    buffer_put(buffer, bytes.data, bytes.size);
}

uint8_t *buffer_take(struct buffer *buffer, size_t *size_out)
{
    uint8_t *data = buffer->data;
    *size_out = buffer->size;
    *buffer = (struct buffer){.size_max = buffer->size_max};
    return data;
}
