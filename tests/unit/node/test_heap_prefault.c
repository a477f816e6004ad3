/* test_heap_prefault.c - Tests that heap pages are faulted in before use, and that other
 * allocators work. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/system/heap_prefault.h"
#include "raft_fsm/base/memory.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

#define PAGE   4096u
#define TAKEN  (100u * 1024)
#define LARGE  (64u * 1024 * 1024) /* lies outside the heap */
#define PIECES 200u                /* more than the heap had, less than two steps */

/* Nobody wrote to that page but the thread that touches what is new. */
static bool is_there(uint8_t *byte)
{
    unsigned char there = 0;
    return mincore(byte - (uintptr_t)byte % PAGE, 1, &there) == 0 && (there & 1) != 0;
}

/* A sanitizer's allocator has no steps, and nothing to follow. */
static void wait_until_there(uint8_t *byte)
{
    for (unsigned i = 0; memory_alloc_hook != NULL && !is_there(byte); i++) {
        assert_true(i < hang_ms());
        (void)poll(NULL, 0, 1);
    }
}

static void begin(void)
{
    static bool begun;
    if (!begun) heap_prefault_start(HEAP_STEP_BYTES); /* once in a process */
    begun = true;
}

TEST(the_end_of_the_heap_is_there_before_it_is_used)
{
    void *pieces[PIECES];
    begin();
    for (unsigned i = 0; i < PIECES; i++) {
        pieces[i] = memory_alloc(TAKEN);
        memset(pieces[i], 1, TAKEN);
    }
    wait_until_there((uint8_t *)sbrk(0) - 1);
    for (unsigned i = 0; i < PIECES; i++) {
        free(pieces[i]);
    }
}

TEST(a_large_piece_is_there_before_it_is_used)
{
    begin();
    uint8_t *piece = memory_alloc_zeroed(LARGE, 1);
    wait_until_there(piece + LARGE - PAGE);
    free(piece);
}
