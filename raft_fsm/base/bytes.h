/* bytes.h - Byte slices, little-endian integers and a bounds-checked reader.
 *
 * A slice refers to bytes that it does not own. A reader never reads past the end of its input.
 * Instead it marks itself as failed and returns zero from that read and all later reads. A decoder
 * can therefore read all its fields and check for failure once at the end. */
#ifndef KTH_RAFT_FSM_BASE_BYTES_H
#define KTH_RAFT_FSM_BASE_BYTES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *data; /* May be NULL if size is 0. */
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

/* Compares two slices bytewise and returns a negative, zero or positive value, like memcmp(). A
 * prefix sorts before the longer slice. */
int slice_compare(struct slice a, struct slice b);

/* Returns true if @bytes contains @part. An empty @part always matches. */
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

/* Returns the next @size bytes without copying them. */
struct slice read_slice(struct reader *reader, size_t size);

/* Reads a length-prefixed slice, as written by buffer_put_slice16() or buffer_put_slice32(). */
struct slice read_slice16(struct reader *reader);
struct slice read_slice32(struct reader *reader);

/* Copies the next @size bytes to @to. Fills @to with zeros if the input is too short. */
void read_copy(struct reader *reader, void *to, size_t size);

static inline size_t reader_left(const struct reader *reader)
{
    return reader->failed ? 0 : reader->size - reader->offset;
}

/* Returns true if every byte was read and no read failed. Decoders call this last. */
static inline bool reader_done(const struct reader *reader)
{
    return !reader->failed && reader->offset == reader->size;
}

#endif
