/* test_frame_reader.c - Tests reassembling frames from a stream that is split at any position. */
#include <stdlib.h>
#include <string.h>

#include "node/peers/frame_reader.h"
#include "node/peers/peer_codec.h"
#include "tests/support/test.h"
#include "tests/unit/node/peers/samples.h"

struct fixture {
    struct sample samples[SAMPLES_MAX];
    size_t count;
    uint8_t *bytes; /* all samples, one after the other */
    size_t size;
    struct frame_reader reader;
};

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    assert_non_null(fixture);
    fixture->count = samples_make(fixture->samples);
    for (size_t i = 0; i < fixture->count; i++)
        fixture->size += fixture->samples[i].size;
    fixture->bytes = malloc(fixture->size);
    assert_non_null(fixture->bytes);
    size_t at = 0;
    for (size_t i = 0; i < fixture->count; i++) {
        memcpy(fixture->bytes + at, fixture->samples[i].frame, fixture->samples[i].size);
        at += fixture->samples[i].size;
    }
    frame_reader_init(&fixture->reader, false);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    frame_reader_release(&fixture->reader);
    samples_free(fixture->samples, fixture->count);
    free(fixture->bytes);
    free(fixture);
    return 0;
}

/* Feeds bytes [from, to) and expects the next samples from *@next on to come out. */
static void feed(struct fixture *fixture, size_t from, size_t to, size_t *next)
{
    struct slice input = slice_of(fixture->bytes + from, to - from);
    struct error err;
    for (;;) {
        struct slice frame;
        assert_int_equal(frame_reader_next(&fixture->reader, &input, &frame, &err), KTH_OK);
        if (frame.size == 0) break;
        assert_true(*next < fixture->count);
        const struct sample *sample = &fixture->samples[*next];
        assert_true(slice_equal(frame, slice_of(sample->frame, sample->size)));
        (*next)++;
    }
    assert_int_equal(input.size, 0);
}

TEST(frames_come_out_wherever_the_stream_was_cut_in_two)
{
    struct fixture *fixture = *state;
    for (size_t cut = 0; cut <= fixture->size; cut++) {
        size_t next = 0;
        feed(fixture, 0, cut, &next);
        feed(fixture, cut, fixture->size, &next);
        assert_int_equal(next, fixture->count);
    }
}

TEST(frames_come_out_of_pieces_of_any_size)
{
    struct fixture *fixture = *state;
    for (size_t piece = 1; piece < 80; piece++) {
        size_t next = 0;
        for (size_t at = 0; at < fixture->size; at += piece) {
            size_t end = at + piece < fixture->size ? at + piece : fixture->size;
            feed(fixture, at, end, &next);
        }
        assert_int_equal(next, fixture->count);
    }
}

TEST(memory_grows_with_what_came_not_with_what_was_announced)
{
    struct fixture *fixture = *state;
    struct error err;
    struct slice frame;
    size_t size = PEER_HEADER_BYTES + PEER_FRAME_BYTES_MAX;
    uint8_t *bytes = calloc(1, size);
    assert_non_null(bytes);
    memcpy(bytes, fixture->samples[1].frame, PEER_HEADER_BYTES);
    put_u32(bytes + 4, PEER_FRAME_BYTES_MAX);
    put_u16(bytes + 8, PEER_FRAME_RAFT);
    for (size_t at = 0; at < size;) {
        size_t piece = size - at < 50000 ? size - at : 50000;
        struct slice input = slice_of(bytes + at, piece);
        assert_int_equal(frame_reader_next(&fixture->reader, &input, &frame, &err), KTH_OK);
        at += piece;
        assert_true(fixture->reader.capacity <= 2 * at + 2048);
        assert_int_equal(frame.size, at == size ? size : 0);
    }
    struct slice nothing = slice_of(NULL, 0);
    assert_int_equal(frame_reader_next(&fixture->reader, &nothing, &frame, &err), KTH_OK);
    assert_int_equal(fixture->reader.capacity, 0); /* given back */
    free(bytes);
}

TEST(a_stranger_may_announce_nothing_but_a_hello)
{
    struct fixture *fixture = *state;
    for (size_t i = 0; i < fixture->count; i++) {
        for (size_t piece = 1; piece <= PEER_HEADER_BYTES; piece += PEER_HEADER_BYTES - 1) {
            struct frame_reader reader;
            struct error err;
            struct slice frame = slice_of(NULL, 0);
            enum kth_status status = KTH_OK;
            frame_reader_init(&reader, true);
            for (size_t at = 0; at < PEER_HEADER_BYTES && status == KTH_OK; at += piece) {
                struct slice input = slice_of(fixture->samples[i].frame + at, piece);
                status = frame_reader_next(&reader, &input, &frame, &err);
            }
            assert_int_equal(status, i == 0 ? KTH_OK : KTH_ERR_FORMAT);
            assert_true(reader.capacity <= PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX);
            frame_reader_release(&reader);
        }
    }
}

TEST(a_header_that_makes_no_sense_is_refused_in_place_and_in_pieces)
{
    struct fixture *fixture = *state;
    struct error err;
    struct slice frame;
    fixture->bytes[0] ^= 1;
    struct slice input = slice_of(fixture->bytes, fixture->size);
    assert_int_equal(frame_reader_next(&fixture->reader, &input, &frame, &err), KTH_ERR_FORMAT);
    input = slice_of(fixture->bytes, 10);
    assert_int_equal(frame_reader_next(&fixture->reader, &input, &frame, &err), KTH_OK);
    input = slice_of(fixture->bytes + 10, 14);
    assert_int_equal(frame_reader_next(&fixture->reader, &input, &frame, &err), KTH_ERR_FORMAT);
}

EACH_TEST_WITH(set_up, tear_down)
