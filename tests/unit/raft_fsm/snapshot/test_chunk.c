/* test_chunk.c - Tests that invalid snapshot chunks are rejected even if their checksum is
 * valid. */
#include <stdlib.h>
#include <string.h>

#include <xxhash.h>

#include "raft_fsm/snapshot/chunk.h"
#include "raft_fsm/snapshot/snapshot_format.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

struct chunk {
    uint8_t kind;
    uint32_t number;
    uint32_t raw;
    uint32_t stored;
};

/* Appends a chunk that says @chunk and has stored bytes of @fill, under a right checksum. */
static void put_chunk(struct buffer *to, struct chunk chunk, uint8_t fill)
{
    uint8_t *at = buffer_grow(to, CHUNK_HEADER_BYTES + chunk.stored);
    assert_non_null(at);
    memcpy(at, snapshot_magic, 4);
    at[4] = SNAPSHOT_VERSION;
    at[5] = chunk.kind;
    put_u16(at + 6, 0);
    put_u32(at + 8, chunk.number);
    put_u32(at + 12, chunk.raw);
    put_u32(at + 16, chunk.stored);
    memset(at + CHUNK_HEADER_BYTES, fill, chunk.stored);
    put_u64(at + 20,
            XXH3_64bits_withSeed(at + CHUNK_HEADER_BYTES, chunk.stored, XXH3_64bits(at, 20)));
}

static enum kth_status take_all(void *context, struct slice stream, size_t *taken_out)
{
    if (context != NULL) buffer_put(context, stream.data, stream.size);
    *taken_out = stream.size;
    return KTH_OK;
}

static enum kth_status take_nothing(void *context, struct slice stream, size_t *taken_out)
{
    (void)context;
    (void)stream;
    *taken_out = 0;
    return KTH_OK;
}

/* Reads @bytes as one piece, puts what it was into @stream (may be NULL), and releases @bytes. */
static enum kth_status read_all(struct buffer *bytes, struct buffer *stream)
{
    struct chunk_reader reader;
    chunk_reader_init(&reader);
    enum kth_status status = chunk_read(&reader, buffer_slice(bytes), take_all, stream);
    chunk_reader_release(&reader);
    buffer_release(bytes);
    return status;
}

static enum kth_status read_one(struct chunk chunk)
{
    struct buffer bytes;
    buffer_init(&bytes, 1u << 20);
    put_chunk(&bytes, chunk, 0);
    return read_all(&bytes, NULL);
}

TEST(sizes_and_numbers_are_checked_under_a_right_checksum)
{
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, 10, 10}), KTH_OK);
    assert_int_equal(read_one((struct chunk){CHUNK_END, 0, 0, 0}), KTH_OK);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 1, 10, 10}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, 0, 0}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_END, 0, 10, 10}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){3, 0, 10, 10}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, 10, 11}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, 10, 0}), KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, CHUNK_RAW_MAX, CHUNK_RAW_MAX}), KTH_OK);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, CHUNK_RAW_MAX + 1, 10}),
                     KTH_ERR_FORMAT);
    assert_int_equal(read_one((struct chunk){CHUNK_DATA, 0, UINT32_MAX, 10}), KTH_ERR_FORMAT);
}

TEST(bytes_that_are_no_block_of_that_size_are_corrupt)
{
    for (uint32_t fill = 0; fill < 256; fill++) {
        struct buffer bytes;
        buffer_init(&bytes, 1u << 20);
        put_chunk(&bytes, (struct chunk){CHUNK_DATA, 0, 200000, 50}, (uint8_t)fill);
        assert_int_equal(read_all(&bytes, NULL), KTH_ERR_CORRUPT);
    }
    static const uint8_t block[] = {0x10, 'x'}; /* one literal: a block, but of one byte */
    struct buffer bytes;
    buffer_init(&bytes, 1u << 20);
    put_chunk(&bytes, (struct chunk){CHUNK_DATA, 0, 3, 2}, 0);
    memcpy(bytes.data + CHUNK_HEADER_BYTES, block, 2);
    put_u64(bytes.data + 20, XXH3_64bits_withSeed(block, 2, XXH3_64bits(bytes.data, 20)));
    assert_int_equal(read_all(&bytes, NULL), KTH_ERR_CORRUPT);
}

TEST(a_chunk_that_comes_twice_or_after_the_end_is_refused)
{
    struct buffer bytes;
    buffer_init(&bytes, 1u << 20);
    put_chunk(&bytes, (struct chunk){CHUNK_DATA, 0, 10, 10}, 1);
    put_chunk(&bytes, (struct chunk){CHUNK_DATA, 0, 10, 10}, 1);
    assert_int_equal(read_all(&bytes, NULL), KTH_ERR_FORMAT);
    put_chunk(&bytes, (struct chunk){CHUNK_END, 0, 0, 0}, 0);
    put_chunk(&bytes, (struct chunk){CHUNK_DATA, 1, 10, 10}, 1);
    assert_int_equal(read_all(&bytes, NULL), KTH_ERR_FORMAT);
}

TEST(a_record_that_never_ends_is_refused_before_it_takes_much_memory)
{
    struct chunk_reader reader;
    enum kth_status status = KTH_OK;
    uint32_t number = 0;
    chunk_reader_init(&reader);
    while (status == KTH_OK && number < 100) {
        struct buffer bytes;
        buffer_init(&bytes, 1u << 20);
        put_chunk(&bytes, (struct chunk){CHUNK_DATA, number++, CHUNK_RAW_MAX, CHUNK_RAW_MAX}, 0);
        status = chunk_read(&reader, buffer_slice(&bytes), take_nothing, NULL);
        buffer_release(&bytes);
    }
    assert_int_equal(status, KTH_ERR_FORMAT);
    assert_true(number < 10);
    chunk_reader_release(&reader);
}

static enum kth_status keep(void *context, struct slice piece)
{
    assert_true(piece.size <= FSM_SNAPSHOT_PIECE_MAX);
    buffer_put(context, piece.data, piece.size);
    return KTH_OK;
}

TEST(what_was_written_is_read_again_whether_it_packs_or_not)
{
    struct prng prng;
    size_t size = 3u * CHUNK_RAW_MAX + 17;
    uint8_t *data = calloc(1, size);
    prng_init(&prng, 6);
    prng_fill(&prng, data + CHUNK_RAW_MAX, CHUNK_RAW_MAX); /* zeros, noise, zeros */
    struct buffer bytes;
    struct buffer stream;
    struct chunk_writer writer;
    buffer_init(&bytes, 4u << 20);
    buffer_init(&stream, 4u << 20);
    assert_int_equal(chunk_writer_init(&writer, keep, &bytes), KTH_OK);
    for (size_t at = 0; at < size;) {
        size_t part = 1 + prng_below(&prng, 100000);
        if (part > size - at) part = size - at;
        chunk_write(&writer, data + at, part);
        at += part;
    }
    assert_int_equal(chunk_write_end(&writer), KTH_OK);
    assert_int_equal(writer.number, 5);
    chunk_writer_release(&writer);
    assert_true(bytes.size < CHUNK_RAW_MAX + 10000);
    assert_int_equal(read_all(&bytes, &stream), KTH_OK);
    assert_int_equal(stream.size, size);
    assert_memory_equal(stream.data, data, size);
    buffer_release(&stream);
    free(data);
}
