/* log_cache.h - the recent end of the log in memory: what is applied, sent to peers, or not yet durable.
 *
 * Holds entries with consecutive indexes. Older ones are forgotten once the bound is passed, but never
 * one that is not durable; whoever needs a forgotten one reads it back from disk. Several entries
 * may share one piece of memory (the batch in which they came), which goes when the last of them
 * does. Loop thread only. */
#ifndef KTH_NODE_REPLICA_LOG_LOG_CACHE_H
#define KTH_NODE_REPLICA_LOG_LOG_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

/* Memory that entries share; freed with the last reference. */
struct log_chunk {
    void *memory; /* from malloc(); NULL is fine */
    size_t bytes;
    uint32_t references;
};

struct log_entry {
    uint64_t term;
    struct slice payload; /* inside the chunk */
    struct log_chunk *chunk;
    uint8_t type; /* enum raft_entry_type */
};

struct log_cache {
    struct log_entry *ring;
    uint64_t capacity; /* a power of two, or 0 */
    uint64_t first;    /* index of the first entry held */
    uint64_t next;     /* index after the last one */
    uint64_t durable;  /* entries up to here may be forgotten */
    uint64_t bytes;    /* of all chunks */
    uint64_t bytes_max;
};

/* An empty cache whose first entry will be @next. */
void log_cache_init(struct log_cache *cache, uint64_t bytes_max, uint64_t next);
void log_cache_release(struct log_cache *cache);

/* Takes over @memory (from malloc()). The caller holds one reference, to be dropped after the entries
 * were appended. */
struct log_chunk *log_chunk_new(struct log_cache *cache, void *memory, size_t bytes);
void log_chunk_drop(struct log_cache *cache, struct log_chunk *chunk);

/* Appends entry cache->next. */
void log_cache_append(struct log_cache *cache, uint64_t term, uint8_t type, struct slice payload,
                      struct log_chunk *chunk);

/* Forgets @index and all after it; the next one appended is @index. */
void log_cache_truncate(struct log_cache *cache, uint64_t index);

/* Forgets all; the next one appended is @next. */
void log_cache_reset(struct log_cache *cache, uint64_t next);

/* Entries up to @index are on disk: forgets the oldest while there are too many bytes. */
void log_cache_durable(struct log_cache *cache, uint64_t index);

/* NULL: it is not (or no longer) held. Valid until the cache changes. */
const struct log_entry *log_cache_find(const struct log_cache *cache, uint64_t index);

#endif
