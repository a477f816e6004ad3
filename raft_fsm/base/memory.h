/* memory.h - memory for the state machine's tables: it is there, or the process stops.
 *
 * A replica that skipped a command because it had no memory would differ from the others, so there
 * is nothing to return. free() gives the memory back. */
#ifndef KTH_RAFT_FSM_BASE_MEMORY_H
#define KTH_RAFT_FSM_BASE_MEMORY_H

#include <stddef.h>

/* Called with each piece that was taken, by whichever thread did; NULL: nobody wants to know. To be set before
 * there are threads. */
extern void (*memory_alloc_hook)(void *memory, size_t size);

void *memory_alloc(size_t size);
void *memory_alloc_zeroed(size_t count, size_t size);

/* As realloc(); @old may be NULL. */
void *memory_resize(void *old, size_t size);

#endif
