#include "node/storage/snapshot_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/payload_ref.h"

static const uint8_t magic[8] = {'K', 'T', 'H', 'S', 'N', 'A', 'P', '1'};

/* Offsets in the header. All other bytes are zero. */
#define HEADER_VERSION             8u
#define HEADER_CONFIGURATION_SIZE  12u
#define HEADER_INDEX               16u
#define HEADER_TERM                24u
#define HEADER_CONFIGURATION_INDEX 32u
#define HEADER_DIGEST              40u
#define HEADER_PAYLOAD_COUNT       48u
#define HEADER_PAYLOAD_BYTES       56u
#define HEADER_CONFIGURATION       64u
#define HEADER_PAYLOAD_END         (SNAPSHOT_HEADER_BYTES - 16u)
#define HEADER_HASH                (SNAPSHOT_HEADER_BYTES - 8u)

static_assert(HEADER_CONFIGURATION + SNAPSHOT_CONFIGURATION_MAX <= HEADER_PAYLOAD_END,
              "the largest configuration fits the header");

/* Offsets in a chunk header. */
#define CHUNK_KIND   0u
#define CHUNK_SIZE   4u
#define CHUNK_NUMBER 8u
#define CHUNK_HASH   16u

void snapshot_name(uint64_t index, char name_out[SNAPSHOT_NAME_SIZE])
{
    int size =
        snprintf(name_out, SNAPSHOT_NAME_SIZE, "snapshot-%016llx", (unsigned long long)index);
    KTH_ASSERT(size == (int)SNAPSHOT_NAME_SIZE - 1);
}

bool snapshot_name_parse(const char *name, uint64_t *index_out)
{
    char same[SNAPSHOT_NAME_SIZE];
    if (strncmp(name, "snapshot-", 9) != 0) return false;
    uint64_t index = strtoull(name + 9, NULL, 16);
    snapshot_name(index, same);
    if (strcmp(name, same) != 0) return false;
    *index_out = index;
    return true;
}

void snapshot_header_encode(const struct snapshot_meta *meta, uint8_t to[SNAPSHOT_HEADER_BYTES])
{
    KTH_ASSERT(meta->configuration_size <= SNAPSHOT_CONFIGURATION_MAX);
    memset(to, 0, SNAPSHOT_HEADER_BYTES);
    memcpy(to, magic, sizeof(magic));
    put_u32(to + HEADER_VERSION,
            meta->payloads.end == 0 ? SNAPSHOT_VERSION : SNAPSHOT_VERSION_PAYLOADS);
    put_u32(to + HEADER_CONFIGURATION_SIZE, meta->configuration_size);
    put_u64(to + HEADER_INDEX, meta->index);
    put_u64(to + HEADER_TERM, meta->term);
    put_u64(to + HEADER_CONFIGURATION_INDEX, meta->configuration_index);
    put_u64(to + HEADER_DIGEST, meta->digest);
    put_u64(to + HEADER_PAYLOAD_COUNT, meta->payloads.count);
    put_u64(to + HEADER_PAYLOAD_BYTES, meta->payloads.bytes);
    put_u64(to + HEADER_PAYLOAD_END, meta->payloads.end);
    memcpy(to + HEADER_CONFIGURATION, meta->configuration, meta->configuration_size);
    put_u64(to + HEADER_HASH, XXH3_64bits(to, HEADER_HASH));
}

/* Decodes the payload fields of a version 2 header. Returns false if they are impossible. */
static bool payloads_decode(const uint8_t *from, struct snapshot_payloads *payloads)
{
    payloads->count = get_u64(from + HEADER_PAYLOAD_COUNT);
    payloads->bytes = get_u64(from + HEADER_PAYLOAD_BYTES);
    payloads->end = get_u64(from + HEADER_PAYLOAD_END);
    return payloads->count <= UINT32_MAX && payloads->bytes <= payloads->end && payloads->end > 0 &&
           payloads->end <= PAYLOAD_ADDRESS_MAX;
}

enum kth_status snapshot_header_decode(const uint8_t from[SNAPSHOT_HEADER_BYTES],
                                       struct snapshot_meta *meta_out)
{
    if (memcmp(from, magic, sizeof(magic)) != 0) return KTH_ERR_CORRUPT;
    if (get_u64(from + HEADER_HASH) != XXH3_64bits(from, HEADER_HASH)) return KTH_ERR_CORRUPT;
    struct snapshot_payloads payloads = {.count = 0};
    uint32_t version = get_u32(from + HEADER_VERSION);
    if (version != SNAPSHOT_VERSION && version != SNAPSHOT_VERSION_PAYLOADS) return KTH_ERR_VERSION;
    if (version == SNAPSHOT_VERSION_PAYLOADS && !payloads_decode(from, &payloads)) {
        return KTH_ERR_CORRUPT;
    }
    uint32_t configuration_size = get_u32(from + HEADER_CONFIGURATION_SIZE);
    if (configuration_size > SNAPSHOT_CONFIGURATION_MAX) return KTH_ERR_CORRUPT;
    memset(meta_out, 0, sizeof(*meta_out));
    meta_out->index = get_u64(from + HEADER_INDEX);
    meta_out->term = get_u64(from + HEADER_TERM);
    meta_out->configuration_index = get_u64(from + HEADER_CONFIGURATION_INDEX);
    meta_out->configuration_size = configuration_size;
    meta_out->digest = get_u64(from + HEADER_DIGEST);
    meta_out->payloads = payloads;
    memcpy(meta_out->configuration, from + HEADER_CONFIGURATION, configuration_size);
    return KTH_OK;
}

