#include "raft_fsm/base/containers/blob.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/base/memory.h"

struct blob *blob_new(const struct cow *cow, uint32_t size)
{
    struct blob *blob = memory_alloc(sizeof(*blob) + size);
    blob->epoch = cow->epoch;
    blob->size = size;
    return blob;
}

struct blob *blob_new_sealed(const struct cow *cow, const struct slice *parts, uint32_t count)
{
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) {
        size += parts[i].size;
    }
    if (size == 0) return NULL;
    struct blob *blob = blob_new(cow, (uint32_t)(size + sizeof(uint64_t)));
    blob->size = (uint32_t)size;
    uint8_t *at = blob->data;
    for (uint32_t i = 0; i < count; i++) {
        if (parts[i].size > 0) memcpy(at, parts[i].data, parts[i].size);
        at += parts[i].size;
    }
    put_u64(at, XXH3_64bits(blob->data, size));
    return blob;
}

bool blob_is_valid(const struct blob *blob)
{
    return blob == NULL || blob_hash(blob) == XXH3_64bits(blob->data, blob->size);
}

void blob_free(struct cow *cow, struct blob *blob)
{
    if (blob != NULL) cow_free(cow, blob->epoch, blob);
}
