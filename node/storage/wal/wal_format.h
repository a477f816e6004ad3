/* wal_format.h - Encodes and decodes the header and the records of a log segment.
 *
 * node/storage/README.md describes the layout. These are pure functions, and they validate all
 * input from the disk. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_FORMAT_H
#define KTH_NODE_STORAGE_WAL_WAL_FORMAT_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"

#define WAL_VERSION           1u
#define WAL_HEADER_BYTES      4096u
#define WAL_RECORD_BYTES      48u /* Size of a record header. */
#define WAL_SEGMENT_BYTES_MIN (64u * 1024)
#define WAL_SEGMENT_BYTES_MAX (256u * 1024 * 1024)
#define WAL_PAGE_BYTES        4096u /* Segment sizes and writes are multiples of this. */
/* Entries leave this many bytes free at the end of a segment, so that records of the other kinds
 * (mark, reset and end) always fit. */
#define WAL_RESERVE_BYTES 4096u
#define WAL_SEQ_MAX       UINT32_MAX
#define WAL_INDEX_MAX     (UINT64_MAX / 2)
#define WAL_NAME_SIZE     21u /* "wal-", 16 hex digits and a NUL. */
#define WAL_NAME_TMP      "wal.tmp"

/* Returns a log position, which packs a segment number and an offset into one integer. Positions
 * increase along the log. */
static inline uint64_t wal_pos(uint64_t seq, uint32_t offset)
{
    return (seq << 32) | offset;
}

static inline uint64_t wal_pos_seq(uint64_t pos)
{
    return pos >> 32;
}

static inline uint32_t wal_pos_offset(uint64_t pos)
{
    return (uint32_t)pos;
}

struct wal_header {
    uint64_t seq;
    uint64_t nonce; /* Seeds every record checksum in the segment. */
    uint32_t segment_bytes;
    bool recycled; /* The bytes after the last record may be stale data instead of zeros. */
};

enum wal_kind {
    WAL_KIND_ENTRY = 1,
    WAL_KIND_RESET = 2, /* Drops all earlier entries and sets the next index. */
    WAL_KIND_MARK = 3,  /* Has no entry. Records how much of the log was durable. */
    WAL_KIND_END = 4,   /* The log continues in the next segment. */
};

struct wal_record {
    enum wal_kind kind;
    uint8_t type; /* Raft entry type. */
    uint32_t payload_bytes;
    uint64_t index;
    uint64_t term;
    uint64_t mark; /* Everything before this position was durable when the record was written. */
    uint64_t payload_hash;
};

/* Returns the size of a record, including padding. @payload_bytes must fit in a segment. */
static inline uint32_t wal_record_span(uint32_t payload_bytes)
{
    return (WAL_RECORD_BYTES + payload_bytes + 7u) & ~7u;
}

void wal_name(uint64_t seq, char name_out[WAL_NAME_SIZE]);
bool wal_name_parse(const char *name, uint64_t *seq_out);

void wal_header_encode(const struct wal_header *header, uint8_t to[WAL_HEADER_BYTES]);
/* Decodes a segment header. Returns KTH_ERR_CORRUPT if the header is invalid, and KTH_ERR_VERSION
 * for a newer format. */
enum kth_status wal_header_decode(const uint8_t from[WAL_HEADER_BYTES],
                                  struct wal_header *header_out);

uint64_t wal_payload_hash(uint64_t nonce, struct slice payload);

/* Writes the header (WAL_RECORD_BYTES) of a record that will be stored at @offset. */
void wal_record_encode(const struct wal_record *record, uint64_t nonce, uint32_t offset,
                       uint8_t *to);
/* Decodes a record header, and returns false if the header is invalid. Does not verify the
 * payload. */
bool wal_record_decode(const uint8_t *from, uint64_t nonce, uint32_t offset,
                       struct wal_record *record_out);

#endif
