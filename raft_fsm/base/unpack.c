/* unpack.c - Decodes the LZ4 block format (see lz4_Block_format.md in the LZ4 sources).
 *
 * A block is a series of sequences. Each sequence is {u8 literal and match lengths, extra literal
 * length bytes, literals, u16 offset, extra match length bytes}. The last sequence ends after its
 * literals. */
#include "raft_fsm/base/unpack.h"

/* A length field with this value continues in extra bytes. The first byte below 255 is the last
 * extra byte. */
#define LENGTH_LONG 15u
#define MATCH_MIN   4u

/* Adds any extra length bytes to @length and returns the sum. Each input byte adds at most 255, so
 * the sum cannot overflow. */
static size_t read_length(struct reader *block, size_t length)
{
    if (length < LENGTH_LONG) return length;
    uint8_t more;
    do {
        more = read_u8(block);
        length += more;
    } while (more == UINT8_MAX);
    return length;
}

/* Copies a match of @length bytes that starts @offset bytes before @at. The match may overlap its
 * own output, so it is copied in non-overlapping pieces that double in size. */
static void repeat(uint8_t *at, size_t offset, size_t length)
{
    const uint8_t *from = at - offset;
    while (length > 0) {
        size_t size = (size_t)(at - from);
        if (size > length) size = length;
        memcpy(at, from, size);
        at += size;
        length -= size;
    }
}

bool unpack(struct slice block, uint8_t *to, size_t size)
{
    struct reader reader;
    size_t done = 0;
    reader_init(&reader, block);
    while (reader_left(&reader) > 0) {
        uint8_t lengths = read_u8(&reader);
        struct slice literals = read_slice(&reader, read_length(&reader, lengths >> 4));
        if (reader.failed || literals.size > size - done) return false;
        if (literals.size > 0) memcpy(to + done, literals.data, literals.size);
        done += literals.size;
        if (reader_left(&reader) == 0) break;
        size_t offset = read_u16(&reader);
        size_t length = read_length(&reader, lengths & 15u) + MATCH_MIN;
        if (reader.failed || offset == 0 || offset > done || length > size - done) return false;
        repeat(to + done, offset, length);
        done += length;
    }
    return done == size;
}
