/* chunks.h - A chunked array that grows without copying its items.
 *
 * These arrays hold data derived from the records, such as list links and heap positions. Snapshots
 * do not include that data, and a restore rebuilds it. Items start out zeroed and never move. Not
 * thread-safe. */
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

/* Initializes an empty array with items of @item_bytes bytes. Does not allocate. */
void chunks_init(struct chunks *chunks, uint32_t item_bytes);
void chunks_release(struct chunks *chunks);

/* Grows the array until it contains the item at @index. */
void chunks_grow(struct chunks *chunks, uint32_t index);

static inline void chunks_ensure(struct chunks *chunks, uint32_t index)
{
    if ((index >> CHUNK_SHIFT) >= chunks->chunk_count) chunks_grow(chunks, index);
}

/* Returns the item at @index, which must exist (see chunks_ensure()). The item has malloc()
 * alignment if item_bytes is a multiple of that alignment. */
static inline void *chunks_at(const struct chunks *chunks, uint32_t index)
{
    KTH_ASSERT((index >> CHUNK_SHIFT) < chunks->chunk_count);
    return chunks->chunk[index >> CHUNK_SHIFT] +
           (uint64_t)(index & (CHUNK_ITEMS - 1)) * chunks->item_bytes;
}

/* Gives an array of at most one chunk space for only @count items, up to CHUNK_ITEMS. This moves the
 * items, and does not zero new ones. */
void chunks_resize_first(struct chunks *chunks, uint32_t count);

/* Frees the chunks that contain none of the first @count items. */
void chunks_trim(struct chunks *chunks, uint32_t count);

#endif
