/* wal_format.h - the bytes of a log segment: its header and its records. README.md has the table of
 * offsets. Pure functions; they trust nothing that comes from the disk. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_FORMAT_H
#define KTH_NODE_STORAGE_WAL_WAL_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"

#define WAL_VERSION           1u
#define WAL_HEADER_BYTES      4096u
#define WAL_RECORD_BYTES      48u /* of a record without its payload */
#define WAL_SEGMENT_BYTES_MIN (64u * 1024)
#define WAL_SEGMENT_BYTES_MAX (256u * 1024 * 1024)
#define WAL_PAGE_BYTES        4096u /* segments are multiples of it; writes are filled up to it */
/* The end of a segment that entries leave free, so that marks, resets and the end record fit. */
#define WAL_RESERVE_BYTES 4096u
#define WAL_SEQ_MAX       UINT32_MAX
#define WAL_INDEX_MAX     (UINT64_MAX / 2)
#define WAL_NAME_SIZE     21u /* "wal-" and 16 hex digits and a NUL */
#define WAL_NAME_TMP      "wal.tmp"

/* Where a record begins: segment and offset in one number that grows along the log. */
static inline uint64_t wal_place(uint64_t seq, uint32_t offset)
{
    return (seq << 32) | offset;
}

static inline uint64_t wal_place_seq(uint64_t place)
{
    return place >> 32;
}

static inline uint32_t wal_place_offset(uint64_t place)
{
    return (uint32_t)place;
}

struct wal_header {
    uint64_t seq;
    uint64_t nonce; /* goes into every checksum of the segment */
    uint32_t segment_bytes;
    bool recycled; /* what lies behind its last record may be anything, not only zeros */
};

enum wal_kind {
    WAL_KIND_ENTRY = 1,
    WAL_KIND_RESET = 2, /* all entries before it are gone; the next one has this index */
    WAL_KIND_MARK = 3,  /* says only what was durable */
    WAL_KIND_END = 4,   /* the log goes on in the next segment */
};

struct wal_record {
    enum wal_kind kind;
    uint8_t type; /* of the entry */
    uint32_t payload_bytes;
    uint64_t index;
    uint64_t term;
    uint64_t mark; /* the place before which everything was durable when this was written */
    uint64_t payload_hash;
};

/* Bytes that a record takes, padding included. Requires: @payload_bytes fits a segment. */
static inline uint32_t wal_record_span(uint32_t payload_bytes)
{
    return (WAL_RECORD_BYTES + payload_bytes + 7u) & ~7u;
}

void wal_name(uint64_t seq, char name_out[WAL_NAME_SIZE]);
bool wal_name_parse(const char *name, uint64_t *seq_out);

void wal_header_encode(const struct wal_header *header, uint8_t to[WAL_HEADER_BYTES]);
/* KTH_ERR_CORRUPT: no sound header. KTH_ERR_VERSION: of a later format. */
enum kth_status wal_header_decode(const uint8_t from[WAL_HEADER_BYTES],
                                  struct wal_header *header_out);

uint64_t wal_payload_hash(uint64_t nonce, struct slice payload);

/* Writes the WAL_RECORD_BYTES before the payload, for a record at @offset. */
void wal_record_encode(const struct wal_record *record, uint64_t nonce, uint32_t offset,
                       uint8_t *to);
/* False: there is no sound record header. Says nothing about the payload. */
bool wal_record_decode(const uint8_t *from, uint64_t nonce, uint32_t offset,
                       struct wal_record *record_out);

#endif
