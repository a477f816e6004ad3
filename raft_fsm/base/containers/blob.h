/* blob.h - bytes of any size that belong to a record: payload, history, errors, result.
 *
 * A snapshot reads size and data; the owner may change data in place only while it is not shared.
 * Memory: the record's owner; freed with blob_free() only. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_BLOB_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_BLOB_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/cow.h"

struct blob {
    uint32_t epoch; /* when it was made: see cow.h */
    uint32_t size;
    uint8_t data[];
};

/* A blob with room for @size bytes, uninitialised, aligned to 8 bytes. */
struct blob *blob_new(const struct cow *cow, uint32_t size);

/* A sealed blob has @parts, one behind the other, and never changes; the XXH3-64 of its bytes lies behind
 * them. It is for what a record's hash takes in: that is asked for at each change of the record, and the bytes
 * are read but once. NULL: there are none. */
struct blob *blob_new_sealed(const struct cow *cow, const struct slice *parts, uint32_t count);

static inline uint64_t blob_hash(const struct blob *blob)
{
    return get_u64(blob->data + blob->size);
}

/* False: the bytes of a sealed blob have changed. NULL is fine. */
bool blob_is_valid(const struct blob *blob);

/* NULL is fine. */
void blob_free(struct cow *cow, struct blob *blob);

static inline void *blob_data(struct blob *blob)
{
    return blob->data;
}

/* The bytes of @blob; empty for NULL. */
static inline struct slice blob_slice(const struct blob *blob)
{
    return blob == NULL ? slice_of(NULL, 0) : slice_of(blob->data, blob->size);
}

/* What @blob counts for in the size of the state: the same on each node, whatever its allocator. */
static inline uint64_t blob_cost(const struct blob *blob)
{
    return blob == NULL ? 0 : (uint64_t)blob->size + 16;
}

#endif
