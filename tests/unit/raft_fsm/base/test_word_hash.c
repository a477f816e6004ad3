

#include "raft_fsm/base/word_hash.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define WORDS 30u /* the largest record that is hashed so */

TEST(each_bit_of_a_record_changes_its_hash)
{
    struct prng random;
    uint64_t record[WORDS];
    prng_init(&random, 8);
    for (uint32_t i = 0; i < WORDS; i++) {
        record[i] = prng_u64(&random);
    }
    for (uint32_t count = 1; count <= WORDS; count++) {
        uint64_t hash = word_hash(record, count);
        for (uint32_t bit = 0; bit < count * 64; bit++) {
            record[bit / 64] ^= (uint64_t)1 << bit % 64;
            assert_true(word_hash(record, count) != hash);
            record[bit / 64] ^= (uint64_t)1 << bit % 64;
        }
    }
}

TEST(words_that_change_places_change_the_hash)
{
    uint64_t record[WORDS] = {0};
    uint64_t seen[WORDS];
    for (uint32_t i = 0; i < WORDS; i++) {
        record[i] = 1;
        seen[i] = word_hash(record, WORDS);
        record[i] = 0;
        for (uint32_t j = 0; j < i; j++) {
            assert_true(seen[i] != seen[j]);
        }
    }
}

/* An index takes the place of an entry from the upper half. */
TEST(neighbours_differ_in_the_upper_half)
{
    uint32_t used[64] = {0};
    for (uint64_t i = 0; i < 6400; i++) {
        const uint64_t id[2] = {0x0193000000000000u, i};
        used[word_hash(id, 2) >> 32 & 63]++;
    }
    for (uint32_t i = 0; i < 64; i++) {
        assert_in_range(used[i], 50, 150);
    }
}

TEST(later_words_count_by_place_and_value_unless_they_are_zero)
{
    uint64_t record[6] = {1, 2};
    uint64_t hash = word_hash(record, 2);
    assert_true(word_hash_added(hash, record, 16, 16) == hash);
    assert_true(word_hash_added(hash, record, 16, sizeof(record)) == hash);
    uint64_t seen[8];
    for (uint32_t i = 0; i < 8; i++) {
        record[2 + i / 2] = 1 + i % 2;
        seen[i] = word_hash_added(hash, record, 16, sizeof(record));
        assert_true(seen[i] ==
                    word_hash_added(hash, record, 16, 8 * (3 + i / 2))); /* zeros behind it */
        record[2 + i / 2] = 0;
        assert_true(seen[i] != hash);
        for (uint32_t j = 0; j < i; j++) {
            assert_true(seen[i] != seen[j]);
        }
    }
}
