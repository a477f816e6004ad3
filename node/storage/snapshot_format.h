/* snapshot_format.h - Encodes and decodes the header and the chunks of a snapshot file.
 *
 * node/storage/README.md describes the layout. These are pure functions, and they validate all
 * input from the disk or from a leader. */
#ifndef KTH_NODE_STORAGE_SNAPSHOT_FORMAT_H
#define KTH_NODE_STORAGE_SNAPSHOT_FORMAT_H

#include <stdint.h>

#include "node/storage/snapshot_file.h"

#define SNAPSHOT_VERSION          1u
#define SNAPSHOT_VERSION_PAYLOADS 2u /* Written once the cluster has stored a payload. */
#define SNAPSHOT_HEADER_BYTES     4608u
#define SNAPSHOT_CHUNK_BYTES      24u /* Size of a chunk header. */
#define SNAPSHOT_END_BYTES        24u /* Size of the end chunk's data. */
#define SNAPSHOT_NAME_SIZE        26u /* "snapshot-", 16 hex digits and a NUL. */
#define SNAPSHOT_NAME_TMP         "snapshot.tmp"
#define SNAPSHOT_NAME_RECEIVE     "received.tmp"

enum snapshot_chunk_kind {
    SNAPSHOT_CHUNK_PIECE = 1,
    SNAPSHOT_CHUNK_END = 2,
    SNAPSHOT_CHUNK_MANIFEST = 3,
};

struct snapshot_chunk {
    enum snapshot_chunk_kind kind;
    uint32_t size;
    uint64_t number; /* Position in the file, starting at 0. */
    uint64_t hash;
};

struct snapshot_end { /* Totals over all pieces, stored in the end chunk. */
    uint64_t piece_count;
    uint64_t piece_bytes;
    uint64_t chain; /* A running hash of the checksums of all pieces. */
};

void snapshot_name(uint64_t index, char name_out[SNAPSHOT_NAME_SIZE]);
bool snapshot_name_parse(const char *name, uint64_t *index_out);

void snapshot_header_encode(const struct snapshot_meta *meta, uint8_t to[SNAPSHOT_HEADER_BYTES]);
/* Decodes a header and leaves file_bytes at 0. Returns KTH_ERR_CORRUPT if the header is invalid,
 * and KTH_ERR_VERSION if it has another version. */
enum kth_status snapshot_header_decode(const uint8_t from[SNAPSHOT_HEADER_BYTES],
                                       struct snapshot_meta *meta_out);

/* Returns the seed for the chunk checksums. The seed differs between snapshots, so a chunk from
 * another snapshot fails verification. */
uint64_t snapshot_seed(const struct snapshot_meta *meta);

/* Computes chunk->hash and writes the chunk header to @to. */
void snapshot_chunk_encode(struct snapshot_chunk *chunk, struct slice data, uint64_t seed,
                           uint8_t to[SNAPSHOT_CHUNK_BYTES]);
/* Decodes a chunk header. Returns false if the kind is unknown or the size exceeds the limit. The
 * caller must then verify the data with snapshot_chunk_is_valid(). */
bool snapshot_chunk_decode(const uint8_t from[SNAPSHOT_CHUNK_BYTES],
                           struct snapshot_chunk *chunk_out);
bool snapshot_chunk_is_valid(const struct snapshot_chunk *chunk, struct slice data, uint64_t seed);

/* These functions return the file offset and the data size of chunk @number of the manifest. The
 * size is 0 if the manifest has no such chunk. */
uint64_t snapshot_manifest_offset(uint64_t number);
size_t snapshot_manifest_size(const struct snapshot_meta *meta, uint64_t number);

/* Adds a piece to the totals. */
void snapshot_end_add(struct snapshot_end *end, const struct snapshot_chunk *chunk);
void snapshot_end_encode(const struct snapshot_end *end, uint8_t to[SNAPSHOT_END_BYTES]);
bool snapshot_end_matches(const struct snapshot_end *end, struct slice data);

#endif