uint64_t snapshot_seed(const struct snapshot_meta *meta)
{
    uint8_t bytes[24];
    put_u64(bytes, meta->index);
    put_u64(bytes + 8, meta->term);
    put_u64(bytes + 16, meta->digest);
    return XXH3_64bits(bytes, sizeof(bytes));
}

/* Hashes the data, seeded with the hash of the chunk header, so that one checksum covers both. */
static uint64_t chunk_hash(const uint8_t *head, struct slice data, uint64_t seed)
{
    static const uint8_t nothing[1] = {0};
    return XXH3_64bits_withSeed(data.size == 0 ? nothing : data.data, data.size,
                                XXH3_64bits_withSeed(head, CHUNK_HASH, seed));
}

static void chunk_head_put(const struct snapshot_chunk *chunk, uint8_t *to)
{
    put_u32(to + CHUNK_KIND, (uint32_t)chunk->kind);
    put_u32(to + CHUNK_SIZE, chunk->size);
    put_u64(to + CHUNK_NUMBER, chunk->number);
}

void snapshot_chunk_encode(struct snapshot_chunk *chunk, struct slice data, uint64_t seed,
                           uint8_t to[SNAPSHOT_CHUNK_BYTES])
{
    KTH_ASSERT(data.size == chunk->size);
    chunk_head_put(chunk, to);
    chunk->hash = chunk_hash(to, data, seed);
    put_u64(to + CHUNK_HASH, chunk->hash);
}

bool snapshot_chunk_decode(const uint8_t from[SNAPSHOT_CHUNK_BYTES],
                           struct snapshot_chunk *chunk_out)
{
    uint32_t kind = get_u32(from + CHUNK_KIND);
    uint32_t size = get_u32(from + CHUNK_SIZE);
    if (kind < SNAPSHOT_CHUNK_PIECE || kind > SNAPSHOT_CHUNK_MANIFEST) return false;
    if (size > SNAPSHOT_PIECE_MAX) return false;
    *chunk_out = (struct snapshot_chunk){
        .kind = (enum snapshot_chunk_kind)kind,
        .size = size,
        .number = get_u64(from + CHUNK_NUMBER),
        .hash = get_u64(from + CHUNK_HASH),
    };
    return true;
}

bool snapshot_chunk_is_valid(const struct snapshot_chunk *chunk, struct slice data, uint64_t seed)
{
    uint8_t head[SNAPSHOT_CHUNK_BYTES];
    KTH_ASSERT(data.size == chunk->size);
    chunk_head_put(chunk, head);
    return chunk_hash(head, data, seed) == chunk->hash;
}

uint64_t snapshot_manifest_offset(uint64_t number)
{
    return SNAPSHOT_HEADER_BYTES +
           number * (SNAPSHOT_CHUNK_BYTES + SNAPSHOT_CHUNK_REFS * PAYLOAD_REF_BYTES);
}

size_t snapshot_manifest_size(const struct snapshot_meta *meta, uint64_t number)
{
    uint64_t count = meta->payloads.count;
    if (number > count / SNAPSHOT_CHUNK_REFS) return 0;
    uint64_t left = count - number * SNAPSHOT_CHUNK_REFS;
    return (size_t)(left < SNAPSHOT_CHUNK_REFS ? left : SNAPSHOT_CHUNK_REFS) * PAYLOAD_REF_BYTES;
}

void snapshot_end_add(struct snapshot_end *end, const struct snapshot_chunk *chunk)
{
    uint8_t bytes[8];
    put_u64(bytes, chunk->hash);
    end->piece_count++;
    end->piece_bytes += chunk->size;
    end->chain = XXH3_64bits_withSeed(bytes, sizeof(bytes), end->chain);
}

void snapshot_end_encode(const struct snapshot_end *end, uint8_t to[SNAPSHOT_END_BYTES])
{
    put_u64(to, end->piece_count);
    put_u64(to + 8, end->piece_bytes);
    put_u64(to + 16, end->chain);
}

bool snapshot_end_matches(const struct snapshot_end *end, struct slice data)
{
    uint8_t bytes[SNAPSHOT_END_BYTES];
    snapshot_end_encode(end, bytes);
    return slice_equal(data, slice_of(bytes, sizeof(bytes)));
}
