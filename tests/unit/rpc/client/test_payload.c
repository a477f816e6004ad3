/* test_payload.c - Tests that arguments are compressed when that helps, round-trip exactly, and
 * are checked for corruption. */
#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "rpc/client/values/payload.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

static uint8_t plain[KTH_ARGS_MAX];
static uint8_t packed[KTH_ARGS_MAX];
static uint8_t again[KTH_ARGS_MAX];

static void fill_text(size_t size)
{
    static const char text[] = "{\"to\":\"someone@example.org\",\"template\":\"welcome\"},";
    for (size_t i = 0; i < size; i++) {
        plain[i] = (uint8_t)text[i % (sizeof text - 1)];
    }
}

TEST(what_repeats_is_packed_from_513_bytes_on)
{
    static const size_t sizes[] = {513, 4096, KTH_ARGS_MAX};
    fill_text(KTH_ARGS_MAX);
    assert_int_equal(payload_pack(slice_of(plain, 0), packed), 0);
    assert_int_equal(payload_pack(slice_of(plain, PAYLOAD_PACK_MIN), packed), 0);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        size_t size = payload_pack(slice_of(plain, sizes[i]), packed);
        assert_in_range(size, 1, sizes[i] / 2);
        struct slice block = slice_of(packed, size);
        assert_int_equal(payload_size(block, (uint32_t)sizes[i]), sizes[i]);
        assert_true(payload_unpack(block, (uint32_t)sizes[i], again));
        assert_memory_equal(again, plain, sizes[i]);
    }
}

TEST(what_does_not_shrink_is_left_alone)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < 4096; i++) {
        plain[i] = (uint8_t)prng_below(&prng, 256);
    }
    assert_int_equal(payload_pack(slice_of(plain, 4096), packed), 0);
    assert_int_equal(payload_size(slice_of(plain, 4096), 0), 4096);
    assert_true(payload_unpack(slice_of(plain, 4096), 0, again));
    assert_memory_equal(again, plain, 4096);
}

TEST(damaged_blocks_are_refused_and_never_pass_their_size)
{
    struct prng prng;
    prng_init(&prng, 2);
    fill_text(4096);
    size_t size = payload_pack(slice_of(plain, 4096), packed);
    assert_false(payload_unpack(slice_of(packed, size - 1), 4096, again));
    assert_false(payload_unpack(slice_of(packed, size), 4095, again));
    assert_false(payload_unpack(slice_of(packed, size), 4097, again));
    assert_false(payload_unpack(slice_of(packed, 0), 1, again));
    for (uint32_t i = 0; i < 20000;
         i++) { /* a heap block of the size: the sanitizers watch its end */
        uint32_t raw = (uint32_t)(1 + prng_below(&prng, 600));
        uint8_t *to = malloc(raw);
        assert_non_null(to);
        packed[prng_below(&prng, size)] = (uint8_t)prng_below(&prng, 256);
        (void)payload_unpack(slice_of(packed, prng_below(&prng, size + 1)), raw, to);
        free(to);
    }
}
