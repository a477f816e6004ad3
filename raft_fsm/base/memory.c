#include "raft_fsm/base/memory.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

void (*memory_alloc_hook)(void *memory, size_t size);
void (*memory_exhausted_hook)(void);

[[noreturn]] void memory_exhausted(void)
{
    if (memory_exhausted_hook != NULL) memory_exhausted_hook();
    kth_assert_fail("out of memory: stopping, because a replica must not skip a command", __FILE__,
                    __LINE__);
}

void *memory_require(void *memory)
{
    if (memory == NULL) memory_exhausted();
    return memory;
}

static void *check_allocation(void *memory, size_t size)
{
    if (memory == NULL) memory_exhausted();
    if (memory_alloc_hook != NULL) memory_alloc_hook(memory, size);
    return memory;
}

void *memory_alloc(size_t size)
{
    return check_allocation(malloc(size), size);
}

void *memory_alloc_zeroed(size_t count, size_t size)
{
    return check_allocation(calloc(count, size), count * size);
}

void *memory_resize(void *old, size_t size)
{
    return check_allocation(realloc(old, size), size);
}
