/* memory.h - Allocation functions for the state machine, which end the process if memory runs out.
 *
 * A replica that skipped a command after a failed allocation would diverge from the other replicas,
 * so these functions never return NULL. Release the memory with free(). */
#ifndef KTH_RAFT_FSM_BASE_MEMORY_H
#define KTH_RAFT_FSM_BASE_MEMORY_H

#include <stddef.h>

/* Optional hook that is called after each allocation, on the allocating thread. Set the hook before
 * starting any threads. */
extern void (*memory_alloc_hook)(void *memory, size_t size);

/* Optional hook that reports a failed allocation and exits. It may be called on any thread. */
extern void (*memory_exhausted_hook)(void);

/* Ends the process because an allocation has failed. Aborts if there is no hook. */
[[noreturn]] void memory_exhausted(void);

/* Returns @memory, the result of another allocator. Calls memory_exhausted() if it is NULL. */
void *memory_require(void *memory);

void *memory_alloc(size_t size);
void *memory_alloc_zeroed(size_t count, size_t size);

/* Resizes an allocation, like realloc(). @old may be NULL. */
void *memory_resize(void *old, size_t size);

#endif
