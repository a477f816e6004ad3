/* blob.h - Variable-size data attached to a record, such as a payload, history, errors or a result.
 *
 * A snapshot reads the size and data fields, so the owner may modify a blob in place only while it
 * is not shared with a snapshot. The record owns its blobs and must free them with blob_free(). */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_BLOB_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_BLOB_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/cow.h"

struct blob {
    uint32_t epoch; /* The epoch in which the blob was allocated; see cow.h. */
    uint32_t size;
    uint8_t data[];
};

/* Allocates and returns a blob of @size uninitialized bytes, aligned to 8 bytes. */
struct blob *blob_new(const struct cow *cow, uint32_t size);

/* Returns a sealed (immutable) blob that contains the concatenation of @parts, or NULL if all parts
 * are empty. The XXH3-64 hash of the contents is stored after the data. The record that owns the
 * blob is rehashed on every change, and uses this stored hash instead of reading the contents
 * again. */
struct blob *blob_new_sealed(const struct cow *cow, const struct slice *parts, uint32_t count);

static inline uint64_t blob_hash(const struct blob *blob)
{
    return get_u64(blob->data + blob->size);
}

/* Returns true if @blob is NULL or the contents of the sealed blob still match its hash. */
bool blob_is_valid(const struct blob *blob);

/* Frees @blob once no snapshot is using it. @blob may be NULL. */
void blob_free(struct cow *cow, struct blob *blob);

static inline void *blob_data(struct blob *blob)
{
    return blob->data;
}

/* Returns the contents of @blob, or an empty slice if @blob is NULL. */
static inline struct slice blob_slice(const struct blob *blob)
{
    return blob == NULL ? slice_of(NULL, 0) : slice_of(blob->data, blob->size);
}

/* Returns the number of bytes that @blob adds to the state size. The value does not depend on the
 * allocator, so it is the same on every node. */
static inline uint64_t blob_cost(const struct blob *blob)
{
    return blob == NULL ? 0 : (uint64_t)blob->size + 16;
}

#endif
