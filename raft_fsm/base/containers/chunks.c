#include "raft_fsm/base/containers/chunks.h"

#include <stdlib.h>

#include "raft_fsm/base/memory.h"

void chunks_init(struct chunks *chunks, uint32_t item_bytes)
{
    KTH_ASSERT(item_bytes > 0);
    *chunks = (struct chunks){.item_bytes = item_bytes};
}

void chunks_release(struct chunks *chunks)
{
    chunks_trim(chunks, 0);
    free(chunks->chunk);
    *chunks = (struct chunks){.item_bytes = chunks->item_bytes};
}

void chunks_grow(struct chunks *chunks, uint32_t index)
{
    uint32_t wanted = (index >> CHUNK_SHIFT) + 1;
    if (wanted > chunks->chunk_capacity) {
        uint32_t capacity = chunks->chunk_capacity < 8 ? 8 : chunks->chunk_capacity * 2;
        if (capacity < wanted) capacity = wanted;
        chunks->chunk = memory_resize(chunks->chunk, capacity * sizeof(chunks->chunk[0]));
        chunks->chunk_capacity = capacity;
    }
    while (chunks->chunk_count < wanted) {
        chunks->chunk[chunks->chunk_count] = memory_alloc_zeroed(CHUNK_ITEMS, chunks->item_bytes);
        chunks->chunk_count++;
    }
}

void chunks_resize_first(struct chunks *chunks, uint32_t count)
{
    KTH_ASSERT(chunks->chunk_count <= 1 && count <= CHUNK_ITEMS);
    if (chunks->chunk_capacity == 0) {
        chunks->chunk = memory_alloc_zeroed(1, sizeof(chunks->chunk[0]));
        chunks->chunk_capacity = 1;
    }
    uint8_t *old = chunks->chunk_count == 0 ? NULL : chunks->chunk[0];
    chunks->chunk[0] = memory_resize(old, (size_t)count * chunks->item_bytes);
    chunks->chunk_count = 1;
}

void chunks_trim(struct chunks *chunks, uint32_t count)
{
    uint32_t kept = count / CHUNK_ITEMS + (count % CHUNK_ITEMS != 0);
    while (chunks->chunk_count > kept) {
        free(chunks->chunk[--chunks->chunk_count]);
    }
}
