/* cache.h - Short-lived copies of access keys and queue settings, so that a send, a receive or a
 * delete takes only one command.
 *
 * Both caches have a fixed size, and a new entry replaces any entry in its slot. They grant no
 * permission: the node still authorizes each command, so revoking an access token takes effect
 * immediately. Times are on the os_now_ms() clock. */
#ifndef KTH_RPC_SQS_ACTIONS_CACHE_H
#define KTH_RPC_SQS_ACTIONS_CACHE_H

#include "rpc/net/secret.h"
#include "rpc/sqs/format/queue.h"
#include "rpc/sqs/format/signature.h"

#define SQS_CACHE_MS      1000u
#define SQS_CACHED_KEYS   256u
#define SQS_CACHED_QUEUES 1024u

/* What an access key stands for in one credential scope. */
struct sqs_identity {
    char token[SECRET_TOKEN_SIZE]; /* Empty for the anonymous user. */
    char user[KTH_USER_NAME_MAX + 1];
    uint8_t signing_key[SQS_SIGNING_KEY_BYTES];
};

struct sqs_cached_key {
    uint64_t hash[2]; /* A seeded 128-bit hash of the access key and the scope. */
    uint64_t until_ms;
    struct sqs_identity identity;
};

struct sqs_cached_queue {
    uint64_t hash[2]; /* A seeded 128-bit hash of the user and the queue's name. */
    uint64_t until_ms;
    uint64_t generation;
    struct sqs_settings settings;
};

/* A zeroed cache with a random seed is empty. */
struct sqs_cache {
    uint64_t seed;
    /* Increment this number when a queue changes. That drops all cached queues, as well as the
     * results of the queries that are in flight. */
    uint64_t generation;
    struct sqs_cached_key keys[SQS_CACHED_KEYS];
    struct sqs_cached_queue queues[SQS_CACHED_QUEUES];
};

/* Identifies a queue as one user sees it. */
struct sqs_queue_lookup {
    struct slice user;
    struct slice queue;
    uint64_t generation; /* The cache's generation when the lookup started. */
};

/* Returns NULL if there is no current entry. */
const struct sqs_identity *sqs_cache_find_key(const struct sqs_cache *cache,
                                              const struct sqs_signature *signature,
                                              uint64_t now_ms);
void sqs_cache_put_key(struct sqs_cache *cache, const struct sqs_signature *signature,
                       const struct sqs_identity *identity, uint64_t now_ms);

/* Returns the entry even if it has expired, or NULL if there is none of the current generation. */
const struct sqs_cached_queue *sqs_cache_find_queue(const struct sqs_cache *cache,
                                                    const struct sqs_queue_lookup *lookup);
void sqs_cache_put_queue(struct sqs_cache *cache, const struct sqs_queue_lookup *lookup,
                         const struct sqs_settings *settings, uint64_t now_ms);

#endif
