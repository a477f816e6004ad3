/* test_unpack.c - Tests valid and corrupt LZ4 blocks. AddressSanitizer also catches buffer
 * overruns. */
#include <stdio.h>
#include <stdlib.h>

#include <lz4.h>

#include "raft_fsm/base/unpack.h"
#include "tests/support/packed.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define SIZE_MAX_TRIED 70000u /* offsets reach 65,535 back */

static uint8_t text[SIZE_MAX_TRIED];
static uint8_t block[LZ4_COMPRESSBOUND(SIZE_MAX_TRIED)];

/* Something between records of a file and noise. */
static void fill(struct prng *prng)
{
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (uint8_t)('a' + i % 7 * (i / 1000 % 3));
        if (prng_percent(prng, 5)) text[i] = (uint8_t)prng_u64(prng);
    }
}

/* With memory that ends where it ends. */
static bool unpacks(struct slice packed, size_t size)
{
    uint8_t *to = malloc(size == 0 ? 1 : size);
    assert_non_null(to);
    bool is_sound = unpack(packed, to, size);
    if (is_sound) is_sound = memcmp(to, text, size) == 0;
    free(to);
    return is_sound;
}

TEST(what_lz4_packs_is_unpacked)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int effort = 1; effort < 40; effort += 3) {
        fill(&prng);
        int size = (int)prng_between(&prng, 1, sizeof text);
        int packed =
            LZ4_compress_fast((const char *)text, (char *)block, size, sizeof block, effort);
        assert_true(packed > 0);
        assert_true(unpacks(slice_of(block, (size_t)packed), (size_t)size));
    }
}

TEST(one_content_may_be_packed_in_several_ways)
{
    memset(text, 'x', sizeof text);
    for (unsigned first = 1; first <= PACKED_FIRST_MAX; first++) {
        for (size_t size = PACKED_SIZE_MIN; size < 600; size++) {
            assert_true(unpacks(packed_fill('x', size, first), size));
        }
    }
}

TEST(a_block_of_another_size_is_refused)
{
    memset(text, 'x', sizeof text);
    struct slice sound = packed_fill('x', 1000, 3);
    assert_true(unpacks(sound, 1000));
    assert_false(unpacks(sound, 999));
    assert_false(unpacks(sound, 1001));
    for (size_t size = 0; size < sound.size; size++) { /* cut */
        assert_false(unpacks(slice_of(sound.data, size), 1000));
    }
}

TEST(offsets_lead_to_what_is_there)
{
    uint8_t to[64];
    /* One literal, a match of 4, no more. */
    assert_true(unpack(slice_of("\x10"
                                "a"
                                "\x01\x00",
                                4),
                       to, 5));
    assert_memory_equal(to, "aaaaa", 5);
    assert_false(unpack(slice_of("\x10"
                                 "a"
                                 "\x00\x00",
                                 4),
                        to, 5));
    assert_false(unpack(slice_of("\x10"
                                 "a"
                                 "\x02\x00",
                                 4),
                        to, 5));
    assert_false(unpack(slice_of("\x00"
                                 "\x01\x00",
                                 3),
                        to, 4));
}

TEST(any_bytes_are_refused_or_fill_what_was_said)
{
    struct prng prng;
    prng_init(&prng, 7);
    for (unsigned i = 0; i < 20000; i++) {
        uint8_t bytes[24];
        size_t size = (size_t)prng_below(&prng, 300);
        for (size_t k = 0; k < sizeof bytes; k++) {
            bytes[k] = (uint8_t)(prng_percent(&prng, 50) ? prng_below(&prng, 4) : prng_u64(&prng));
        }
        (void)unpacks(slice_of(bytes, (size_t)prng_below(&prng, sizeof bytes + 1)), size);
    }
}
