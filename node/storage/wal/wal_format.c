#include "node/storage/wal/wal_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"

static const uint8_t magic[8] = {'K', 'T', 'H', 'W', 'A', 'L', '0', '1'};

/* Offsets in the segment header. The bytes between HEADER_RECYCLED and HEADER_HASH are zero. */
#define HEADER_VERSION  8u
#define HEADER_SIZE     12u
#define HEADER_SEQ      16u
#define HEADER_NONCE    24u
#define HEADER_RECYCLED 32u
#define HEADER_HASH     (WAL_HEADER_BYTES - 8u)

/* Offsets in a record header. */
#define RECORD_PAYLOAD_BYTES 0u
#define RECORD_TYPE          4u
#define RECORD_KIND          5u
#define RECORD_ZERO          6u
#define RECORD_INDEX         8u
#define RECORD_TERM          16u
#define RECORD_MARK          24u
#define RECORD_PAYLOAD_HASH  32u
#define RECORD_HASH          40u

static_assert(RECORD_HASH + 8u == WAL_RECORD_BYTES, "the checksum ends the record header");

void wal_name(uint64_t seq, char name_out[WAL_NAME_SIZE])
{
    int size = snprintf(name_out, WAL_NAME_SIZE, "wal-%016llx", (unsigned long long)seq);
    KTH_ASSERT(size == (int)WAL_NAME_SIZE - 1);
}

bool wal_name_parse(const char *name, uint64_t *seq_out)
{
    char same[WAL_NAME_SIZE];
    if (strncmp(name, "wal-", 4) != 0) return false;
    uint64_t seq = strtoull(name + 4, NULL, 16);
    wal_name(seq, same);
    if (strcmp(name, same) != 0) return false;
    *seq_out = seq;
    return true;
}

void wal_header_encode(const struct wal_header *header, uint8_t to[WAL_HEADER_BYTES])
{
    KTH_ASSERT(header->seq > 0);
    KTH_ASSERT(header->seq <= WAL_SEQ_MAX);
    memset(to, 0, WAL_HEADER_BYTES);
    memcpy(to, magic, sizeof(magic));
    put_u32(to + HEADER_VERSION, WAL_VERSION);
    put_u32(to + HEADER_SIZE, header->segment_bytes);
    put_u64(to + HEADER_SEQ, header->seq);
    put_u64(to + HEADER_NONCE, header->nonce);
    to[HEADER_RECYCLED] = header->recycled ? 1 : 0;
    put_u64(to + HEADER_HASH, XXH3_64bits(to, HEADER_HASH));
}

enum kth_status wal_header_decode(const uint8_t from[WAL_HEADER_BYTES],
                                  struct wal_header *header_out)
{
    if (memcmp(from, magic, sizeof(magic)) != 0) return KTH_ERR_CORRUPT;
    if (get_u64(from + HEADER_HASH) != XXH3_64bits(from, HEADER_HASH)) return KTH_ERR_CORRUPT;
    if (get_u32(from + HEADER_VERSION) != WAL_VERSION) return KTH_ERR_VERSION;
    struct wal_header header = {
        .seq = get_u64(from + HEADER_SEQ),
        .nonce = get_u64(from + HEADER_NONCE),
        .segment_bytes = get_u32(from + HEADER_SIZE),
        .recycled = from[HEADER_RECYCLED] != 0,
    };
    if (header.segment_bytes < WAL_SEGMENT_BYTES_MIN) return KTH_ERR_CORRUPT;
    if (header.segment_bytes > WAL_SEGMENT_BYTES_MAX) return KTH_ERR_CORRUPT;
    if (header.segment_bytes % WAL_PAGE_BYTES != 0) return KTH_ERR_CORRUPT;
    *header_out = header;
    return KTH_OK;
}

uint64_t wal_payload_hash(uint64_t nonce, struct slice payload)
{
    return payload.size == 0 ? 0 : XXH3_64bits_withSeed(payload.data, payload.size, nonce);
}

/* Returns the checksum of a record header. The offset is part of the seed, so a record is valid
 * only where it was written. */
static uint64_t record_hash(const uint8_t *record, uint64_t nonce, uint32_t offset)
{
    return XXH3_64bits_withSeed(record, RECORD_HASH, nonce + offset);
}

void wal_record_encode(const struct wal_record *record, uint64_t nonce, uint32_t offset,
                       uint8_t *to)
{
    KTH_ASSERT(offset % 8 == 0);
    put_u32(to + RECORD_PAYLOAD_BYTES, record->payload_bytes);
    to[RECORD_TYPE] = record->type;
    to[RECORD_KIND] = (uint8_t)record->kind;
    put_u16(to + RECORD_ZERO, 0);
    put_u64(to + RECORD_INDEX, record->index);
    put_u64(to + RECORD_TERM, record->term);
    put_u64(to + RECORD_MARK, record->mark);
    put_u64(to + RECORD_PAYLOAD_HASH, record->payload_hash);
    put_u64(to + RECORD_HASH, record_hash(to, nonce, offset));
}

bool wal_record_decode(const uint8_t *from, uint64_t nonce, uint32_t offset,
                       struct wal_record *record_out)
{
    /* The cheap checks come first, because recovery calls this at every eighth byte of a
     * segment. */
    uint8_t kind = from[RECORD_KIND];
    if (kind < WAL_KIND_ENTRY || kind > WAL_KIND_END) return false;
    if (get_u16(from + RECORD_ZERO) != 0) return false;
    if (get_u32(from + RECORD_PAYLOAD_BYTES) > WAL_SEGMENT_BYTES_MAX) return false;
    if (get_u64(from + RECORD_HASH) != record_hash(from, nonce, offset)) return false;
    *record_out = (struct wal_record){
        .kind = (enum wal_kind)kind,
        .type = from[RECORD_TYPE],
        .payload_bytes = get_u32(from + RECORD_PAYLOAD_BYTES),
        .index = get_u64(from + RECORD_INDEX),
        .term = get_u64(from + RECORD_TERM),
        .mark = get_u64(from + RECORD_MARK),
        .payload_hash = get_u64(from + RECORD_PAYLOAD_HASH),
    };
    return true;
}
