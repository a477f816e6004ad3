/* test_write_queue.c - Tests that every queued byte is written once and in order despite partial
 * writes. */

#include <stdlib.h>
#include <string.h>

#include "rpc/net/write_queue.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define BUFFERS 8u

/* A piece whose bytes go on from @*next. */
static struct write_piece piece_of(size_t size, uint8_t *next)
{
    uint8_t *memory = malloc(size);
    assert_non_null(memory);
    for (size_t i = 0; i < size; i++) {
        memory[i] = (*next)++;
    }
    return (struct write_piece){memory, size};
}

/* Takes up to @size bytes as a socket would, and looks at each. */
static size_t take(struct write_queue *queue, size_t size, uint8_t *next)
{
    uv_buf_t buffers[BUFFERS];
    size_t ready = 0;
    size_t taken = 0;
    unsigned count = write_queue_gather(queue, BUFFERS, buffers, &ready);
    for (unsigned i = 0; i < count; i++) {
        for (size_t at = 0; at < buffers[i].len && taken < size; at++) {
            assert_int_equal((uint8_t)buffers[i].base[at], *next);
            (*next)++;
            taken++;
        }
    }
    assert_true(taken <= ready);
    (void)write_queue_sent(queue, taken);
    return taken;
}

TEST(bytes_go_once_and_in_order)
{
    struct write_queue queue = {.pieces = NULL};
    struct prng prng;
    uint8_t in = 0;
    uint8_t out = 0;
    uint64_t sent = 0;
    prng_init(&prng, 1);
    for (unsigned i = 0; i < 20000; i++) {
        if (prng_percent(&prng, 50) && queue.count < 100) {
            struct write_piece piece = piece_of(1 + prng_below(&prng, 40), &in);
            assert_true(write_queue_insert(&queue, queue.count, piece));
        } else {
            sent += take(&queue, prng_below(&prng, 100), &out);
        }
        assert_int_equal((uint8_t)(out + queue.bytes), in);
        assert_int_equal(queue.sent_bytes, sent);
    }
    while (queue.count > 0) {
        (void)take(&queue, 1000, &out);
    }
    assert_int_equal(out, in);
    write_queue_release(&queue);
}

/* As TLS does it: plain pieces become others, in front of those that are still plain. */
TEST(pieces_are_replaced_where_they_are)
{
    struct write_queue queue = {.pieces = NULL};
    uint8_t in = 0;
    uint8_t out = 0;
    struct write_piece first = piece_of(10, &in);
    struct write_piece second = piece_of(10, &in);
    uint8_t unwanted = 0;
    assert_true(write_queue_insert(&queue, 0, piece_of(5, &unwanted)));
    assert_true(write_queue_insert(&queue, 1, piece_of(5, &unwanted)));
    assert_true(write_queue_insert(&queue, 2, second));
    write_queue_remove(&queue, 0, 2);
    assert_true(write_queue_insert(&queue, 0, first));
    assert_int_equal(queue.bytes, 20);
    assert_int_equal(take(&queue, 3, &out), 3);
    assert_true(write_queue_insert(&queue, 2, piece_of(10, &in)));
    assert_int_equal(take(&queue, 100, &out), 27);
    assert_int_equal(queue.count, 0);
    assert_int_equal(write_queue_sent(&queue, 0), 0);
    write_queue_release(&queue);
}
