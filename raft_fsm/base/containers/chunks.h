/* chunks.h - an array that grows in chunks, so that growing never copies what is there.
 *
 * Holds what is derived from the records (links, heap positions): it is rebuilt after a restore and
 * no snapshot reads it. Items begin zeroed and stay where they are. One thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_CHUNKS_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_CHUNKS_H

#include <stdint.h>

#include "raft_fsm/base/assert.h"

#define CHUNK_SHIFT 10u
#define CHUNK_ITEMS (1u << CHUNK_SHIFT)

struct chunks {
    uint8_t **chunk;
    uint32_t chunk_count;
    uint32_t chunk_capacity;
    uint32_t item_bytes;
};

/* An empty array of items of @item_bytes; takes no memory yet. */
void chunks_init(struct chunks *chunks, uint32_t item_bytes);
void chunks_release(struct chunks *chunks);

/* Makes sure that the item @index is there. */
void chunks_grow(struct chunks *chunks, uint32_t index);

static inline void chunks_ensure(struct chunks *chunks, uint32_t index)
{
    if ((index >> CHUNK_SHIFT) >= chunks->chunk_count) chunks_grow(chunks, index);
}

/* The item @index, which must have been reached. Aligned as malloc() does if item_bytes is. */
static inline void *chunks_at(const struct chunks *chunks, uint32_t index)
{
    KTH_ASSERT((index >> CHUNK_SHIFT) < chunks->chunk_count);
    return chunks->chunk[index >> CHUNK_SHIFT] +
           (uint64_t)(index & (CHUNK_ITEMS - 1)) * chunks->item_bytes;
}

/* Gives chunks back that lie wholly behind the first @count items. */
void chunks_trim(struct chunks *chunks, uint32_t count);

#endif
