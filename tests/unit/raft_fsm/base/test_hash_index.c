#include <stdlib.h>

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define SLOTS 20000u

static bool holds(const struct hash_index *index, uint64_t hash, uint32_t slot)
{
    struct hash_probe probe;
    uint32_t at = hash_index_first(index, hash, &probe);
    while (at != SLOT_NONE && at != slot) {
        at = hash_index_next(index, &probe);
    }
    return at == slot;
}

/* Many slots share a hash if @spread is small. */
static uint64_t hash_of(uint32_t slot, uint64_t spread)
{
    return (slot * 0x9e3779b97f4a7c15u) % spread << 32;
}

static void fill_and_drain(uint64_t spread, uint32_t slots)
{
    struct hash_index index;
    struct prng prng;
    bool *in = calloc(slots, sizeof(bool));
    uint32_t count = 0;
    prng_init(&prng, spread);
    hash_index_init(&index);
    for (uint32_t phase = 0; phase < 3; phase++) { /* grow, waver, shrink */
        for (uint32_t i = 0; i < slots * 2; i++) {
            uint32_t slot = (uint32_t)prng_below(&prng, slots);
            bool add = prng_percent(&prng, phase == 0 ? 90 : phase == 1 ? 50 : 5);
            if (add != in[slot]) {
                if (add) {
                    hash_index_insert(&index, hash_of(slot, spread), slot);
                } else {
                    hash_index_remove(&index, hash_of(slot, spread), slot);
                }
                in[slot] = add;
                count += add ? 1u : UINT32_MAX;
            }
            slot = (uint32_t)prng_below(&prng, slots);
            assert_int_equal(holds(&index, hash_of(slot, spread), slot), in[slot]);
            assert_int_equal(index.count, count);
        }
        for (uint32_t slot = 0; slot < slots; slot++) {
            assert_int_equal(holds(&index, hash_of(slot, spread), slot), in[slot]);
        }
    }
    assert_true(hash_index_bytes(&index) < slots * 16u);
    hash_index_release(&index);
    free(in);
}

TEST(what_was_inserted_is_found_until_it_is_removed)
{
    fill_and_drain(UINT32_MAX, SLOTS);
}

TEST(many_slots_under_few_hashes_are_told_apart)
{
    fill_and_drain(50, 1500);
}

TEST(growing_moves_a_few_entries_at_a_time)
{
    struct hash_index index;
    hash_index_init(&index);
    uint32_t slot = 0;
    while (slot < 100000 && index.old.entry == NULL) {
        hash_index_insert(&index, hash_of(slot, UINT32_MAX), slot);
        slot++;
        if (slot < 50000 && index.old.entry != NULL) { /* wait for a large one */
            while (index.old.entry != NULL) {
                hash_index_insert(&index, hash_of(slot, UINT32_MAX), slot);
                slot++;
            }
        }
    }
    assert_non_null(index.old.entry);
    uint32_t before = index.old_next;
    hash_index_insert(&index, hash_of(slot, UINT32_MAX), slot);
    assert_true(index.old_next > before);
    assert_true(index.old_next - before <= 32);
    for (uint32_t i = 0; i <= slot; i++) {
        assert_true(holds(&index, hash_of(i, UINT32_MAX), i));
    }
    hash_index_release(&index);
}

TEST(a_larger_table_is_taken_before_it_is_needed)
{
    struct hash_index index;
    uint32_t taken_at = 0;
    hash_index_init(&index);
    hash_index_reserve(&index, 40000);
    const uint64_t *first = index.now.entry;
    const uint64_t *next = NULL;
    for (uint32_t slot = 0; index.now.entry == first; slot++) {
        if (next == NULL) taken_at = slot;
        next = index.next.entry;
        hash_index_insert(&index, hash_of(slot, UINT32_MAX), slot);
    }
    assert_ptr_equal(index.now.entry, next);
    assert_true(index.count - taken_at > 2000); /* a twentieth of what it holds */
    assert_null(index.next.entry);
    hash_index_release(&index);
}

TEST(an_empty_index_finds_nothing)
{
    struct hash_index index;
    struct hash_probe probe;
    hash_index_init(&index);
    assert_int_equal(hash_index_first(&index, 7, &probe), SLOT_NONE);
    hash_index_reserve(&index, 1000);
    assert_int_equal(hash_index_first(&index, 7, &probe), SLOT_NONE);
    hash_index_release(&index);
}

TEST(removing_what_is_not_there_is_a_bug_of_the_caller)
{
    struct hash_index index;
    hash_index_init(&index);
    hash_index_insert(&index, 1, 1);
    expect_assert_failure(hash_index_remove(&index, 1, 2));
    hash_index_release(&index);
}
