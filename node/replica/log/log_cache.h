/* log_cache.h - An in-memory cache of the most recent log entries.
 *
 * The cache holds entries with consecutive indexes. When it exceeds its size limit, it evicts the
 * oldest entries, but never an entry that is not yet durable. Callers read evicted entries from
 * disk. Entries that arrived in one message share a buffer, which is freed when the last of those
 * entries is removed. Use only on the event-loop thread. */
#ifndef KTH_NODE_REPLICA_LOG_LOG_CACHE_H
#define KTH_NODE_REPLICA_LOG_LOG_CACHE_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

/* A reference-counted buffer that several entries can share. */
struct log_chunk {
    void *memory; /* Allocated with malloc(). May be NULL. */
    size_t bytes;
    uint32_t references;
};

struct log_entry {
    uint64_t term;
    struct slice payload; /* Points into the chunk. */
    struct log_chunk *chunk;
    uint8_t type; /* enum raft_entry_type */
};

struct log_cache {
    struct log_entry *ring;
    uint64_t capacity; /* A power of two, or 0. */
    uint64_t first;    /* Index of the first cached entry. */
    uint64_t next;     /* Index after the last cached entry. */
    uint64_t durable;  /* Entries up to this index may be evicted. */
    uint64_t bytes;    /* Total size of all chunks. */
    uint64_t bytes_max;
};

/* Initializes an empty cache whose first entry will have index @next. */
void log_cache_init(struct log_cache *cache, uint64_t bytes_max, uint64_t next);
void log_cache_release(struct log_cache *cache);

/* Returns a chunk that takes ownership of @memory, which must come from malloc(). The caller holds
 * one reference and must drop it after appending the entries. */
struct log_chunk *log_chunk_new(struct log_cache *cache, void *memory, size_t bytes);
void log_chunk_drop(struct log_cache *cache, struct log_chunk *chunk);

/* Appends an entry at index cache->next. */
void log_cache_append(struct log_cache *cache, uint64_t term, uint8_t type, struct slice payload,
                      struct log_chunk *chunk);

/* Removes entry @index and all later entries. The next append uses @index. */
void log_cache_truncate(struct log_cache *cache, uint64_t index);

/* Removes all entries. The next append uses index @next. */
void log_cache_reset(struct log_cache *cache, uint64_t next);

/* Marks entries up to @index as durable, then evicts the oldest while the cache is over its
 * limit. */
void log_cache_durable(struct log_cache *cache, uint64_t index);

/* Returns entry @index, or NULL if it is not cached. The pointer is valid until the cache
 * changes. */
const struct log_entry *log_cache_find(const struct log_cache *cache, uint64_t index);

#endif
