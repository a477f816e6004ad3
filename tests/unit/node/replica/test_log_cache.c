/* test_log_cache.c - Tests which cached log entries are evicted and which code frees them. Run
 * it under AddressSanitizer. */

#include <stdlib.h>

#include "node/replica/log/log_cache.h"
#include "tests/support/test.h"

static struct log_cache cache;

static int setup(void **state)
{
    (void)state;
    log_cache_init(&cache, 100, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    log_cache_release(&cache);
    return 0;
}

/* Appends @count entries of one chunk of @bytes. */
static void append(uint64_t term, unsigned count, size_t bytes)
{
    uint8_t *memory = calloc(1, bytes);
    struct log_chunk *chunk = log_chunk_new(&cache, memory, bytes);
    for (unsigned i = 0; i < count; i++) {
        log_cache_append(&cache, term, 1, slice_of(memory + i, 1), chunk);
    }
    log_chunk_drop(&cache, chunk);
}

TEST(entries_are_found_by_their_index)
{
    append(3, 1, 10);
    append(4, 2, 10);
    assert_null(log_cache_find(&cache, 0));
    assert_int_equal(log_cache_find(&cache, 1)->term, 3);
    assert_int_equal(log_cache_find(&cache, 3)->term, 4);
    assert_null(log_cache_find(&cache, 4));
}

TEST(only_what_is_durable_is_forgotten)
{
    for (unsigned i = 0; i < 30; i++) {
        append(1, 1, 10);
    }
    assert_non_null(log_cache_find(&cache, 1));
    log_cache_durable(&cache, 5);
    assert_null(log_cache_find(&cache, 5));
    assert_non_null(log_cache_find(&cache, 6));
    log_cache_durable(&cache, 30);
    assert_true(cache.bytes <= 100);
    assert_null(log_cache_find(&cache, 20));
    assert_non_null(log_cache_find(&cache, 21));
}

TEST(a_shared_chunk_goes_with_its_last_entry)
{
    append(1, 3, 60);
    append(1, 1, 60);
    log_cache_durable(&cache, 2);
    assert_int_equal(cache.bytes, 120); /* the third entry holds it, and is not durable */
    log_cache_durable(&cache, 3);
    assert_int_equal(cache.bytes, 60);
}

TEST(a_truncated_log_goes_on_where_it_was_cut)
{
    append(1, 1, 10);
    append(1, 1, 10);
    append(1, 1, 10);
    log_cache_durable(&cache, 3);
    log_cache_truncate(&cache, 2);
    append(2, 1, 10);
    assert_int_equal(log_cache_find(&cache, 1)->term, 1);
    assert_int_equal(log_cache_find(&cache, 2)->term, 2);
    assert_int_equal(cache.durable, 1); /* the new entry is not */
}

TEST(a_log_may_be_cut_below_what_is_held)
{
    for (unsigned i = 0; i < 30; i++) {
        append(1, 1, 10);
    }
    log_cache_durable(&cache, 30);
    log_cache_truncate(&cache, 4);
    append(2, 1, 10);
    assert_int_equal(log_cache_find(&cache, 4)->term, 2);
    assert_null(log_cache_find(&cache, 3));
    log_cache_reset(&cache, 100);
    assert_int_equal(cache.bytes, 0);
    append(3, 1, 10);
    assert_int_equal(log_cache_find(&cache, 100)->term, 3);
}

EACH_TEST_WITH(setup, teardown)
