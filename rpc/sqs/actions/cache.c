#include "rpc/sqs/actions/cache.h"

#include <xxhash.h>

static XXH128_hash_t hash_pair(const struct sqs_cache *cache, struct slice a, struct slice b)
{
    return XXH3_128bits_withSeed(a.data, a.size, XXH3_64bits_withSeed(b.data, b.size, cache->seed));
}

static bool is_same(const uint64_t stored[2], XXH128_hash_t hash)
{
    return stored[0] == hash.low64 && stored[1] == hash.high64;
}

const struct sqs_identity *sqs_cache_find_key(const struct sqs_cache *cache,
                                              const struct sqs_signature *signature,
                                              uint64_t now_ms)
{
    XXH128_hash_t hash = hash_pair(cache, signature->access_key, signature->scope);
    const struct sqs_cached_key *entry = &cache->keys[hash.low64 % SQS_CACHED_KEYS];
    return is_same(entry->hash, hash) && now_ms < entry->until_ms ? &entry->identity : NULL;
}

void sqs_cache_put_key(struct sqs_cache *cache, const struct sqs_signature *signature,
                       const struct sqs_identity *identity, uint64_t now_ms)
{
    XXH128_hash_t hash = hash_pair(cache, signature->access_key, signature->scope);
    cache->keys[hash.low64 % SQS_CACHED_KEYS] =
        (struct sqs_cached_key){.hash = {hash.low64, hash.high64},
                                .until_ms = now_ms + SQS_CACHE_MS,
                                .identity = *identity};
}

const struct sqs_cached_queue *sqs_cache_find_queue(const struct sqs_cache *cache,
                                                    const struct sqs_queue_lookup *lookup)
{
    XXH128_hash_t hash = hash_pair(cache, lookup->queue, lookup->user);
    const struct sqs_cached_queue *entry = &cache->queues[hash.low64 % SQS_CACHED_QUEUES];
    return is_same(entry->hash, hash) && entry->generation == cache->generation ? entry : NULL;
}

void sqs_cache_put_queue(struct sqs_cache *cache, const struct sqs_queue_lookup *lookup,
                         const struct sqs_settings *settings, uint64_t now_ms)
{
    XXH128_hash_t hash = hash_pair(cache, lookup->queue, lookup->user);
    cache->queues[hash.low64 % SQS_CACHED_QUEUES] = (struct sqs_cached_queue){
        .hash = {hash.low64, hash.high64},
        .until_ms = now_ms + SQS_CACHE_MS,
        .generation = lookup->generation,
        .settings = *settings,
    };
}
