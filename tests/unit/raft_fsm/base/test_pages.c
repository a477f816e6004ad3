#include <string.h>

#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/containers/pages.h"
#include "tests/support/test.h"

struct record {
    uint64_t value;
    uint8_t rest[120];
};

struct table {
    struct cow cow;
    struct pages pages;
    struct frozen_pages frozen;
};

static int setup(void **state)
{
    static struct table table;
    cow_init(&table.cow);
    pages_init(&table.pages, &table.cow, sizeof(struct record));
    *state = &table;
    return 0;
}

static int teardown(void **state)
{
    struct table *table = *state;
    pages_release(&table->pages);
    cow_release(&table->cow);
    return 0;
}

static uint64_t value_at(const struct table *table, uint32_t slot)
{
    const struct record *record = pages_at(&table->pages, slot);
    return record->value;
}

static void set(struct table *table, uint32_t slot, uint64_t value)
{
    struct record *record = pages_edit(&table->pages, slot);
    record->value = value;
}

static uint64_t frozen_at(const struct table *table, uint32_t slot)
{
    const struct record *record = frozen_pages_at(&table->frozen, slot);
    return record == NULL ? 0 : record->value;
}

static void fill(struct table *table, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t slot = pages_take_slot(&table->pages);
        assert_int_equal(slot, i);
        assert_int_equal(value_at(table, slot), 0);
        set(table, slot, slot + 1);
    }
}

static void freeze(struct table *table)
{
    assert_true(pages_freeze(&table->pages, &table->frozen));
    cow_freeze(&table->cow);
}

static void thaw(struct table *table)
{
    cow_thaw(&table->cow);
    pages_thaw(&table->pages, &table->frozen);
}

TEST(a_frozen_table_keeps_what_it_saw)
{
    struct table *table = *state;
    fill(table, 2000);
    freeze(table);
    for (uint32_t slot = 0; slot < 2000; slot += 3) {
        set(table, slot, 7);
    }
    uint32_t added = pages_take_slot(&table->pages);
    set(table, added, 99);
    for (uint32_t slot = 0; slot < 2000; slot++) {
        assert_int_equal(frozen_at(table, slot), slot + 1);
        assert_int_equal(value_at(table, slot), slot % 3 == 0 ? 7 : slot + 1);
    }
    thaw(table);
    assert_int_equal(value_at(table, 3), 7);
    assert_int_equal(value_at(table, 4), 5);
}

TEST(a_page_is_copied_once_and_only_if_it_is_shared)
{
    struct table *table = *state;
    fill(table, 2000);
    const void *before = pages_at(&table->pages, 0);
    set(table, 0, 5);
    assert_ptr_equal(pages_at(&table->pages, 0), before); /* nothing is frozen */
    freeze(table);
    set(table, 0, 6);
    const void *copy = pages_at(&table->pages, 0);
    assert_ptr_not_equal(copy, before);
    set(table, 1, 6);
    assert_ptr_equal(pages_at(&table->pages, 0), copy);
    thaw(table);
    set(table, 0, 7);
    assert_ptr_equal(pages_at(&table->pages, 0), copy);
}

TEST(freed_slots_are_zeroed_and_used_again)
{
    struct table *table = *state;
    fill(table, 10);
    pages_free_slot(&table->pages, 3);
    assert_int_equal(table->pages.used, 9);
    assert_int_equal(value_at(table, 3), 0);
    assert_int_equal(pages_take_slot(&table->pages), 3);
    assert_int_equal(pages_take_slot(&table->pages), 10);
}

TEST(a_page_without_records_is_given_back_and_comes_again)
{
    struct table *table = *state;
    fill(table, 2000);
    uint32_t per_page = 1u << table->pages.shift;
    for (uint32_t slot = 0; slot < per_page; slot++) {
        pages_free_slot(&table->pages, slot);
    }
    assert_null(table->pages.page[0].data);
    assert_null(pages_peek(&table->pages, 1));
    assert_int_equal(value_at(table, per_page), per_page + 1);
    uint32_t slot = pages_take_slot(&table->pages);
    assert_true(slot < per_page);
    assert_int_equal(value_at(table, slot), 0);
}

TEST(a_frozen_page_outlives_its_records)
{
    struct table *table = *state;
    fill(table, 600);
    freeze(table);
    for (uint32_t slot = 0; slot < 600; slot++) {
        pages_free_slot(&table->pages, slot);
    }
    for (uint32_t i = 0; i < 100; i++) {
        set(table, pages_take_slot(&table->pages), 1000);
    }
    for (uint32_t slot = 0; slot < 600; slot++) {
        assert_int_equal(frozen_at(table, slot), slot + 1);
    }
    thaw(table);
}

TEST(the_only_record_of_a_frozen_page_may_go)
{
    struct table *table = *state;
    fill(table, 1);
    freeze(table);
    pages_free_slot(&table->pages, 0);
    assert_int_equal(frozen_at(table, 0), 1);
    set(table, pages_take_slot(&table->pages), 5);
    assert_int_equal(frozen_at(table, 0), 1);
    thaw(table);
    assert_int_equal(value_at(table, 0), 5);
}

#define OLD 1200u

/* Blobs that an open snapshot reads. */
static void freeze_blobs(struct table *table, struct blob **old)
{
    for (uint32_t i = 0; i < OLD; i++) {
        old[i] = blob_new(&table->cow, 16);
        memset(old[i]->data, 0x5a, 16);
    }
    freeze(table);
}

static void free_blobs(struct table *table, struct blob **old, uint32_t from, uint32_t count)
{
    for (uint32_t i = from; i < from + count; i++) {
        blob_free(&table->cow, old[i]);
        assert_int_equal(old[i]->data[15], 0x5a); /* the sanitizer would see a free */
    }
}

TEST(a_blob_freed_under_a_snapshot_waits_for_its_end)
{
    struct table *table = *state;
    struct blob *old[OLD];
    freeze_blobs(table, old);
    struct blob *young = blob_new(&table->cow, 16);
    blob_free(&table->cow, young); /* not seen by the snapshot: freed at once */
    assert_null(table->cow.held);
    for (uint32_t i = 0; i < OLD; i += 100) {
        free_blobs(table, old, i, 100);
        cow_drain(&table->cow, 100);
    }
    assert_int_equal(old[0]->data[15], 0x5a);
    thaw(table);
    assert_null(table->cow.held);
    assert_non_null(table->cow.waiting);
    uint32_t steps = 0;
    while (table->cow.waiting != NULL) {
        cow_drain(&table->cow, 100);
        assert_true(++steps <= 13);
    }
    assert_true(steps >= 12);
    blob_free(&table->cow, NULL);
}

/* C49. While snapshots are taken all the time, a log entry may retire more pages than it frees. */
TEST(c49_what_waits_comes_to_an_end_under_the_next_snapshot)
{
    struct table *table = *state;
    struct blob *old[OLD];
    for (uint32_t round = 0; round < 3; round++) {
        freeze_blobs(table, old);
        for (uint32_t i = 0; i < OLD; i += 400) {
            free_blobs(table, old, i, 400);
            cow_drain(&table->cow, 10);
        }
        assert_null(table->cow.waiting); /* what the snapshot before this one had read */
        thaw(table);
        assert_non_null(table->cow.waiting);
    }
}

EACH_TEST_WITH(setup, teardown)
