/* test_record_queue.c - Tests the record queue's order, lookup by position, and frozen views. */

#include "raft_fsm/base/containers/record_queue.h"
#include "tests/support/test.h"

#define PLACES (1u << 31)

struct record {
    uint64_t number;
    uint64_t rest[5];
};

struct table {
    struct cow cow;
    struct record_queue queue;
    uint64_t next; /* number of the record that is added next */
};

static int setup(void **state)
{
    static struct table table;
    table.next = 1;
    cow_init(&table.cow);
    record_queue_init(&table.queue, &table.cow, sizeof(struct record));
    *state = &table;
    return 0;
}

static int teardown(void **state)
{
    struct table *table = *state;
    record_queue_release(&table->queue);
    cow_release(&table->cow);
    return 0;
}

static void add(struct table *table, uint32_t count)
{
    for (; count > 0; count--) {
        const struct record record = {.number = table->next++};
        uint32_t place = record_queue_add(&table->queue, &record);
        assert_memory_equal(record_queue_at(&table->queue, place), &record, sizeof(record));
    }
}

static void drop(struct table *table, uint32_t count)
{
    for (; count > 0; count--) {
        record_queue_drop(&table->queue);
    }
}

static void assert_holds(const struct record_queue *queue, uint64_t first, uint32_t count)
{
    assert_int_equal(queue->count, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct record *record = record_queue_nth(queue, i);
        assert_int_equal(record->number, first + i);
    }
}

TEST(what_comes_first_goes_first)
{
    struct table *table = *state;
    add(table, 3000);
    assert_holds(&table->queue, 1, 3000);
    drop(table, 1500);
    add(table, 30000); /* the ring of pages grows while its first one is not its first place */
    assert_holds(&table->queue, 1501, 31500);
    drop(table, 31500);
    assert_holds(&table->queue, 0, 0);
    add(table, 1);
    assert_holds(&table->queue, 33001, 1);
}

TEST(places_go_around)
{
    struct table *table = *state;
    table->queue.first = PLACES - 2048; /* as after so many records */
    add(table, 5000);
    assert_holds(&table->queue, 1, 5000);
    drop(table, 3000);
    add(table, 20000);
    assert_holds(&table->queue, 3001, 22000);
    assert_true(table->queue.first < PLACES / 2);
}

TEST(a_frozen_queue_stays_as_it_was)
{
    struct table *table = *state;
    struct record_queue frozen;
    add(table, 2500);
    drop(table, 100);
    assert_true(record_queue_freeze(&table->queue, &frozen));
    cow_freeze(&table->cow);
    add(table, 40000);
    assert_holds(&frozen, 101, 2400);
    drop(table, 42400);
    add(table, 10);
    assert_holds(&frozen, 101, 2400);
    assert_holds(&table->queue, 42501, 10);
    record_queue_thaw(&frozen);
    cow_thaw(&table->cow);
    record_queue_thaw(&frozen); /* nothing is left to be freed */
}

TEST(an_empty_queue_can_be_frozen)
{
    struct table *table = *state;
    struct record_queue frozen;
    assert_true(record_queue_freeze(&table->queue, &frozen));
    add(table, 5);
    assert_holds(&frozen, 0, 0);
    record_queue_thaw(&frozen);
}

EACH_TEST_WITH(setup, teardown)
