/* bytes.h - bounded reading and writing of little-endian bytes.
 *
 * A reader never reads past its end: the first read that would marks it failed and gives zero, and
 * all later reads give zero as well, so that a decoder reads all its fields and asks once at the
 * end. A slice does not own its bytes. */
#ifndef KTH_RAFT_FSM_BASE_BYTES_H
#define KTH_RAFT_FSM_BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *data; /* may be NULL if size is 0 */
    size_t size;
};

struct reader {
    const uint8_t *data;
    size_t size;
    size_t offset;
    bool failed;
};

static inline struct slice slice_of(const void *data, size_t size)
{
    return (struct slice){.data = data, .size = size};
}

static inline struct slice slice_text(const char *text)
{
    return (struct slice){.data = (const uint8_t *)text, .size = strlen(text)};
}

static inline bool slice_equal(struct slice a, struct slice b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

/* Bytewise order, a prefix before its longer form: below, equal or above 0. */
int slice_compare(struct slice a, struct slice b);

/* True if @part is in @bytes; an empty one always is. */
bool slice_contains(struct slice bytes, struct slice part);

static inline void put_u16(uint8_t *at, uint16_t v)
{
    at[0] = (uint8_t)v;
    at[1] = (uint8_t)(v >> 8);
}

static inline void put_u32(uint8_t *at, uint32_t v)
{
    put_u16(at, (uint16_t)v);
    put_u16(at + 2, (uint16_t)(v >> 16));
}

static inline void put_u64(uint8_t *at, uint64_t v)
{
    put_u32(at, (uint32_t)v);
    put_u32(at + 4, (uint32_t)(v >> 32));
}

static inline uint16_t get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] | (uint16_t)(at[1] << 8));
}

static inline uint32_t get_u32(const uint8_t *at)
{
    return (uint32_t)get_u16(at) | ((uint32_t)get_u16(at + 2) << 16);
}

static inline uint64_t get_u64(const uint8_t *at)
{
    return (uint64_t)get_u32(at) | ((uint64_t)get_u32(at + 4) << 32);
}

void reader_init(struct reader *reader, struct slice bytes);
uint8_t read_u8(struct reader *reader);
uint16_t read_u16(struct reader *reader);
uint32_t read_u32(struct reader *reader);
uint64_t read_u64(struct reader *reader);

/* The next @size bytes, in place. */
struct slice read_slice(struct reader *reader, size_t size);

/* A slice that was written by buffer_put_slice16() or _slice32(): its size, then its bytes. */
struct slice read_slice16(struct reader *reader);
struct slice read_slice32(struct reader *reader);

/* Copies the next @size bytes to @to; zeroes @to if they are not there. */
void read_copy(struct reader *reader, void *to, size_t size);

static inline size_t reader_left(const struct reader *reader)
{
    return reader->failed ? 0 : reader->size - reader->offset;
}

/* True if nothing failed and every byte was read: a decoder's last question. */
static inline bool reader_done(const struct reader *reader)
{
    return !reader->failed && reader->offset == reader->size;
}

#endif
